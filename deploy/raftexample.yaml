---
# Source: raftexample/templates/poddisruptionbudget.yaml
# Runs a cluster in Kubernetes: see docs/kubernetes.md. The plain manifest is made by
#
#   helm template raftexample deploy/chart --set secret=raftexample >deploy/raftexample.yaml

# When machines are drained, a majority keeps running.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raftexample
  labels:
    app.kubernetes.io/instance: raftexample
    app.kubernetes.io/name: raftexample
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: raftexample
      app.kubernetes.io/instance: "raftexample"

---
# Source: raftexample/templates/services.yaml
# Clients use this service, which leads to the pods that are ready.
apiVersion: v1
kind: Service
metadata:
  name: raftexample
  labels:
    app.kubernetes.io/instance: raftexample
    app.kubernetes.io/name: raftexample
spec:
  type: ClusterIP
  ipFamilyPolicy: PreferDualStack
  selector:
    app.kubernetes.io/name: raftexample
    app.kubernetes.io/instance: "raftexample"
  ports:
    - name: client
      port: 12380
---
# Source: raftexample/templates/services.yaml
# This service gives each pod a name. Members must find each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: raftexample-members
  labels:
    app.kubernetes.io/instance: raftexample
    app.kubernetes.io/name: raftexample
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: raftexample
    app.kubernetes.io/instance: "raftexample"
  ports:
    - name: peer
      port: 12379
    - name: metrics
      port: 12381

---
# Source: raftexample/templates/statefulset.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raftexample
  annotations:
    raftexample/pod-checksum: 8e305131d6d9005a87075b45acd6c6dc93dac464cc0329a649ca05c80c678b58
  labels:
    app.kubernetes.io/instance: raftexample
    app.kubernetes.io/name: raftexample
spec:
  replicas: 3
  serviceName: raftexample-members
  # No pod is ready without a majority, so the pods must not wait for each other.
  podManagementPolicy: Parallel
  selector:
    matchLabels:
      app.kubernetes.io/name: raftexample
      app.kubernetes.io/instance: "raftexample"
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: raftexample
        app.kubernetes.io/name: raftexample
    spec:
      automountServiceAccountToken: false
      # Kubernetes would set variables such as RAFTEXAMPLE_PORT for the services.
      enableServiceLinks: false
      # A node that stops may need 25 seconds to archive its last changes.
      terminationGracePeriodSeconds: 40
      securityContext:
        fsGroup: 65534
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65534
        runAsNonRoot: true
        runAsUser: 65534
        seccompProfile:
          type: RuntimeDefault
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - podAffinityTerm:
              labelSelector:
                matchLabels:
                  app.kubernetes.io/instance: raftexample
                  app.kubernetes.io/name: raftexample
              topologyKey: kubernetes.io/hostname
            weight: 100
      containers:
        - name: raftexample
          image: "raftexample:0.10.0"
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
            - name: RAFTEXAMPLE_CLIENT_URL
              value: "https://$(RAFTEXAMPLE_NAME).raftexample-members.$(NAMESPACE).svc:12380"
            - name: RAFTEXAMPLE_DATA_DIR
              value: "/data"
            - name: RAFTEXAMPLE_HOST
              value: "::"
            - name: RAFTEXAMPLE_HOSTS
              value: "raftexample,raftexample.$(NAMESPACE),raftexample.$(NAMESPACE).svc,raftexample.$(NAMESPACE).svc.cluster.local,raftexample-members,raftexample-members.$(NAMESPACE),raftexample-members.$(NAMESPACE).svc,raftexample-members.$(NAMESPACE).svc.cluster.local,$(RAFTEXAMPLE_NAME).raftexample-members,$(RAFTEXAMPLE_NAME).raftexample-members.$(NAMESPACE),$(RAFTEXAMPLE_NAME).raftexample-members.$(NAMESPACE).svc,$(RAFTEXAMPLE_NAME).raftexample-members.$(NAMESPACE).svc.cluster.local"
            - name: RAFTEXAMPLE_LISTEN_METRICS
              value: "[::]:12381"
            - name: RAFTEXAMPLE_LISTEN_PEERS
              value: "[::]:12379"
            - name: RAFTEXAMPLE_MEMBERS
              value: "raftexample-0=http://raftexample-0.raftexample-members.$(NAMESPACE).svc:12379,raftexample-1=http://raftexample-1.raftexample-members.$(NAMESPACE).svc:12379,raftexample-2=http://raftexample-2.raftexample-members.$(NAMESPACE).svc:12379"
            - name: RAFTEXAMPLE_PORT
              value: "12380"
            - name: RAFTEXAMPLE_RESTART_HINT
              value: "kubectl -n $(NAMESPACE) delete pods -l app.kubernetes.io/name=raftexample,app.kubernetes.io/instance=raftexample --wait=false"
            - name: RAFTEXAMPLE_SECRET
              value: "/secret/cluster.secret"
            - name: RAFTEXAMPLE_URL
              value: "https://$(RAFTEXAMPLE_NAME).raftexample-members.$(NAMESPACE).svc:12380"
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
            limits:
              memory: 1Gi
            requests:
              cpu: 100m
              memory: 1Gi
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          volumeMounts:
            - name: data
              mountPath: /data
            - name: secret
              mountPath: /secret
              readOnly: true
      volumes:
        - name: secret
          secret:
            secretName: "raftexample"
            defaultMode: 0440
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 8Gi
