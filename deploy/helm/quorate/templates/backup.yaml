{{- include "quorate.defaults" . -}}
{{- $claim := .Values.disasterRecovery.pvc }}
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
