{{- include "quorate.defaults" . -}}
{{- if and .Values.configuration (not .Values.existingConfigmap) }}
apiVersion: v1
kind: ConfigMap
{{ include "quorate.metadata" (dict "root" . "suffix" "-configuration") }}
data:
  etcd.conf.yml: {{ include "quorate.render" (list . .Values.configuration) | toJson }}
{{- end }}
