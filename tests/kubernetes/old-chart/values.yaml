# The defaults of Bitnami's chart 12. Chart 8 has a shorter selector, the password in a variable, and a hook that removes a
# stopping member. It has no service account, limits, NetworkPolicy or pre-upgrade job.
generation: 12
replicaCount: 1
image: {registry: docker.io, repository: bitnamilegacy/etcd, tag: 3.5-stand-in}
serviceAccount: {create: false}
automountServiceAccountToken: false
initialClusterToken: etcd-cluster-k8s
removeMemberOnContainerTermination: true
resourcesPreset: micro
podAntiAffinityPreset: soft
podLabels: {}
extraEnvVars: []
persistence: {size: 8Gi}
volumePermissions: {enabled: false}
pdb: {create: true, minAvailable: 51%}
podSecurityContext: {enabled: true, fsGroup: 1001, fsGroupChangePolicy: Always}
containerSecurityContext:
  enabled: true
  runAsUser: 1001
  runAsGroup: 1001
  runAsNonRoot: true
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
startupProbe: {enabled: false}
livenessProbe: {enabled: true, initialDelaySeconds: 60, periodSeconds: 30, timeoutSeconds: 5, failureThreshold: 5}
readinessProbe: {enabled: true, initialDelaySeconds: 60, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 5}
auth:
  rbac: {create: true, rootPassword: ""}
  token: {enabled: true, type: jwt}
  client: {secureTransport: false}
  peer: {secureTransport: false}
