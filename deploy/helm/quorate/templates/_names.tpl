{{/* Names, labels and addresses. */}}

{{- define "quorate.name" -}}
{{- .Values.nameOverride | default (eq .Chart.Name "quorate" | ternary "etcd" .Chart.Name) -}}
{{- end -}}

{{- define "quorate.fullname" -}}
{{- $name := include "quorate.name" . -}}
{{- $release := .Release.Name | replace "." "-" -}}
{{- $default := contains $name $release | ternary $release (printf "%s-%s" $release $name) -}}
{{- .Values.fullnameOverride | default $default | trunc 63 | trimSuffix "-" -}}
{{- end -}}

{{/*
Parent charts call this with .Subcharts.etcd. Template names are global, so Bitnami charts in the same release may
get this definition too: it must give the usual name for any chart.
*/}}
{{- define "common.names.fullname" -}}
{{- include "quorate.fullname" . -}}
{{- end -}}

{{- define "quorate.namespace" -}}
{{- .Values.namespaceOverride | default .Release.Namespace -}}
{{- end -}}

{{- define "quorate.serviceAccountName" -}}
{{- .Values.serviceAccount.name | default (include "quorate.fullname" .) -}}
{{- end -}}

{{/* The DNS domain of the members' pods. */}}
{{- define "quorate.memberDomain" -}}
{{ include "quorate.fullname" . }}-headless.{{ include "quorate.namespace" . }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* Takes auth.client or auth.peer. */}}
{{- define "quorate.scheme" -}}
{{- if .secureTransport }}https{{ else }}http{{ end -}}
{{- end -}}

{{- define "quorate.servicePort" -}}
{{- .Values.service.port | default .Values.service.ports.client | int -}}
{{- end -}}

{{/*
Helm 4 applies on the server, where another size than that of `kubectl scale` is a conflict. So that size stays until
replicaCount changes.
*/}}
{{- define "quorate.replicas" -}}
{{- $replicas := int .Values.replicaCount -}}
{{- $running := lookup "apps/v1" "StatefulSet" (include "quorate.namespace" .) (include "quorate.fullname" .) -}}
{{- $isUnchanged := eq (dig "metadata" "labels" "quorate/replica-count" "" $running) (toString $replicas) -}}
{{- $managers := dict -}}
{{- range dig "metadata" "managedFields" list $running }}{{ $_ := set $managers (.subresource | default .operation) true }}{{ end -}}
{{- if and $isUnchanged $managers.scale $managers.Apply }}{{ int $running.spec.replicas }}{{ else }}{{ $replicas }}{{ end -}}
{{- end -}}

{{/* The client URL of each member, separated by commas. */}}
{{- define "quorate.memberUrls" -}}
{{- range $ordinal := until (include "quorate.replicas" . | int) -}}
{{- if $ordinal }},{{ end -}}
{{ include "quorate.scheme" $.Values.auth.client }}://{{ include "quorate.fullname" $ }}-{{ $ordinal }}.{{ include "quorate.memberDomain" $ }}:{{ $.Values.containerPorts.client }}
{{- end -}}
{{- end -}}

{{- define "quorate.endpoints" -}}
{{- if .Values.service.enabled -}}
{{ include "quorate.scheme" .Values.auth.client }}://{{ include "quorate.fullname" . }}.{{ include "quorate.namespace" . }}.svc.{{ .Values.clusterDomain }}:{{ include "quorate.servicePort" . }}
{{- else -}}
{{ include "quorate.memberUrls" . }}
{{- end -}}
{{- end -}}

{{/*
Omits the component, which the pods of Bitnami's chart 8 lack, so that an upgrade that stops keeps routing to them. The pods of
Bitnami's jobs match too. Services pass them over, because they lack the named ports.
*/}}
{{- define "quorate.selector" -}}
app.kubernetes.io/name: {{ include "quorate.name" . | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* A label selector for the members alone. Kubernetes gives this label to each pod of a StatefulSet. */}}
{{- define "quorate.memberSelector" -}}
matchLabels: {{- include "quorate.selector" . | nindent 2 }}
matchExpressions:
  - {key: statefulset.kubernetes.io/pod-name, operator: Exists}
{{- end -}}

{{/* Takes (list $ VALUE), and expands the templates in a string, list or map. */}}
{{- define "quorate.render" -}}
{{- $value := index . 1 -}}
{{- $text := kindIs "string" $value | ternary $value (toYaml $value) -}}
{{- if contains "{{" $text }}{{ tpl $text (first .) }}{{ else }}{{ $text }}{{ end -}}
{{- end -}}

{{/* Takes (list $ MAP...), and merges labels or annotations. An earlier map wins. */}}
{{- define "quorate.merge" -}}
{{- $merged := dict -}}
{{- range $map := rest . | compact | reverse -}}
{{- range $key, $value := include "quorate.render" (list (first $) $map) | fromYaml -}}
{{- $_ := set $merged $key (toString $value) -}}
{{- end -}}
{{- end -}}
{{- toYaml $merged -}}
{{- end -}}

{{/* Takes a dict: root, and optionally suffix, name, namespace, labels and annotations. */}}
{{- define "quorate.metadata" -}}
{{- $root := .root -}}
{{- $labels := include "quorate.selector" $root | fromYaml | merge (dict
  "app.kubernetes.io/component" "etcd"
  "app.kubernetes.io/managed-by" $root.Release.Service
  "app.kubernetes.io/version" $root.Chart.AppVersion
  "helm.sh/chart" (printf "quorate-%s" $root.Chart.Version | replace "+" "_")) -}}
metadata:
  name: {{ .name | default (print (include "quorate.fullname" $root) (.suffix | default "")) | quote }}
  namespace: {{ .namespace | default (include "quorate.namespace" $root) | quote }}
  labels: {{- include "quorate.merge" (list $root .labels $labels $root.Values.commonLabels) | nindent 4 }}
  {{- if or .annotations $root.Values.commonAnnotations }}
  annotations: {{- include "quorate.merge" (list $root .annotations $root.Values.commonAnnotations) | nindent 4 }}
  {{- end }}
{{- end -}}

{{/* Annotations that keep an object when Helm or Argo CD deletes the release. */}}
{{- define "quorate.keep" -}}
helm.sh/resource-policy: keep
argocd.argoproj.io/sync-options: Prune=false,Delete=false
{{- end -}}

{{/* The same, if the members' claims outlive the release. */}}
{{- define "quorate.keepWithClaims" -}}
{{- $policy := .Values.persistentVolumeClaimRetentionPolicy -}}
{{- if and .Values.persistence.enabled (not (and $policy.enabled (eq $policy.whenDeleted "Delete"))) -}}
{{- include "quorate.keep" . -}}
{{- end -}}
{{- end -}}
