# The defaults of Bitnami's chart 12 that differ from ours.
global: {security: {allowInsecureImages: false}}
image: {registry: docker.io, repository: bitnami/etcd, tag: 3.6.4-debian-12-r3}
auth: {token: {type: jwt}}
initialClusterToken: etcd-cluster-k8s
maxProcs: ""
command: []
replicaCount: 1
podManagementPolicy: Parallel
automountServiceAccountToken: false
podSecurityContext: {fsGroupChangePolicy: Always, sysctls: [], supplementalGroups: []}
containerSecurityContext: {seLinuxOptions: {}, runAsUser: 1001, runAsGroup: 1001, runAsNonRoot: true, privileged: false}
resourcesPreset: micro
livenessProbe: {initialDelaySeconds: 60, periodSeconds: 30, timeoutSeconds: 5, successThreshold: 1, failureThreshold: 5}
readinessProbe: {initialDelaySeconds: 60, periodSeconds: 10, successThreshold: 1, failureThreshold: 5}
startupProbe: {enabled: false}
service: {nodePorts: {peer: ""}}
volumePermissions: {image: {repository: bitnami/os-shell}, resourcesPreset: nano}
metrics:
  podAnnotations:
    prometheus.io/port: "{{ .Values.metrics.useSeparateEndpoint | ternary .Values.containerPorts.metrics .Values.containerPorts.client }}"
disasterRecovery: {cronjob: {resourcesPreset: nano, command: []}}
serviceAccount: {automountServiceAccountToken: false}
preUpgradeJob: {enabled: true}
pdb: {minAvailable: 51%}
