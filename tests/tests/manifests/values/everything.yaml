# Turns on every optional template that works without access to Kubernetes.
global: {imageRegistry: registry.example.com, imagePullSecrets: [{name: one}], defaultStorageClass: fast}
image: {pullSecrets: [two]}
commonLabels: {team: "{{ .Release.Name }}"}
commonAnnotations: {note: "1"}
extraDeploy:
  - {apiVersion: v1, kind: Secret, metadata: {name: "{{ .Release.Name }}-extra"}}
auth:
  rbac: {rootPassword: secret}
  token: {privateKey: {existingSecret: token-key}}
  client: {secureTransport: true, enableAuthentication: true, existingSecret: client-tls}
  peer: {secureTransport: true, useAutoTLS: true}
auditLog: {enabled: true, reads: true, prefixes: [/a/, /b/], users: [app]}
autoCompactionMode: revision
autoCompactionRetention: 1000000
args: [--metrics=extensive]
extraEnvVars: [{name: ETCD_ENABLE_V2, value: "true"}]
extraEnvVarsCM: settings
extraEnvVarsSecret: secret-settings
persistence: {labels: {a: b}, annotations: {c: d}, selector: {matchLabels: {e: f}}}
persistentVolumeClaimRetentionPolicy: {enabled: true, whenScaled: Delete}
volumePermissions: {enabled: true}
disasterRecovery:
  enabled: true
  cronjob: {schedule: "0 3 * * *", nodeSelector: {disk: ssd}}
  pvc: {subPath: etcd}
backupStore: {existingSecret: keys, encryptTo: [age1example], identityFilename: key.txt, instanceCredentials: true}
startFromSnapshot: {enabled: true, existingClaim: old, snapshotFilename: db}
service:
  type: LoadBalancer
  nodePorts: {client: 31379, metrics: 31380}
  loadBalancerSourceRanges: [192.0.2.0/24]
  extraPorts: [{name: other, port: 80}]
networkPolicy:
  allowExternal: false
  allowExternalEgress: false
  ingressNSMatchLabels: {store: true}
  ingressNSPodMatchLabels: {role: client}
  extraIngress: [{ports: [{port: 80}]}]
  extraEgress: [{ports: [{port: 9000}]}]
metrics:
  enabled: true
  useSeparateEndpoint: true
  podMonitor: {enabled: true}
  prometheusRule: {enabled: true, rules: [{alert: Own, expr: vector(0)}]}
resourcesPreset: micro
pdb: {minAvailable: 51%}
podAffinityPreset: soft
podAntiAffinityPreset: hard
nodeAffinityPreset: {type: hard, key: zone, values: [a]}
nodeSelector: {disk: ssd}
tolerations: [{operator: Exists}]
topologySpreadConstraints: [{maxSkew: 1, topologyKey: zone, whenUnsatisfiable: ScheduleAnyway}]
priorityClassName: high
shareProcessNamespace: true
hostAliases: [{ip: 192.0.2.1, hostnames: [store]}]
customReadinessProbe: {exec: {command: [healthcheck]}}
initContainers: [{name: first, image: other}]
sidecars: [{name: second, image: other}]
extraVolumes: [{name: more, emptyDir: {}}]
extraVolumeMounts: [{name: more, mountPath: /more}]
extraVolumeClaimTemplates:
  - {metadata: {name: wal}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
