{{- if (.Values.serviceMonitor).enabled }}
{{- $name := include "raftexample.name" . -}}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ $name }}
  {{- include "raftexample.metadata" (list . .Values.serviceMonitor) | nindent 2 }}
spec:
  # The alert rules and the dashboard expect a job named raftexample.
  jobLabel: app.kubernetes.io/name
  selector:
    matchLabels:
      {{- include "raftexample.selector" . | nindent 6 }}
  endpoints:
    - port: metrics
      {{- with .Values.serviceMonitor.interval }}
      interval: {{ . }}
      {{- end }}
      # A pod keeps its name when it is replaced, but not its address.
      relabelings:
        - action: replace
          sourceLabels: [__meta_kubernetes_namespace, __meta_kubernetes_pod_name]
          separator: /
          targetLabel: instance
{{- if dig "rules" true .Values.serviceMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  {{- include "raftexample.metadata" (list . .Values.serviceMonitor) | nindent 2 }}
spec:
  {{- /* alerts.yml is a copy of docs/monitoring/alerts.yml. Limit its rules to this
  installation, so that a second one does not repeat each alert. */}}
  {{- $job := `job="raftexample"` }}
  {{- $own := printf `%s, namespace="%s", service="%s-members"` $job .Release.Namespace $name }}
  {{- .Files.Get "alerts.yml" | replace $job $own | fromYaml | toYaml | nindent 2 }}
{{- end }}
{{- end }}
