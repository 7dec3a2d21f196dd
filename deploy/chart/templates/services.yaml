{{- $name := include "raftexample.name" . -}}
# Clients use this service, which leads to the pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  {{- include "raftexample.metadata" (list . .Values.service) | nindent 2 }}
spec:
  type: {{ (.Values.service).type | default "ClusterIP" }}
  ipFamilyPolicy: PreferDualStack
  selector:
    {{- include "raftexample.selector" . | nindent 4 }}
  ports:
    - name: client
      port: 12380
---
# This service gives each pod a name. Members must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-members
  {{- include "raftexample.metadata" (list . dict) | nindent 2 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    {{- include "raftexample.selector" . | nindent 4 }}
  ports:
    - name: peer
      port: 12379
    - name: metrics
      port: 12381
