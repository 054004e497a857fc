{{/*
`helm upgrade --reuse-values` replaces values.yaml with the former chart's, and templates cannot read values.yaml. So
every template first fills the gaps from a copy. Only Bitnami's values lack quorumLoss; otherwise null keeps removing a default.
*/}}
{{- define "quorate.defaults" -}}
{{- if not .Values.quorumLoss -}}
{{- include "quorate.fillGaps" (list .Values (.Files.Get "files/defaults.yaml" | fromYaml)) -}}
{{- end -}}
{{- end -}}

{{/* Takes (list VALUES DEFAULTS). Sprig's merge would also replace false and "". */}}
{{- define "quorate.fillGaps" -}}
{{- $values := first . -}}
{{- range $key, $default := last . -}}
{{- $value := index $values $key -}}
{{- if kindIs "invalid" $value -}}
{{- $_ := set $values $key $default -}}
{{- else if and (kindIs "map" $default) (kindIs "map" $value) -}}
{{- include "quorate.fillGaps" (list $value $default) -}}
{{- end -}}
{{- end -}}
{{- end -}}
