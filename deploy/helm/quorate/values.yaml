# Values have the names of Bitnami's etcd chart unless they are marked "Quorate only". Unknown values are tolerated.
# docs/reference/chart.md lists the differences. Labels, annotations and lists of Kubernetes objects may contain templates.

global:
  imageRegistry: ""
  imagePullSecrets: []
  defaultStorageClass: ""
  compatibility:
    openshift:
      # Omit user and group IDs, which OpenShift assigns: auto, force or disabled.
      adaptSecurityContext: auto

# Objects are named fullnameOverride, else RELEASE-etcd; nameOverride replaces "etcd".
nameOverride: ""
fullnameOverride: ""
namespaceOverride: ""
clusterDomain: cluster.local
commonLabels: {}
commonAnnotations: {}
extraDeploy: []

image:
  registry: ""
  repository: quorate
  # By default the chart's appVersion.
  tag: ""
  digest: ""
  pullPolicy: IfNotPresent
  pullSecrets: []
  debug: false

## Members

# By default the running size, or 3 for a new release. helm template and Argo CD see no running size.
replicaCount: ""
# Quorate only. Select pods without the label app.kubernetes.io/component, as Bitnami's chart 8 does. helm upgrade keeps
# the running selector by itself; helm template and Argo CD need this value to take over such a StatefulSet.
shortSelector: false
# By default NAME.NAMESPACE. helm upgrade keeps the running token.
initialClusterToken: ""
# With "existing", members without data never bootstrap: they wait for a restore.
initialClusterState: ""
# periodic or revision, and the history to keep. From 75% of the quota, the oldest history is compacted, also within
# the retention or without one. A retention of 0 keeps all history.
autoCompactionMode: ""
autoCompactionRetention: ""
logLevel: info
# One JSON line for each write, administrative change and refused request; see docs/reference/audit.md.
auditLog:
  # By default each member keeps the log in /bitnami/etcd/audit. true writes it to stdout instead, and false turns it off.
  enabled: ""
  reads: false
  # Limit the logged reads and writes to these key prefixes and users.
  prefixes: []
  users: []
# Any flag of docs/reference/flags.md. A variable here replaces the chart's variable of the same name.
extraEnvVars: []
extraEnvVarsCM: ""
extraEnvVarsSecret: ""
args: []
# More flags, as an etcd configuration file. The chart's variables take precedence, and members log each key that they
# ignore. They refuse to start if the file has another data directory or CA, or TLS that the values lack.
configuration: ""
# A ConfigMap with that file as etcd.conf.yml or etcd.yaml, instead of configuration. Restart the pods after a change.
existingConfigmap: ""

# Quorate only.
quorumLoss:
  # manual: wait for an operator. auto: continue from a survivor, else from a backup, else empty.
  # By default auto without persistence, and manual otherwise.
  policy: ""
  after: 1m

## Authentication and TLS

# Pass the root password as a file instead of a variable.
usePasswordFiles: true

auth:
  rbac:
    # Create the user root and enable authentication.
    create: true
    allowNoneAuthentication: true
    # Generated once if neither of these is set.
    rootPassword: ""
    existingSecret: ""
    # By default etcd-root-password.
    existingSecretPasswordKey: ""
    # Quorate only. When the Secret changes, root gets its password; without usePasswordFiles, at the next restart. A password
    # set with etcdctl stays until the Secret changes, and members report the difference.
    followSecret: true
  token:
    enabled: true
    # jwt or simple. By default jwt, but simple under `helm template` without privateKey.existingSecret.
    type: ""
    privateKey:
      filename: jwt-token.pem
      existingSecret: ""
    signMethod: RS256
    ttl: 10m
  client:
    secureTransport: false
    # Require client certificates (mTLS).
    enableAuthentication: false
    # Set at most one of the next three. Without any, the chart generates a CA and a certificate once.
    existingSecret: ""
    # Each member signs its own certificate, which nobody can verify.
    useAutoTLS: false
    # Quorate only. For example {name: my-issuer, kind: ClusterIssuer}.
    certManager:
      issuerRef: {}
    # Quorate only. More DNS SANs for a certificate from the chart or cert-manager.
    extraDnsNames: []
    # The keys of existingSecret. caFilename is ca.crt by default; setting it requires client certificates.
    certFilename: cert.pem
    certKeyFilename: key.pem
    caFilename: ""
  # As for clients. Peers always verify each other's certificates, except with useAutoTLS.
  peer:
    secureTransport: false
    enableAuthentication: false
    existingSecret: ""
    useAutoTLS: false
    certManager:
      issuerRef: {}
    certFilename: cert.pem
    certKeyFilename: key.pem
    caFilename: ""
    # Quorate only. Without verified peer TLS, a pod joins with the key join-password of this Secret. By default it is
    # generated once; under `helm template`, root's password serves instead.
    joinSecret: ""

