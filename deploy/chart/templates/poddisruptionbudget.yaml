{{- $name := include "raftexample.name" . -}}
# Runs a cluster in Kubernetes: see docs/kubernetes.md. The plain manifest is made by
#
#   helm template raftexample deploy/chart --set secret=raftexample >deploy/raftexample.yaml

# When machines are drained, a majority keeps running.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
  {{- include "raftexample.metadata" (list . dict) | nindent 2 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "raftexample.selector" . | nindent 6 }}
