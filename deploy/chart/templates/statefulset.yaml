{{- $name := include "raftexample.name" . }}
{{- $checksum := dict "raftexample/pod-checksum" (include "raftexample.podTemplate" . | sha256sum) -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  {{- include "raftexample.metadata" (list . (dict "annotations" $checksum)) | nindent 2 }}
spec:
  replicas: {{ int .Values.replicas }}
  serviceName: {{ $name }}-members
  # No pod is ready without a majority, so the pods must not wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      {{- include "raftexample.selector" . | nindent 6 }}
  template:
    {{- include "raftexample.podTemplate" . }}
  {{- /* Kubernetes refuses any change of this template, so it gets no common labels. */}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.storage.size }}

{{- /* checks.yaml compares the checksum of this part, to see whether an upgrade restarts the pods. */}}
{{- define "raftexample.podTemplate" }}
    {{- $secrets := include "raftexample.secrets" . | fromYaml }}
    metadata:
      {{- $own := dict "labels" .Values.podLabels "annotations" .Values.podAnnotations }}
      {{- include "raftexample.metadata" (list . $own) | nindent 6 }}
    spec:
      {{- with include "raftexample.serviceAccount" . }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      automountServiceAccountToken: false
      # Kubernetes would set variables such as RAFTEXAMPLE_PORT for the services.
      enableServiceLinks: false
      # A node that stops may need 25 seconds to archive its last changes.
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 40 }}
      securityContext:
        {{- include "raftexample.override" (list (include "raftexample.podSecurityContext" .) .Values.podSecurityContext) | nindent 8 }}
      affinity:
        {{- include "raftexample.override" (list (include "raftexample.affinity" .) .Values.affinity) | nindent 8 }}
      {{- range $field := list "imagePullSecrets" "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" }}
      {{- if get $.Values $field }}
      {{- pick $.Values $field | toYaml | nindent 6 }}
      {{- end }}
      {{- end }}
      containers:
        - name: raftexample
          image: {{ .Values.image | quote }}
          imagePullPolicy: {{ .Values.imagePullPolicy | default "IfNotPresent" }}
          env:
            {{- include "raftexample.env" . | nindent 12 }}
          {{- if or (.Values.archive).secret .Values.envFrom }}
          envFrom:
            {{- with (.Values.archive).secret }}
            - secretRef:
                name: {{ quote . }}
            {{- end }}
            {{- with .Values.envFrom }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          {{- end }}
          ports:
            - name: peer
              containerPort: 12379
            - name: client
              containerPort: 12380
            - name: metrics
              containerPort: 12381
          # A pod gets a new address, but name servers keep the old one for up to 30 s. This
          # probe calls the pod by its name, RAFTEXAMPLE_URL. Otherwise an update would
          # go on while the new pods cannot reach each other.
          startupProbe:
            exec:
              command: [/raftexample, health, --alive]
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 300
          # These probes use the port for metrics, which needs no certificate.
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 2
            timeoutSeconds: 2
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          securityContext:
            {{- include "raftexample.override" (list (include "raftexample.securityContext" .) .Values.securityContext) | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /data
            {{- range $directory, $_ := $secrets }}
            - name: {{ $directory }}
              mountPath: /{{ $directory }}
              readOnly: true
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      {{- if or $secrets .Values.extraVolumes }}
      volumes:
        {{- range $directory, $secret := $secrets }}
        - name: {{ $directory }}
          secret:
            secretName: {{ quote $secret }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      {{- end }}
{{- end }}
