{{/*
`helm upgrade --reuse-values` replaces values.yaml with the former chart's, and templates cannot read values.yaml. So
every template first fills the gaps from a copy. Only Bitnami's values lack quorumLoss; otherwise null keeps removing a default.
*/}}
{{- define "quorate.defaults" -}}
{{- if not .Values.quorumLoss -}}
{{- include "quorate.fillGaps" (list .Values (.Files.Get "files/defaults.yaml" | fromYaml)) -}}
{{- end -}}
{{- if not (hasKey .Values "isDefaultSize") -}}
{{- include "quorate.keepRunning" (list . (lookup "apps/v1" "StatefulSet" (include "quorate.namespace" .) (include "quorate.fullname" .))) -}}
{{- end -}}
{{- end -}}

{{/*
Takes (list $ STATEFULSET), which may be empty. An upgrade that drops the former chart's defaults must change neither the
size nor the token. A parent chart sees the resulting values too, because Helm renders it last.
*/}}
{{- define "quorate.keepRunning" -}}
{{- $values := (first .).Values -}}
{{- $running := last . -}}
{{- $hasNoSize := has (kindOf $values.replicaCount) (list "invalid" "string") -}}
{{- $_ := set $values "isDefaultSize" (and $hasNoSize (not $running)) -}}
{{- if $hasNoSize }}{{ $_ := set $values "replicaCount" (dig "spec" "replicas" 3 $running) }}{{ end -}}
{{- range dig "spec" "template" "spec" "containers" list $running -}}
{{- $env := dict -}}
{{- range .env }}{{ $_ := set $env .name .value }}{{ end -}}
{{- /* Bitnami's releases all have the same token, which could not tell their backups apart. */ -}}
{{- if and $env.ETCD_WITNESS $env.ETCD_INITIAL_CLUSTER_TOKEN -}}
{{- $_ := set $values "initialClusterToken" $env.ETCD_INITIAL_CLUSTER_TOKEN -}}
{{- end -}}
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
