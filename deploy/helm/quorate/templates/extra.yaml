{{- range .Values.extraDeploy }}
---
{{ include "quorate.render" (list $ .) }}
{{- end }}
