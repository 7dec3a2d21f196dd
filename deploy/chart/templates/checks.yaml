{{- /* Refuse values that contradict each other or the installed cluster. */}}
{{- $name := include "raftexample.name" . }}
{{- $replicas := int .Values.replicas }}
{{- $members := include "raftexample.members" . | int }}

{{- if lt $members 1 }}
  {{- fail "replicas: at least 1 is needed. To stop all pods, use kubectl scale" }}
{{- end }}
{{- if gt (len $name) 52 }}
  {{- fail "Kubernetes creates no pods for a name of more than 52 characters: set a shorter fullnameOverride" }}
{{- end }}
{{- if and .Values.tls.clientCertificates (not .Values.tls.secret) }}
  {{- fail "tls.clientCertificates needs tls.secret" }}
{{- end }}
{{- if and .Values.secret .Values.tls.secret }}
  {{- fail "secret and tls.secret both give the pods their certificates: remove one, for example with --set tls.secret=" }}
{{- end }}
{{- if and (.Values.serviceAccount).annotations (not (.Values.serviceAccount).create) }}
  {{- fail "serviceAccount.annotations needs serviceAccount.create" }}
{{- end }}
{{- range $variable, $_ := include "raftexample.protections" . | fromYaml }}
  {{- if get ($.Values.env | default dict) $variable }}
    {{- fail (printf "env.%s is also set by secret or archive: remove it, or use --set env.%s=" $variable $variable) }}
  {{- end }}
{{- end }}

{{- /* Under helm template, lookup finds nothing. docs/kubernetes.md warns of that. */}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
  {{- $pods := int .spec.replicas }}
  {{- $listed := 0 }}
  {{- range .spec.template.spec.containers }}
    {{- range .env }}
      {{- if and (eq .name "RAFTEXAMPLE_MEMBERS") .value }}
        {{- $listed = splitList "," .value | len }}
      {{- end }}
    {{- end }}
  {{- end }}

  {{- /* Pods that are deleted while they still vote would be missing from the majority. */}}
  {{- if lt $replicas (min $pods $listed) }}
    {{- fail (printf "replicas: shrink in two steps. First set members=%d and keep replicas=%d. Lower replicas when the other members have left" $replicas $pods) }}
  {{- end }}

  {{- /* Without certificates, only listed pods may join. The update that lists them would
  wait for the new pods to become ready, and so never reach the old ones. */}}
  {{- if and $.Values.insecure (not $.Values.secret) (not $.Values.tls.secret) (gt $replicas $pods) (gt $replicas $listed) (gt $pods 0) }}
    {{- fail (printf "replicas: with insecure, grow in two steps. First set members=%d and keep replicas=%d. Then use --set replicas=%d,members=0" $replicas $pods $replicas) }}
  {{- end }}

  {{- /* Up to Kubernetes 1.36, an update stops the last pod without looking at the others. We
  refuse if that would cost the majority. Waiting gains nothing if the majority is lost already,
  or if there are fewer than three members. */}}
  {{- $voters := min $pods $listed | int }}
  {{- $checksum := get (.metadata.annotations | default dict) "raftexample/pod-checksum" }}
  {{- if and (ge $voters 3) (ne .spec.updateStrategy.type "OnDelete") (ne $checksum (include "raftexample.podTemplate" $ | sha256sum)) }}
    {{- $down := list }}
    {{- range until $voters }}
      {{- $pod := printf "%s-%d" $name . }}
      {{- if not (lookup "v1" "Pod" $.Release.Namespace $pod | include "raftexample.isReady") }}
        {{- $down = append $down $pod }}
      {{- end }}
    {{- end }}
    {{- $last := printf "%s-%d" $name (sub $voters 1) }}
    {{- if and (eq (len $down) (div (sub $voters 1) 2 | int)) (not (has $last $down)) }}
      {{- $kubectl := printf "kubectl -n %s" $.Release.Namespace }}
      {{- $patch := printf `%s patch statefulset %s -p '{"spec":{"updateStrategy":{"type":"%%s","rollingUpdate":null}}}'` $kubectl $name }}
      {{- fail (list
        (printf "this upgrade would restart %s while %s is not ready, so writes would stop. Repeat it when all pods are ready." $last (join " and " $down))
        "If a pod needs the new settings to get ready, update it first:"
        (printf (print "  " $patch) "OnDelete")
        "  (repeat this helm upgrade)"
        (printf "  %s delete pod %s" $kubectl (join " " $down))
        "  (wait until all pods are ready)"
        (printf (print "  " $patch) "RollingUpdate")
      | join "\n") }}
    {{- end }}
  {{- end }}

  {{- /* With --reuse-values, `members` outlives a shrink, even if it was set to null. */}}
  {{- if and (gt $replicas $pods) (gt $replicas $members) }}
    {{- fail (printf "replicas: the new pods would not join, because members is %d. Use --set replicas=%d,members=0" $members $replicas) }}
  {{- end }}
{{- end }}
