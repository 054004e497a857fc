{{- include "quorate.defaults" . -}}
{{- range .Values.extraDeploy }}
---
{{ include "quorate.render" (list $ .) }}
{{- end }}
