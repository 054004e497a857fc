{{/* The member's environment, placement and probes. */}}

{{- define "quorate.quorumLossPolicy" -}}
{{- .Values.quorumLoss.policy | default (.Values.persistence.enabled | ternary "manual" "auto") -}}
{{- end -}}

{{- define "quorate.runsPreviousRelease" -}}
{{- if regexMatch "^v?0\\.6\\.0($|-)" (toString .Values.image.tag) }}true{{ end -}}
{{- end -}}

{{/* The name of the ConfigMap with the configuration file, if there is one. */}}
{{- define "quorate.configurationMap" -}}
{{- if .Values.existingConfigmap }}{{ include "quorate.render" (list . .Values.existingConfigmap) }}
{{- else if .Values.configuration }}{{ include "quorate.fullname" . }}-configuration
{{- end -}}
{{- end -}}

{{/* Server-side apply rejects a repeated name, so extraEnvVars replaces variables instead of shadowing them. */}}
{{- define "quorate.memberEnv" -}}
{{- $extra := include "quorate.render" (list . (.Values.extraEnvVars | default list)) | fromYamlArray -}}
{{- $replaced := dict -}}
{{- range $extra }}{{ $_ := set $replaced .name true }}{{ end -}}
{{- $own := list -}}
{{- range include "quorate.ownEnv" . | fromYamlArray -}}
{{- if not (hasKey $replaced .name) }}{{ $own = append $own . }}{{ end -}}
{{- end -}}
{{- concat $own $extra | toYaml -}}
{{- end -}}

{{- define "quorate.memberEnvFrom" -}}
{{- with .Values.extraEnvVarsCM }}
- configMapRef: {name: {{ include "quorate.render" (list $ .) | quote }}}
{{- end }}
{{- range list .Values.extraEnvVarsSecret .Values.backupStore.existingSecret | compact }}
- secretRef: {name: {{ include "quorate.render" (list $ .) | quote }}}
{{- end }}
{{- end -}}

