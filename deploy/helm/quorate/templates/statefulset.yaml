{{- include "quorate.defaults" . -}}
{{- include "quorate.check" . -}}
{{- $name := include "quorate.fullname" . -}}
{{- $selector := include "quorate.selector" . | fromYaml | merge (dict "app.kubernetes.io/component" "etcd") -}}
{{- /* A selector cannot change, and that of Bitnami's chart 8 lacks the component. */ -}}
{{- $running := lookup "apps/v1" "StatefulSet" (include "quorate.namespace" .) $name -}}
{{- $matched := dig "spec" "selector" "matchLabels" dict $running | default (.Values.shortSelector | default false | ternary (include "quorate.selector" . | fromYaml) $selector) -}}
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
  minReadySeconds: 20
  updateStrategy: {{- include "quorate.updateStrategy" (list . $running) | nindent 4 }}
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
      automountServiceAccountToken: {{ include "quorate.hidesToken" . | empty }}
      terminationGracePeriodSeconds: {{ .Values.terminationGracePeriodSeconds | default 95 }}
      {{- include "quorate.podBasics" . | nindent 6 }}
      {{- with .Values.affinity | default (include "quorate.affinity" . | fromYaml) }}
      affinity: {{- include "quorate.render" (list $ .) | nindent 8 }}
      {{- end }}
      {{- if not .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: {{ include "quorate.memberSelector" . | fromYaml | toJson }}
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
          {{- with include "quorate.memberEnvFrom" . }}
          envFrom: {{- indent 12 . }}
          {{- end }}
          ports:
            {{- range list "client" "peer" "metrics" }}
            - {name: {{ . }}, containerPort: {{ get $.Values.containerPorts . }}}
            {{- end }}
          resources: {{- include "quorate.resources" .Values | nindent 12 }}
          volumeMounts: {{- include "quorate.memberMounts" . | indent 12 }}
        {{- with .Values.sidecars }}
        {{- include "quorate.render" (list $ .) | nindent 8 }}
        {{- end }}
      volumes: {{- include "quorate.memberVolumes" . | indent 8 }}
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
