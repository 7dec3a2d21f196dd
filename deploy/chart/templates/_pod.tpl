{{- /* The parts of a pod that depend on several values, or that values can override. */}}

{{- define "raftexample.podSecurityContext" }}
runAsNonRoot: true
{{- /* OpenShift assigns these ids, and refuses pods that choose their own. */}}
{{- if not (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}
runAsUser: 65534
runAsGroup: 65534
fsGroup: 65534
{{- end }}
fsGroupChangePolicy: OnRootMismatch
seccompProfile:
  type: RuntimeDefault
{{- end }}

{{- define "raftexample.securityContext" }}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities:
  drop: [ALL]
{{- end }}

{{- define "raftexample.affinity" }}
podAntiAffinity:
  preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 100
      podAffinityTerm:
        topologyKey: kubernetes.io/hostname
        labelSelector:
          matchLabels:
            {{- include "raftexample.selector" . | nindent 12 }}
{{- end }}

{{- /* The secrets to mount, by the name of their directory. */}}
{{- define "raftexample.secrets" }}
{{- with .Values.secret }}
secret: {{ quote . }}
{{- end }}
{{- with .Values.tls.secret }}
tls: {{ quote . }}
{{- end }}
{{- with (.Values.archive).keySecret }}
archive-key: {{ quote . }}
{{- end }}
{{- end }}

{{- /* The names by which clients reach a pod, directly or through a service. */}}
{{- define "raftexample.hosts" }}
  {{- $name := include "raftexample.name" . }}
  {{- $domain := .Values.clusterDomain | default "cluster.local" }}
  {{- $hosts := list }}
  {{- range $host := list $name (print $name "-members") (print "$(RAFTEXAMPLE_NAME)." $name "-members") }}
    {{- range list "" ".$(NAMESPACE)" ".$(NAMESPACE).svc" (print ".$(NAMESPACE).svc." $domain) }}
      {{- $hosts = append $hosts (print $host .) }}
    {{- end }}
  {{- end }}
  {{- join "," $hosts }}
{{- end }}

{{- /* The variables that the chart sets, as a map. */}}
{{- define "raftexample.settings" }}
{{- $name := include "raftexample.name" . }}
{{- $scheme := include "raftexample.scheme" . }}
{{- /* A pod is known by its peer URL, so that must not change when an open cluster gets a
secret. With a secret, members use TLS even for URLs with http://. */}}
{{- $peerScheme := ternary "http" "https" (empty .Values.tls.secret) }}
{{- $domain := printf "%s-members.$(NAMESPACE).svc" $name }}
{{- $members := list }}
{{- range include "raftexample.members" . | int | until }}
  {{- $members = append $members (printf "%s-%d=%s://%s-%d.%s:12379" $name . $peerScheme $name . $domain) }}
{{- end }}
RAFTEXAMPLE_MEMBERS: {{ join "," $members }}
RAFTEXAMPLE_DATA_DIR: /data
RAFTEXAMPLE_HOST: "::"
RAFTEXAMPLE_PORT: "12380"
RAFTEXAMPLE_LISTEN_PEERS: "[::]:12379"
RAFTEXAMPLE_LISTEN_METRICS: "[::]:12381"
RAFTEXAMPLE_CLIENT_URL: {{ $scheme }}://$(RAFTEXAMPLE_NAME).{{ $domain }}:12380
RAFTEXAMPLE_URL: {{ $scheme }}://$(RAFTEXAMPLE_NAME).{{ $domain }}:12380
RAFTEXAMPLE_RESTART_HINT: {{ include "raftexample.restartCommand" (dict "namespace" "$(NAMESPACE)" "name" $name) }}
{{- if .Values.insecure }}
RAFTEXAMPLE_INSECURE: "true"
{{- end }}
{{- if .Values.tls.secret }}
RAFTEXAMPLE_CERT: /tls/tls.crt
RAFTEXAMPLE_KEY: /tls/tls.key
RAFTEXAMPLE_PEER_CERT: /tls/tls.crt
RAFTEXAMPLE_PEER_KEY: /tls/tls.key
RAFTEXAMPLE_PEER_CA: /tls/ca.crt
RAFTEXAMPLE_CACERT: /tls/ca.crt
{{- end }}
{{- if .Values.tls.clientCertificates }}
RAFTEXAMPLE_CLIENT_CA: /tls/ca.crt
RAFTEXAMPLE_CLIENT_CERT: /tls/tls.crt
RAFTEXAMPLE_CLIENT_KEY: /tls/tls.key
{{- end }}
{{- end }}

{{- /* The variables for `secret` and `archive`. An empty leftover in `env` must
not turn them off, and checks.yaml refuses any other entry for them. */}}
{{- define "raftexample.protections" }}
{{- if .Values.secret }}
RAFTEXAMPLE_SECRET: /secret/cluster.secret
{{- end }}
{{- with (.Values.archive).url }}
RAFTEXAMPLE_ARCHIVE: {{ quote . }}
{{- end }}
{{- if (.Values.archive).keySecret }}
RAFTEXAMPLE_ARCHIVE_KEY: /archive-key/archive.key
{{- end }}
{{- end }}

{{- /* Takes a list of the root context and the name of a variable. Print "true" if a node
would refuse that name. */}}
{{- define "raftexample.isUnknown" }}
  {{- $known := (first .).Files.Lines "variables.txt" }}
  {{- if and (hasPrefix "RAFTEXAMPLE_" (last . | upper)) (not (has (last . | trimPrefix "RAFTEXAMPLE_") $known)) }}
    {{- true }}
  {{- end }}
{{- end }}

{{- /* All variables of the container. `env` overrides the chart's settings, except that
it adds to the host names. `extraEnv` overrides both. */}}
{{- define "raftexample.env" }}
{{- $env := include "raftexample.override" (list (include "raftexample.settings" .) .Values.env) | fromYaml }}
{{- $env = mergeOverwrite $env (include "raftexample.protections" . | fromYaml) }}
{{- if not (kindIs "map" $env.RAFTEXAMPLE_HOSTS) }}
  {{- $hosts := list (include "raftexample.hosts" .) $env.RAFTEXAMPLE_HOSTS }}
  {{- $_ := set $env "RAFTEXAMPLE_HOSTS" (compact $hosts | join ",") }}
{{- end }}
{{- /* A node refuses an unknown variable even if it is empty, but with --reuse-values, an
empty value is the only way to remove one. */}}
{{- range $variable, $value := $env }}
  {{- if and (eq (toString $value) "") (include "raftexample.isUnknown" (list $ $variable)) }}
    {{- $_ := unset $env $variable }}
  {{- end }}
{{- end }}
{{- range .Values.extraEnv }}
  {{- $_ := unset $env .name }}
{{- end -}}
- name: NAMESPACE
  valueFrom:
    fieldRef:
      fieldPath: metadata.namespace
- name: RAFTEXAMPLE_NAME
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
{{- range $variable, $value := $env }}
- name: {{ $variable }}
  {{- if kindIs "map" $value }}
  {{- toYaml $value | nindent 2 }}
  {{- else }}
  value: {{ kindIs "float64" $value | ternary (toJson $value) $value | quote }}
  {{- end }}
{{- end }}
{{- with .Values.extraEnv }}
{{ toYaml . }}
{{- end }}
{{- end }}
