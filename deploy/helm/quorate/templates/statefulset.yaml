{{- include "quorate.defaults" . -}}
{{- include "quorate.check" . -}}
{{- $name := include "quorate.fullname" . -}}
{{- $selector := include "quorate.selector" . | fromYaml | merge (dict "app.kubernetes.io/component" "etcd") -}}
{{- /* A selector cannot change, and that of Bitnami's chart 8 lacks the component. */ -}}
{{- $running := lookup "apps/v1" "StatefulSet" (include "quorate.namespace" .) $name -}}
{{- $matched := dig "spec" "selector" "matchLabels" dict $running | default (.Values.shortSelector | default false | ternary (include "quorate.selector" . | fromYaml) $selector) -}}
{{- $mountsToken := ne (toString .Values.automountServiceAccountToken) "false" -}}
{{- $hasPasswordFile := and (include "quorate.hasAuth" .) .Values.usePasswordFiles -}}
{{- $snapshotClaim := and .Values.startFromSnapshot.enabled .Values.startFromSnapshot.existingClaim -}}
{{- /* The kubelet cannot mount one claim as two volumes of a pod. */ -}}
{{- $sharesClaim := and $snapshotClaim (include "quorate.hasBackupClaim" .) (eq (toString $snapshotClaim) (include "quorate.backupClaim" .)) -}}
{{- /* quoratectl takeover refuses a size that changes only because the default has. */ -}}
{{- $labels := .Values.isDefaultSize | ternary (dict "quorate/default-size" true) dict -}}
{{- if include "quorate.seesCluster" . }}{{ $labels = dict "quorate/replica-count" (int .Values.replicaCount) }}{{ end -}}
apiVersion: apps/v1
kind: StatefulSet
{{ include "quorate.metadata" (dict "root" . "labels" $labels) }}
spec:
  replicas: {{ include "quorate.replicas" . }}
  serviceName: {{ $name }}-headless
  podManagementPolicy: Parallel
  # DNS caches must have the first replaced pod's new address before the last pod stops.
  {{- /* If the members are all down, they have no clients, and the delay would only prolong the outage. */}}
  {{- $isDown := and (gt (dig "status" "replicas" 0 $running | int) 1) (not (dig "status" "readyReplicas" 0 $running)) }}
  minReadySeconds: {{ $isDown | ternary 0 20 }}
  updateStrategy: {{- toYaml .Values.updateStrategy | nindent 4 }}
  {{- if .Values.persistentVolumeClaimRetentionPolicy.enabled }}
  persistentVolumeClaimRetentionPolicy: {{- pick .Values.persistentVolumeClaimRetentionPolicy "whenDeleted" "whenScaled" | toYaml | nindent 4 }}
  {{- end }}
  selector:
    matchLabels: {{- toYaml $matched | nindent 6 }}
  template:
    metadata:
      labels: {{- include "quorate.merge" (list . $matched $selector .Values.podLabels .Values.commonLabels) | nindent 8 }}
      annotations:
        {{- $default := dict "kubectl.kubernetes.io/default-container" "etcd" }}
        {{- with .Values.configuration }}
        {{- $_ := set $default "checksum/configuration" (include "quorate.render" (list $ .) | sha256sum) }}
        {{- end }}
        {{- include "quorate.merge" (list . .Values.podAnnotations (and .Values.metrics.enabled .Values.metrics.podAnnotations) $default) | nindent 8 }}
    spec:
      serviceAccountName: {{ include "quorate.serviceAccountName" . | quote }}
      automountServiceAccountToken: {{ $mountsToken }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 95 }}
      {{- include "quorate.podBasics" . | nindent 6 }}
      {{- with .Values.affinity | default (include "quorate.affinity" . | fromYaml) }}
      affinity: {{- include "quorate.render" (list $ .) | nindent 8 }}
      {{- end }}
      {{- include "quorate.fields" (list . .Values "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName"
        "schedulerName" "runtimeClassName" "shareProcessNamespace" "hostAliases") | indent 6 }}
      {{- if or .Values.volumePermissions.enabled .Values.initContainers }}
      initContainers:
        {{- if .Values.volumePermissions.enabled }}
        {{- $user := .Values.containerSecurityContext.runAsUser | default .Values.podSecurityContext.runAsUser | int64 }}
        - name: volume-permissions
          image: {{ include "quorate.image" . | quote }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command: [chown, -R, "{{ $user }}:{{ int64 .Values.podSecurityContext.fsGroup }}", /bitnami/etcd]
          securityContext: {runAsUser: 0, runAsNonRoot: false}
          resources: {{- include "quorate.resources" .Values.volumePermissions | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /bitnami/etcd}
        {{- end }}
        {{- with .Values.initContainers }}
        {{- include "quorate.render" (list $ .) | nindent 8 }}
        {{- end }}
      {{- end }}
      containers:
        - name: etcd
          {{- include "quorate.containerBasics" . | nindent 10 }}
          {{- if .Values.diagnosticMode.enabled }}
          {{- include "quorate.fields" (list . .Values.diagnosticMode "command" "args") | indent 10 }}
          {{- else }}
          command: [/usr/local/bin/boot]
          {{- include "quorate.fields" (list . .Values "args") | indent 10 }}
          {{- include "quorate.probes" . | indent 10 }}
          lifecycle:
            {{- $pause := dict "preStop" (dict "exec" (dict "command" (list "/bin/sleep" "5"))) }}
            {{- include "quorate.render" (list . (.Values.lifecycleHooks | default $pause)) | nindent 12 }}
          {{- end }}
          env: {{- include "quorate.memberEnv" . | nindent 12 }}
          {{- if or .Values.extraEnvVarsCM .Values.extraEnvVarsSecret .Values.backupStore.existingSecret }}
          envFrom:
            {{- with .Values.extraEnvVarsCM }}
            - configMapRef: {name: {{ include "quorate.render" (list $ .) | quote }}}
            {{- end }}
            {{- range list .Values.extraEnvVarsSecret .Values.backupStore.existingSecret | compact }}
            - secretRef: {name: {{ include "quorate.render" (list $ .) | quote }}}
            {{- end }}
          {{- end }}
          ports:
            {{- range list "client" "peer" "metrics" }}
            - {name: {{ . }}, containerPort: {{ get $.Values.containerPorts . }}}
            {{- end }}
          resources: {{- include "quorate.resources" .Values | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /bitnami/etcd}
            {{- if not $mountsToken }}
            - {name: service-account, mountPath: /var/run/secrets/kubernetes.io/serviceaccount, readOnly: true}
            {{- end }}
            {{- if include "quorate.configurationMap" . }}
            - {name: configuration, mountPath: /etc/quorate/configuration, readOnly: true}
            {{- end }}
            {{- if $hasPasswordFile }}
            - {name: password, mountPath: /opt/bitnami/etcd/secrets, readOnly: true}
            {{- end }}
            {{- if include "quorate.joinSecret" . }}
            - {name: join, mountPath: /etc/quorate/join, readOnly: true}
            {{- end }}
            {{- if include "quorate.hasJwt" . }}
            - {name: token-key, mountPath: /opt/bitnami/etcd/certs/token, readOnly: true}
            {{- end }}
            {{- if $snapshotClaim }}
            - {name: {{ if $sharesClaim }}backups{{ else }}snapshot{{ end }}, mountPath: /init-snapshot, readOnly: true}
            {{- end }}
            {{- include "quorate.tlsMount" (list . "client") | indent 12 }}
            {{- include "quorate.tlsMount" (list . "peer") | indent 12 }}
            {{- include "quorate.backupMounts" . | indent 12 }}
            {{- with .Values.extraVolumeMounts }}
            {{- include "quorate.render" (list $ .) | nindent 12 }}
            {{- end }}
        {{- with .Values.sidecars }}
        {{- include "quorate.render" (list $ .) | nindent 8 }}
        {{- end }}
      volumes:
        {{- if not .Values.persistence.enabled }}
        - {name: data, emptyDir: {}}
        {{- end }}
        # quoratectl takeover mounts this empty volume. Kubernetes then rejects a rollback to Bitnami's chart, which lacks it.
        - {name: to-return-to-etcd-run-quoratectl-takeover-undo, downwardAPI: {defaultMode: 292}}
        {{- with include "quorate.configurationMap" . }}
        - {name: configuration, configMap: {name: {{ quote . }}}}
        {{- end }}
        {{- if not $mountsToken }}
        # The member reads its StatefulSet and witness. Other containers get no token.
        - name: service-account
          projected:
            sources:
              - serviceAccountToken: {path: token}
              - configMap: {name: kube-root-ca.crt}
              - downwardAPI: {items: [{path: namespace, fieldRef: {fieldPath: metadata.namespace}}]}
        {{- end }}
        {{- if $hasPasswordFile }}
        {{- include "quorate.secretVolume" (list . "password" (include "quorate.passwordSecret" .)) | nindent 8 }}
        {{- end }}
        {{- with include "quorate.joinSecret" . }}
        {{- include "quorate.secretVolume" (list $ "join" .) | nindent 8 }}
        {{- end }}
        {{- if include "quorate.hasJwt" . }}
        {{- $secret := include "quorate.render" (list . (.Values.auth.token.privateKey.existingSecret | default (print $name "-jwt-token"))) }}
        {{- include "quorate.secretVolume" (list . "token-key" $secret) | nindent 8 }}
        {{- end }}
        {{- if and $snapshotClaim (not $sharesClaim) }}
        - name: snapshot
          persistentVolumeClaim: {claimName: {{ quote $snapshotClaim }}}
        {{- end }}
        {{- include "quorate.tlsVolume" (list . "client") | indent 8 }}
        {{- include "quorate.tlsVolume" (list . "peer") | indent 8 }}
        {{- include "quorate.backupVolumes" . | indent 8 }}
        {{- with .Values.extraVolumes }}
        {{- include "quorate.render" (list $ .) | nindent 8 }}
        {{- end }}
  {{- if or .Values.persistence.enabled .Values.extraVolumeClaimTemplates }}
  volumeClaimTemplates:
    {{- with .Values.persistence }}
    {{- if .enabled }}
    - metadata:
        name: data
        {{- include "quorate.fields" (list $ . "labels" "annotations") | indent 8 }}
      spec:
        accessModes: {{ toJson .accessModes }}
        resources:
          requests:
            storage: {{ quote .size }}
        {{- include "quorate.fields" (list $ . "selector") | indent 8 }}
        {{- include "quorate.storageClass" (coalesce $.Values.global.storageClass .storageClass $.Values.global.defaultStorageClass) | indent 8 }}
    {{- end }}
    {{- end }}
    {{- with .Values.extraVolumeClaimTemplates }}
    {{- include "quorate.render" (list $ .) | nindent 4 }}
    {{- end }}
  {{- end }}
