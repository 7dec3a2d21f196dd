{{- /*
helm upgrade --reuse-values takes the defaults from the installed chart, not from this one.
So every template must work without the values that release 0.6 lacked. That is the reason
for the parentheses in (.Values.archive).url, and for the defaults in the templates.
*/}}

{{- define "raftexample.name" }}
  {{- .Values.fullnameOverride | default (list .Release.Name .Values.nameOverride | compact | join "-") }}
{{- end }}

{{- /* The scheme of the URLs for clients. */}}
{{- define "raftexample.scheme" }}
  {{- or .Values.secret .Values.tls.secret | empty | ternary "http" "https" }}
{{- end }}

{{- /* The number of pods that are listed in --members. */}}
{{- define "raftexample.members" }}
  {{- int .Values.members | default (int .Values.replicas) }}
{{- end }}

{{- /* The name of the pods' service account; empty for the namespace's default. */}}
{{- define "raftexample.serviceAccount" }}
  {{- if (.Values.serviceAccount).name }}
    {{- .Values.serviceAccount.name }}
  {{- else if (.Values.serviceAccount).create }}
    {{- include "raftexample.name" . }}
  {{- end }}
{{- end }}

{{- /* Kubernetes refuses an upgrade that changes these labels. */}}
{{- define "raftexample.selector" -}}
app.kubernetes.io/name: raftexample
app.kubernetes.io/instance: {{ include "raftexample.name" . | quote }}
{{- end }}

{{- /* The command that restarts all pods together, which a rolling update cannot do. It must
not wait: kubectl can miss that a pod was replaced by one of the same name, and then never ends
(kubernetes/kubernetes#135562). */}}
{{- define "raftexample.restartCommand" -}}
kubectl -n {{ .namespace }} delete pods -l app.kubernetes.io/name=raftexample,app.kubernetes.io/instance={{ .name }} --wait=false
{{- end }}

{{- /* Print the labels and annotations of an object. Takes a list of the root context and
a map with the object's own `labels` and `annotations`. */}}
{{- define "raftexample.metadata" }}
  {{- $root := first . }}
  {{- $own := last . | default dict }}
  {{- $selector := include "raftexample.selector" $root | fromYaml }}
  {{- $metadata := dict "labels" (merge $selector ($own.labels | default dict) ($root.Values.commonLabels | default dict)) }}
  {{- with merge dict ($own.annotations | default dict) ($root.Values.commonAnnotations | default dict) }}
    {{- $_ := set $metadata "annotations" . }}
  {{- end }}
  {{- toYaml $metadata }}
{{- end }}

{{- /* Takes a list of defaults, as YAML, and a map. Print the defaults with the fields of
the map in their place, and without those that the map sets to null. */}}
{{- define "raftexample.override" }}
  {{- $fields := first . | fromYaml }}
  {{- range $key, $value := last . }}
    {{- if kindIs "invalid" $value }}
      {{- $_ := unset $fields $key }}
    {{- else }}
      {{- $_ := set $fields $key $value }}
    {{- end }}
  {{- end }}
  {{- toYaml $fields }}
{{- end }}

{{- /* Takes a pod as lookup returns it. Print "true" if it is ready, and is not being deleted. */}}
{{- define "raftexample.isReady" }}
  {{- if not (.metadata).deletionTimestamp }}
    {{- range (.status).conditions }}
      {{- if and (eq .type "Ready") (eq .status "True") }}
        {{- true }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