## Storage

persistence:
  enabled: true
  size: 8Gi
  # "-" selects volumes without a class.
  storageClass: ""
  accessModes: [ReadWriteOnce]
  selector: {}
  labels: {}
  annotations: {}

persistentVolumeClaimRetentionPolicy:
  enabled: false
  whenScaled: Retain
  whenDeleted: Retain

# Change the volume's owner in an init container. It runs as root, outside the restricted Pod Security Standard.
volumePermissions:
  enabled: false
  resources: {}

## Backups

# One backup store for all members, with its own schedule. Without it, each member keeps backups on its volume.
disasterRecovery:
  enabled: false
  # The members take the backups. There is no CronJob, so the values that describe its pods have no effect.
  cronjob:
    # When to take full backups: a cron expression in UTC, or a duration. By default every 24 hours.
    schedule: ""
    # Quorate only. When to take incremental backups between the full ones. By default every minute; 0 takes none.
    incrementalSchedule: ""
    # Full backups to keep besides the newest, each with its incremental backups.
    snapshotHistoryLimit: 6
    snapshotsDir: /snapshots
  # Used unless backupStore.url is set. All members mount it.
  pvc:
    existingClaim: ""
    size: 2Gi
    storageClassName: nfs
    subPath: ""
    # Quorate only.
    accessModes: [ReadWriteMany]

# Quorate only. See docs/guide/backup.md.
backupStore:
  # Without url and disasterRecovery, each member keeps backups in /bitnami/etcd/backups. false takes no backups then.
  local: true
  # s3://bucket/prefix, az://container/prefix or gs://bucket/prefix, instead of disasterRecovery.pvc.
  url: ""
  # Its keys become variables, such as AWS_ACCESS_KEY_ID, and files in /etc/quorate/backup.
  existingSecret: ""
  # Use the node's cloud role. A pod's role needs only serviceAccount.annotations.
  instanceCredentials: false
  # age public keys, and the key of existingSecret that holds the private key for restores.
  encryptTo: []
  identityFilename: ""

# Fill a new cluster. Nothing is restored while the witness knows a cluster, or a pod has data or has not responded.
startFromSnapshot:
  enabled: false
  # All members mount it.
  existingClaim: ""
  snapshotFilename: ""
  # Quorate only. Instead of snapshotFilename: a bucket URL, or a directory on existingClaim.
  backupStore: ""
  # Quorate only. Selects a backup other than the newest, for example [--time=2026-01-31T12:00:00Z].
  backupFlags: []

## Network

# The metrics port also serves the probes, always without TLS.
containerPorts:
  client: 2379
  peer: 2380
  metrics: 9090

service:
  enabled: true
  type: ClusterIP
  clusterIP: ""
  # The older names service.port and service.peerPort take precedence.
  # The peer port is omitted from a Service that is reachable from outside Kubernetes.
  ports:
    client: 2379
    peer: 2380
    metrics: 9090
  nodePorts:
    client: ""
    metrics: ""
  clientPortNameOverride: ""
  peerPortNameOverride: ""
  metricsPortNameOverride: ""
  loadBalancerIP: ""
  loadBalancerClass: ""
  loadBalancerSourceRanges: []
  externalIPs: []
  externalTrafficPolicy: Cluster
  sessionAffinity: None
  sessionAffinityConfig: {}
  extraPorts: []
  annotations: {}
  headless:
    annotations: {}

