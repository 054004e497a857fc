# The kind of values that Mayastor's chart passes to Bitnami's charts 8 and 12.
localpvScConfig: {name: mayastor-etcd-localpv, basePath: "/var/local/{{ .Release.Name }}/etcd"}
replicaCount: 3
clusterDomain: cluster.local
podLabels: {app: etcd, openebs.io/logging: "true"}
client: {secureTransport: false}
peer: {secureTransport: false}
auth:
  rbac: {create: false, enabled: false, allowNoneAuthentication: true}
persistence: {enabled: true, storageClass: mayastor-etcd-localpv, size: 2Gi, reclaimPolicy: Delete}
volumePermissions: {enabled: true}
removeMemberOnContainerTermination: false
initialClusterState: new
autoCompactionMode: revision
autoCompactionRetention: 100
extraEnvVars:
  - {name: ETCD_QUOTA_BACKEND_BYTES, value: "8589934592"}
podAntiAffinityPreset: hard
service:
  type: ClusterIP
  port: 2379
  nodePorts: {clientPort: 31379, peerPort: ""}
