# Sets the optional values of the chart, for test_chart.py.
fullnameOverride: store
clusterDomain: corp.example
imagePullPolicy: Always
imagePullSecrets: [{name: registry}]
tls: {secret: my-tls, clientCertificates: true}
archive: {url: "s3://backups/config", secret: my-bucket, keySecret: my-key}
env:
  RAFTEXAMPLE_HOSTS: store.example
  RAFTEXAMPLE_MAX_DATA: 1000000000
  RAFTEXAMPLE_AUTO_MOVE_LEADER: false
  RAFTEXAMPLE_USER:
    valueFrom:
      secretKeyRef: {name: admin, key: login}
extraEnv: [{name: RAFTEXAMPLE_CLIENT_URL, value: "https://store.example"}]
envFrom: [{configMapRef: {name: settings}}]
extraVolumes: [{name: cas, configMap: {name: cas}}]
extraVolumeMounts: [{name: cas, mountPath: /cas}]
service: {type: NodePort, labels: {own: service}, annotations: {own: service}}
serviceAccount: {create: true, annotations: {own: account}}
commonLabels: {team: shop}
commonAnnotations: {owner: shop}
podLabels: {own: pod}
podAnnotations: {own: pod}
nodeSelector: {disk: ssd}
tolerations: [{key: storage, operator: Exists}]
topologySpreadConstraints:
  - {maxSkew: 1, topologyKey: zone, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {own: pod}}}
priorityClassName: high
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{matchExpressions: [{key: zone, operator: Exists}]}]
podSecurityContext: {runAsUser: 1000, runAsGroup: null}
securityContext: {readOnlyRootFilesystem: false}
terminationGracePeriodSeconds: 60
