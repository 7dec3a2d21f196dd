{{- if (.Values.serviceAccount).create -}}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "raftexample.serviceAccount" . }}
  {{- include "raftexample.metadata" (list . .Values.serviceAccount) | nindent 2 }}
{{- end }}
