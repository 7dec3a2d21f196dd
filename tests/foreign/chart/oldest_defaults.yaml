# The defaults of the first chart, which came with release 0.6.
image: raftexample:0.6.0
replicas: 3
members: null
storage:
  size: 8Gi
  className: null
resources:
  requests:
    cpu: 100m
    memory: 1Gi
  limits:
    memory: 1Gi
tls:
  secret: null
  clientCertificates: false
env: {}