{{- define "quorate.ownEnv" -}}
{{- $name := include "quorate.fullname" . -}}
{{- $ports := .Values.containerPorts -}}
{{- $client := include "quorate.scheme" .Values.auth.client -}}
{{- $peer := include "quorate.scheme" .Values.auth.peer -}}
{{- $host := printf "$(MY_POD_NAME).%s" (include "quorate.memberDomain" .) -}}
- {name: MY_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: MY_POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
- {name: ETCD_ZONE, valueFrom: {fieldRef: {fieldPath: "metadata.labels['topology.kubernetes.io/zone']"}}}
- {name: MY_STS_NAME, value: {{ quote $name }}}
- {name: ETCD_NAME, value: $(MY_POD_NAME)}
- {name: ETCD_DATA_DIR, value: /bitnami/etcd/data}
- {name: ETCD_INITIAL_CLUSTER_TOKEN, value: {{ .Values.initialClusterToken | default (printf "%s.%s" $name (include "quorate.namespace" .)) | quote }}}
- {name: ETCD_KUBERNETES_STATEFULSET, value: {{ quote $name }}}
- {name: ETCD_WITNESS, value: "kubernetes:{{ $name }}-witness"}
- {name: ETCD_QUORUM_LOSS_POLICY, value: {{ include "quorate.quorumLossPolicy" . }}}
{{- if eq (include "quorate.quorumLossPolicy" .) "auto" }}
- {name: ETCD_QUORUM_LOSS_AFTER, value: {{ quote .Values.quorumLoss.after }}}
{{- end }}
- {name: ETCD_LISTEN_CLIENT_URLS, value: "{{ $client }}://0.0.0.0:{{ $ports.client }}"}
- {name: ETCD_LISTEN_PEER_URLS, value: "{{ $peer }}://0.0.0.0:{{ $ports.peer }}"}
- {name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:{{ $ports.metrics }}"}
- {name: ETCD_ADVERTISE_CLIENT_URLS, value: "{{ $client }}://{{ $host }}:{{ $ports.client }}"}
- {name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "{{ $peer }}://{{ $host }}:{{ $ports.peer }}"}
{{- $hasFile := include "quorate.configurationMap" . }}
{{- if $hasFile }}
- {name: QUORATE_DEFAULTS_DIR, value: /etc/quorate/configuration}
{{- end }}
{{- if or (not $hasFile) .Values.image.debug (ne .Values.logLevel "info") }}
- {name: ETCD_LOG_LEVEL, value: {{ if .Values.image.debug }}debug{{ else }}{{ .Values.logLevel }}{{ end }}}
{{- end }}
{{- $audit := .Values.auditLog | default dict }}
{{- /* A member of 0.6 would not fit the files to its volume. */}}
{{- if or $audit.enabled (and (ne (toString $audit.enabled) "false") (not (include "quorate.runsPreviousRelease" .))) }}
- {name: ETCD_AUDIT_LOG, value: {{ if $audit.enabled }}stdout{{ else }}/bitnami/etcd/audit/audit.log{{ end }}}
{{- if or $audit.enabled $audit.reads }}
- {name: ETCD_AUDIT_LOG_READS, value: {{ $audit.reads | default false | quote }}}
{{- end }}
{{- with $audit.prefixes }}
- {name: ETCD_AUDIT_LOG_PREFIXES, value: {{ join "," . | quote }}}
{{- end }}
{{- with $audit.users }}
- {name: ETCD_AUDIT_LOG_USERS, value: {{ join "," . | quote }}}
{{- end }}
{{- end }}
- {name: ETCD_ENABLE_V2, value: "false"}
{{- with .Values.initialClusterState }}
- {name: ETCD_INITIAL_CLUSTER_STATE, value: {{ . }}}
{{- end }}
{{- with .Values.autoCompactionMode }}
- {name: ETCD_AUTO_COMPACTION_MODE, value: {{ . }}}
{{- end }}
{{- with .Values.autoCompactionRetention }}
{{- /* Helm reads numbers as floats, and would print a million as 1e+06. */}}
- {name: ETCD_AUTO_COMPACTION_RETENTION, value: {{ kindIs "string" . | ternary . (int64 .) | quote }}}
{{- else }}
{{- /* Unlike no retention, 0 turns quota compaction off. */}}
{{- if eq (toString .Values.autoCompactionRetention) "0" }}
- {name: ETCD_AUTO_COMPACTION_RETENTION, value: "0"}
{{- end }}
{{- end }}
{{- include "quorate.authEnv" . }}
{{- include "quorate.tlsEnv" . }}
{{- include "quorate.backupEnv" . }}
{{- include "quorate.restoreEnv" . }}
{{- /* For kubectl exec. A certificate from an existing Secret may not cover the loopback address. */}}
{{- $isExisting := eq (include "quorate.tls" (list . "client") | fromYaml).source "existing" }}
- {name: ETCDCTL_ENDPOINTS, value: "{{ $client }}://{{ $isExisting | ternary $host "127.0.0.1" }}:{{ $ports.client }}"}
{{- include "quorate.etcdctlTlsEnv" . }}
{{- end -}}

{{- define "quorate.authEnv" -}}
{{- if not (include "quorate.hasAuth" .) }}
{{- else if .Values.usePasswordFiles }}
- {name: ETCD_ROOT_PASSWORD_FILE, value: "/opt/bitnami/etcd/secrets/{{ include "quorate.passwordKey" . }}"}
{{- else }}
- name: ETCD_ROOT_PASSWORD
  valueFrom:
    {{ include "quorate.passwordReference" . }}
{{- end }}
{{- if and (include "quorate.hasAuth" .) (ne (toString .Values.auth.rbac.followSecret) "false") }}
- {name: QUORATE_FOLLOW_ROOT_PASSWORD, value: "true"}
{{- end }}
{{- if include "quorate.joinSecret" . }}
- {name: ETCD_JOIN_PASSWORD_FILE, value: /etc/quorate/join/join-password}
{{- end }}
{{- if include "quorate.hasJwt" . }}
{{- with .Values.auth.token }}
- name: ETCD_AUTH_TOKEN
  value: jwt,priv-key=/opt/bitnami/etcd/certs/token/{{ .privateKey.filename }},sign-method={{ .signMethod }},ttl={{ .ttl }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "quorate.tlsEnv" -}}
{{- range $side, $prefix := dict "client" "ETCD" "peer" "ETCD_PEER" }}
{{- $auth := get $.Values.auth $side }}
{{- $tls := include "quorate.tls" (list $ $side) | fromYaml }}
{{- if eq $tls.source "auto" }}
- {name: {{ $prefix }}_AUTO_TLS, value: "true"}
{{- else if $tls.secret }}
- {name: {{ $prefix }}_CERT_FILE, value: {{ quote $tls.cert }}}
- {name: {{ $prefix }}_KEY_FILE, value: {{ quote $tls.key }}}
{{- if or (eq $side "peer") $auth.enableAuthentication $auth.caFilename }}
- {name: {{ $prefix }}_TRUSTED_CA_FILE, value: {{ quote $tls.ca }}}
{{- end }}
{{- if or (eq $side "peer") $auth.enableAuthentication }}
- {name: {{ $prefix }}_CLIENT_CERT_AUTH, value: "true"}
{{- end }}
{{- /* A new pod connects before DNS has its address. An existing Secret may share its CA with clients, and keeps the check. */}}
{{- if and (eq $side "peer") (ne $tls.source "existing") }}
- {name: ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION, value: "true"}
{{- end }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "quorate.backupEnv" -}}
{{- $store := .Values.backupStore }}
{{- $shared := include "quorate.sharedStore" . }}
{{- if or $shared (ne (toString $store.local) "false") }}
{{- $flags := list "--spool-dir=/bitnami/etcd/backup-spool" }}
{{- if $shared }}{{ $flags = append $flags "--only-leader" }}{{ end }}
{{- if .Values.disasterRecovery.enabled }}
{{- $job := .Values.disasterRecovery.cronjob }}
{{- $flags = append $flags (printf "--keep=%d" (add1 $job.snapshotHistoryLimit)) }}
{{- with $job.schedule }}{{ $flags = append $flags (print "--full-every=" .) }}{{ end }}
{{- if or $job.incrementalSchedule (eq (toString $job.incrementalSchedule) "0") }}
{{- $flags = append $flags (print "--incremental-every=" $job.incrementalSchedule) }}
{{- end }}
{{- end }}
{{- range $store.encryptTo }}{{ $flags = append $flags (print "--encrypt-to=" .) }}{{ end }}
{{- if $store.instanceCredentials }}{{ $flags = append $flags "--instance-credentials" }}{{ end }}
- {name: ETCD_BACKUP_TO, value: {{ $shared | default "/bitnami/etcd/backups" | quote }}}
- {name: ETCD_BACKUP_FLAGS, value: {{ join " " $flags | quote }}}
{{- end }}
{{- end -}}

