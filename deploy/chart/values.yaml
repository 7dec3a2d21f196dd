# docs/kubernetes.md describes how to use this chart.

# The image of the release, or one that `docker build` has made, in your registry.
image: raftexample:0.10.0
imagePullPolicy: IfNotPresent
# Example: [{name: my-registry}]
imagePullSecrets: []

# The number of pods.
replicas: 3

# How many of the pods are listed as members; 0 means all. To shrink the cluster,
# lower this number first, and `replicas` when the other members have left.
members: 0

storage:
  size: 8Gi
  className: null

# A node fits itself into its memory limit. There is no limit for the processor,
# because a leader that is throttled delays every write.
resources:
  requests:
    cpu: 100m
    memory: 1Gi
  limits:
    memory: 1Gi

# The chart needs one of `secret`, `tls` and `insecure`.
#
# A secret whose entry `cluster.secret` is a file of `raftexample secret`. With it, members
# and clients use mutual TLS (mTLS).
secret: null

# Let every pod connect without TLS or credentials, as behind a service mesh.
insecure: false

# Certificates of your own CA, in place of `secret`.
tls:
  # A secret with tls.crt, tls.key and ca.crt. It turns on TLS for members and clients.
  secret: null
  # Require clients to have a certificate of ca.crt.
  clientCertificates: false

archive:
  # Where to keep every change. Example: s3://backups/config
  url: null
  # A secret with the bucket's variables: AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY,
  # AWS_REGION and AWS_ENDPOINT_URL. A service account with a role needs no keys.
  secret: null
  # A secret whose entry `archive.key` encrypts the archive and the backups.
  keySecret: null

# Further flags, as variables. Example:
#   RAFTEXAMPLE_HISTORY: 1h
#   RAFTEXAMPLE_USER:
#     valueFrom:
#       secretKeyRef: {name: admin, key: login}
env: {}

# These lists are added to env, envFrom, volumeMounts and volumes of the pods.
extraEnv: []
envFrom: []
extraVolumeMounts: []
extraVolumes: []

# Objects are named RELEASE, or RELEASE-nameOverride, or fullnameOverride. Do not change
# the name after the installation, because pods with new names get new, empty volumes.
nameOverride: ""
fullnameOverride: ""

# The end of the full names of services.
clusterDomain: cluster.local

# The service for clients.
service:
  type: ClusterIP
  labels: {}
  annotations: {}

serviceAccount:
  create: false
  # An existing account, or the name of the one to create.
  name: ""
  annotations: {}

# Creates a ServiceMonitor for the Prometheus operator.
serviceMonitor:
  enabled: false
  # The labels by which your Prometheus selects monitors and rules.
  labels: {}
  interval: null
  # Also create a PrometheusRule with our alerts.
  rules: true

# The common labels and annotations go on all objects, including the pods.
commonLabels: {}
commonAnnotations: {}
podLabels: {}
podAnnotations: {}

nodeSelector: {}
tolerations: []
topologySpreadConstraints: []
priorityClassName: ""
# Unless you set podAntiAffinity, the pods prefer different machines.
affinity: {}

# The defaults meet the Pod Security Standard "restricted". runAsUser, runAsGroup and
# fsGroup are 65534, except on OpenShift, which assigns them. A field that you set here
# replaces its default, and null removes it.
podSecurityContext: {}
securityContext: {}

# A node that stops may need 25 seconds to archive its last changes.
terminationGracePeriodSeconds: 40
