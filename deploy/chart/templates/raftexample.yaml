{{- $name := .Release.Name }}
{{- $replicas := int .Values.replicas }}
{{- $members := int (.Values.members | default $replicas) }}
{{- $scheme := ternary "http" "https" (empty .Values.tls.secret) }}
{{- $domain := printf "%s-members.$(NAMESPACE).svc" $name }}

{{- if lt $members 1 }}
  {{- fail "replicas: at least 1 is needed. To stop all pods, use kubectl scale" }}
{{- end }}
{{- if and .Values.tls.clientCertificates (not .Values.tls.secret) }}
  {{- fail "tls.clientCertificates needs tls.secret" }}
{{- end }}

{{- /* Pods that are deleted while they still vote would be missing from the majority. */}}
{{- $running := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- range dig "spec" "template" "spec" "containers" list $running }}
  {{- range .env }}
    {{- if and (eq .name "RAFTEXAMPLE_MEMBERS") (lt $replicas (min $running.spec.replicas (len (splitList "," .value)))) }}
      {{- fail (printf "replicas: shrink in two steps. First set members=%d and keep replicas=%d. Lower replicas when the other members have left" $replicas (int $running.spec.replicas)) }}
    {{- end }}
  {{- end }}
{{- end }}

{{- $list := list }}
{{- range until $members }}
  {{- $list = append $list (printf "%s-%d=%s://%s-%d.%s:12379" $name . $scheme $name . $domain) }}
{{- end }}

{{- $url := printf "%s://$(RAFTEXAMPLE_NAME).%s:12380" $scheme $domain }}
{{- $env := dict
  "RAFTEXAMPLE_MEMBERS" (join "," $list)
  "RAFTEXAMPLE_DATA_DIR" "/data"
  "RAFTEXAMPLE_HOST" "0.0.0.0"
  "RAFTEXAMPLE_PORT" "12380"
  "RAFTEXAMPLE_LISTEN_PEERS" "0.0.0.0"
  "RAFTEXAMPLE_LISTEN_METRICS" "0.0.0.0:12381"
  "RAFTEXAMPLE_CLIENT_URL" $url
  "RAFTEXAMPLE_URL" $url }}
{{- if .Values.tls.secret }}
  {{- $env = merge $env (dict
    "RAFTEXAMPLE_CERT" "/tls/tls.crt"
    "RAFTEXAMPLE_KEY" "/tls/tls.key"
    "RAFTEXAMPLE_PEER_CERT" "/tls/tls.crt"
    "RAFTEXAMPLE_PEER_KEY" "/tls/tls.key"
    "RAFTEXAMPLE_PEER_CA" "/tls/ca.crt"
    "RAFTEXAMPLE_CACERT" "/tls/ca.crt") }}
{{- end }}
{{- if .Values.tls.clientCertificates }}
  {{- $env = merge $env (dict
    "RAFTEXAMPLE_CLIENT_CA" "/tls/ca.crt"
    "RAFTEXAMPLE_CLIENT_CERT" "/tls/tls.crt"
    "RAFTEXAMPLE_CLIENT_KEY" "/tls/tls.key") }}
{{- end -}}

# Runs a cluster in Kubernetes: see docs/kubernetes.md. The plain manifest is made by
#
#   helm template raftexample deploy/chart >deploy/raftexample.yaml

# When machines are drained, a majority keeps running.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: raftexample
      app.kubernetes.io/instance: {{ $name }}
---
# Clients use this service, which leads to the pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
spec:
  selector:
    app.kubernetes.io/name: raftexample
    app.kubernetes.io/instance: {{ $name }}
  ports:
    - name: client
      port: 12380
---
# This service gives each pod a name. Members must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-members
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: raftexample
    app.kubernetes.io/instance: {{ $name }}
  ports:
    - name: peer
      port: 12379
    - name: metrics
      port: 12381
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
spec:
  replicas: {{ $replicas }}
  serviceName: {{ $name }}-members
  # No pod is ready without a majority, so the pods must not wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: raftexample
      app.kubernetes.io/instance: {{ $name }}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: raftexample
        app.kubernetes.io/instance: {{ $name }}
    spec:
      automountServiceAccountToken: false
      # Kubernetes would set variables such as RAFTEXAMPLE_PORT for the services.
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65534
        runAsGroup: 65534
        fsGroup: 65534
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels:
                    app.kubernetes.io/name: raftexample
                    app.kubernetes.io/instance: {{ $name }}
      containers:
        - name: raftexample
          image: {{ .Values.image | quote }}
          imagePullPolicy: IfNotPresent
          env:
            - name: NAMESPACE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.namespace
            - name: RAFTEXAMPLE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            {{- range $variable, $value := mergeOverwrite $env .Values.env }}
            - name: {{ $variable }}
              value: {{ kindIs "float64" $value | ternary (toJson $value) $value | quote }}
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
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - name: data
              mountPath: /data
      {{- if .Values.tls.secret }}
            - name: tls
              mountPath: /tls
              readOnly: true
      volumes:
        - name: tls
          secret:
            secretName: {{ .Values.tls.secret | quote }}
            defaultMode: 0440
      {{- end }}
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