{{- define "quorate.restoreEnv" -}}
{{- $start := .Values.startFromSnapshot }}
- {name: ETCD_RESTORE_FILE, value: /bitnami/etcd/restore.db}
{{- with include "quorate.sharedStore" . }}
- {name: ETCD_RESTORE_FROM, value: {{ quote . }}}
{{- end }}
{{- if not $start.enabled }}
{{- else if $start.backupStore }}
- {name: ETCD_INITIAL_BACKUP, value: {{ print (contains "://" $start.backupStore | ternary "" "/init-snapshot/") $start.backupStore | quote }}}
{{- with $start.backupFlags }}
- {name: ETCD_INITIAL_BACKUP_FLAGS, value: {{ join "," . | quote }}}
{{- end }}
{{- else }}
- {name: ETCD_START_FROM_SNAPSHOT, value: "yes"}
- {name: ETCD_INIT_SNAPSHOT_FILENAME, value: {{ quote $start.snapshotFilename }}}
{{- end }}
{{- if or (include "quorate.sharedStore" .) (and $start.enabled $start.backupStore) }}
{{- if .Values.backupStore.instanceCredentials }}
- {name: ETCD_RESTORE_INSTANCE_CREDENTIALS, value: "true"}
{{- end }}
{{- with .Values.backupStore.identityFilename }}
- {name: ETCD_RESTORE_IDENTITY_FILE, value: "/etc/quorate/backup/{{ . }}"}
{{- end }}
{{- end }}
{{- end -}}

