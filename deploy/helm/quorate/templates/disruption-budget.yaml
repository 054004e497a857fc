{{- include "quorate.defaults" . -}}
{{- if .Values.pdb.create }}
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "quorate.metadata" (dict "root" .) }}
spec:
  {{- if eq (toString .Values.pdb.maxUnavailable) "0" }}
  maxUnavailable: 0
  {{- else if and .Values.pdb.minAvailable (not .Values.pdb.maxUnavailable) }}
  minAvailable: {{ .Values.pdb.minAvailable }}
  {{- else }}
  maxUnavailable: {{ .Values.pdb.maxUnavailable | default 1 }}
  {{- end }}
  selector: {{- include "quorate.memberSelector" . | nindent 4 }}
{{- end }}
