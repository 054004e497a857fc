{{- include "quorate.defaults" . -}}
{{- if .Values.disasterRecovery.enabled }}
{{- $job := .Values.disasterRecovery.cronjob }}
{{- $claim := .Values.disasterRecovery.pvc }}
{{- $store := .Values.backupStore }}
{{- /* The name of a CronJob has at most 52 characters. */}}
{{- $names := dict
  "full" (print (include "quorate.fullname" .) "-snapshotter" | trunc 52 | trimSuffix "-")
  "incremental" (print (include "quorate.fullname" . | trunc 40 | trimSuffix "-") "-incremental") }}
{{- range $kind, $schedule := dict "full" $job.schedule "incremental" $job.incrementalSchedule }}
{{- with and $schedule $ }}
---
apiVersion: batch/v1
kind: CronJob
{{ include "quorate.metadata" (dict "root" . "name" (get $names $kind)) }}
spec:
  schedule: {{ quote $schedule }}
  concurrencyPolicy: Forbid
  successfulJobsHistoryLimit: {{ $job.historyLimit }}
  jobTemplate:
    spec:
      template:
        metadata:
          labels: {{- include "quorate.merge" (list . (include "quorate.clientLabels" (list . "snapshotter")) $job.podLabels .Values.commonLabels) | nindent 12 }}
          {{- with $job.podAnnotations }}
          annotations: {{- include "quorate.merge" (list $ .) | nindent 12 }}
          {{- end }}
        spec:
          restartPolicy: OnFailure
          serviceAccountName: {{ $job.serviceAccountName | default (include "quorate.serviceAccountName" .) | quote }}
          automountServiceAccountToken: false
          {{- /* The members' user: a backup store is private to its owner. */}}
          {{- include "quorate.podBasics" . | nindent 10 }}
          {{- include "quorate.fields" (list . $job "nodeSelector" "tolerations") | indent 10 }}
          containers:
            - name: backup
              {{- include "quorate.containerBasics" . | nindent 14 }}
              command: [quoratectl, backup, create]
              args:
                - {{ print "--to=" (include "quorate.backupStore" .) | quote }}
                {{- if eq $kind "incremental" }}
                - --incremental
                {{- end }}
                - --keep={{ add1 $job.snapshotHistoryLimit }}
                {{- range $store.encryptTo }}
                - {{ print "--encrypt-to=" . | quote }}
                {{- end }}
                {{- if $store.instanceCredentials }}
                - --instance-credentials
                {{- end }}
              env: {{- include "quorate.clientEnv" . | nindent 16 }}
              {{- with $store.existingSecret }}
              envFrom:
                - secretRef: {name: {{ quote . }}}
              {{- end }}
              resources: {{- include "quorate.resources" $job | nindent 16 }}
              volumeMounts:
                - {name: spool, mountPath: /tmp}
                {{- include "quorate.tlsMount" (list . "client") | indent 16 }}
                {{- include "quorate.backupMounts" . | indent 16 }}
          volumes:
            - {name: spool, emptyDir: {}}
            {{- include "quorate.tlsVolume" (list . "client") | indent 12 }}
            {{- include "quorate.backupVolumes" . | indent 12 }}
{{- end }}
{{- end }}
{{- if and (include "quorate.hasBackupClaim" .) (not $claim.existingClaim) }}
---
apiVersion: v1
kind: PersistentVolumeClaim
{{ include "quorate.metadata" (dict "root" . "suffix" "-snapshotter" "annotations" (include "quorate.keep" .)) }}
spec:
  accessModes: {{ toJson $claim.accessModes }}
  resources:
    requests:
      storage: {{ quote $claim.size }}
  {{- include "quorate.storageClass" $claim.storageClassName | indent 2 }}
{{- end }}
{{- end }}