{{- define "quorate.affinity" -}}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (include "quorate.memberSelector" . | fromYaml) -}}
{{- range $kind, $preset := dict "podAffinity" .Values.podAffinityPreset "podAntiAffinity" .Values.podAntiAffinityPreset }}
{{- if eq (toString $preset) "hard" }}
{{ $kind }}:
  requiredDuringSchedulingIgnoredDuringExecution: {{- list $term | toYaml | nindent 4 }}
{{- else if $preset }}
{{ $kind }}:
  preferredDuringSchedulingIgnoredDuringExecution: {{- list (dict "weight" 100 "podAffinityTerm" $term) | toYaml | nindent 4 }}
{{- end }}
{{- end }}
{{- with .Values.nodeAffinityPreset }}
{{- $nodes := dict "matchExpressions" (list (dict "key" .key "operator" "In" "values" (toStrings .values))) }}
{{- if eq (toString .type) "hard" }}
nodeAffinity:
  requiredDuringSchedulingIgnoredDuringExecution:
    nodeSelectorTerms: {{- list $nodes | toYaml | nindent 6 }}
{{- else if .type }}
nodeAffinity:
  preferredDuringSchedulingIgnoredDuringExecution: {{- list (dict "weight" 100 "preference" $nodes) | toYaml | nindent 4 }}
{{- end }}
{{- end }}
{{- end -}}

{{/*
Takes (list $ STATEFULSET), which may be empty. Without `partition: 0`, Kubernetes recreates a deleted pod from the old
template. The API server must supply that default: a rendered partition would release the hold of `quoratectl takeover`.

- A client-side apply gets no strategy, because a rollback to Bitnami's chart would delete a rendered rollingUpdate
  together with the hold. For OnDelete, null removes the default.
- A server-side apply can remove rollingUpdate for OnDelete only if it owns that field. The takeover ends that ownership.
*/}}
{{- define "quorate.updateStrategy" -}}
{{- $root := first . -}}
{{- $running := last . -}}
{{- $strategy := $root.Values.updateStrategy | default dict -}}
{{- $isServerSide := and (not $running) (include "quorate.seesCluster" $root) (not (hasPrefix "v3" $root.Capabilities.HelmVersion.Version)) -}}
{{- range dig "metadata" "managedFields" list $running -}}
{{- if and (hasPrefix "helm" .manager) (eq .operation "Apply") }}{{ $isServerSide = true }}{{ end -}}
{{- end -}}
{{- if eq (toString $strategy.type) "OnDelete" -}}
{type: OnDelete{{ if not $isServerSide }}, rollingUpdate: null{{ end }}}
{{- else if $strategy.rollingUpdate -}}
{{ toYaml $strategy }}
{{- else if $isServerSide -}}
{type: RollingUpdate, rollingUpdate: {}}
{{- else -}}
{}
{{- end -}}
{{- end -}}

{{- define "quorate.probes" -}}
{{- range $kind, $path := dict "startup" "/livez" "liveness" "/livez" "readiness" "/readyz?exclude=disk_space" }}
{{- $probe := get $.Values (print $kind "Probe") }}
{{- $custom := get $.Values (print "custom" (title $kind) "Probe") }}
{{- if $custom }}
{{ $kind }}Probe: {{- include "quorate.render" (list $ $custom) | nindent 2 }}
{{- else if $probe.enabled }}
{{ $kind }}Probe:
  httpGet: {path: {{ quote $path }}, port: metrics}
  {{- pick $probe "initialDelaySeconds" "periodSeconds" "timeoutSeconds" "successThreshold" "failureThreshold" | toYaml | nindent 2 }}
{{- end }}
{{- end }}
{{- end -}}
