# The kind of values that APISIX's chart passes to Bitnami's chart 12.
enabled: true
prefix: /apisix
timeout: 30
replicaCount: 3
image: {registry: docker.io, repository: bitnamilegacy/etcd, tag: latest}
auth:
  rbac: {create: false, rootPassword: ""}
  tls: {enabled: false, existingSecret: "", verify: true}
service: {port: 2379}
containerSecurityContext: {enabled: false}
autoCompactionMode: periodic
autoCompactionRetention: 1h