# Only members reach the peer port, and everybody reaches the metrics port.
networkPolicy:
  enabled: true
  # If false, clients need the label NAME-client=true, or the labels below.
  allowExternal: true
  ingressNSMatchLabels: {}
  ingressNSPodMatchLabels: {}
  extraIngress: []
  # If false, members reach only each other, DNS, and the API server's usual ports, 443 and 6443.
  allowExternalEgress: true
  extraEgress: []

## Monitoring

metrics:
  enabled: false
  # Add the metrics port to the client Service.
  useSeparateEndpoint: false
  podAnnotations:
    prometheus.io/scrape: "true"
    prometheus.io/port: "{{ .Values.containerPorts.metrics }}"
  podMonitor:
    enabled: false
    namespace: monitoring
    interval: 30s
    scrapeTimeout: 30s
    additionalLabels: {}
    # http scrapes the metrics port, and https the client port.
    scheme: http
    tlsConfig: {}
    relabelings: []
  prometheusRule:
    enabled: false
    namespace: ""
    additionalLabels: {}
    # Quorate only. The alerts of docs/alerts.yml, limited to this release.
    defaultRules: true
    rules: []

## Pods

# resources takes precedence over resourcesPreset: none, nano, micro, small, medium, large, xlarge or 2xlarge.
# Without either, a member requests 100m and 256Mi, and is limited to 1Gi; none removes that limit.
# The value cache takes a quarter of the memory limit.
resources: {}
resourcesPreset: ""

podSecurityContext:
  enabled: true
  runAsNonRoot: true
  runAsUser: 1001
  runAsGroup: 1001
  fsGroup: 1001
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

containerSecurityContext:
  enabled: true
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]

# The startup and liveness probes depend on no other member, so quorum loss restarts no pods.
startupProbe:
  enabled: true
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 900
livenessProbe:
  enabled: true
  periodSeconds: 10
  timeoutSeconds: 10
  failureThreshold: 12
readinessProbe:
  enabled: true
  periodSeconds: 2
  timeoutSeconds: 5
  failureThreshold: 3
customStartupProbe: {}
customLivenessProbe: {}
customReadinessProbe: {}

# Replaces the preStop hook, which keeps a member serving for 5 s while the Service stops routing to it.
lifecycleHooks: {}
# By default 95: on a scale-in, members leave the cluster one at a time, and in a rolling update they wait for a spare voter.
terminationGracePeriodSeconds: ""

# RollingUpdate, by default with partition 0, or OnDelete.
updateStrategy:
  type: RollingUpdate

# Quorate only. Before an install or upgrade, a hook runs `quorate check` from the new image with the new settings.
checkPod:
  enabled: true
  # Includes the image pull.
  timeoutSeconds: 120
  # By default the preset nano.
  resources: {}

# Without minAvailable or maxUnavailable, one member is evicted at a time.
pdb:
  create: true
  minAvailable: ""
  maxUnavailable: ""

serviceAccount:
  # false needs a name; without one the account is still created.
  create: true
  name: ""
  annotations: {}
  labels: {}

# soft, hard or "". affinity replaces all three presets.
podAntiAffinityPreset: soft
podAffinityPreset: ""
nodeAffinityPreset:
  type: ""
  key: ""
  values: []
affinity: {}
nodeSelector: {}
tolerations: []
# If empty, the pods spread over the zones where the scheduler can place them.
topologySpreadConstraints: []
priorityClassName: ""
schedulerName: ""
runtimeClassName: ""
shareProcessNamespace: false
hostAliases: []
podLabels: {}
podAnnotations: {}
initContainers: []
sidecars: []
extraVolumes: []
extraVolumeMounts: []
extraVolumeClaimTemplates: []

# Run this command instead of the members, without probes. The cluster is down meanwhile.
diagnosticMode:
  enabled: false
  command: [sleep]
  args: [infinity]
