{{- include "quorate.defaults" . -}}
{{- $monitor := .Values.metrics.podMonitor }}
{{- if $monitor.enabled }}
{{- /* The operator names the job after the PodMonitor, and etcd's alerts select only jobs whose name contains "etcd". */}}
{{- $job := printf "%s/%s" ($monitor.namespace | default (include "quorate.namespace" .)) (include "quorate.fullname" .) }}
{{- $relabelings := $monitor.relabelings }}
{{- if not (contains "etcd" $job) }}
{{- $own := include "quorate.render" (list . ($relabelings | default list)) | fromYamlArray }}
{{- $relabelings = prepend $own (dict "action" "replace" "targetLabel" "job" "replacement" (printf "%s-etcd" $job)) }}
{{- end }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
{{ include "quorate.metadata" (dict "root" . "namespace" $monitor.namespace "labels" $monitor.additionalLabels) }}
spec:
  namespaceSelector:
    matchNames: [{{ include "quorate.namespace" . | quote }}]
  selector: {{- include "quorate.memberSelector" . | nindent 4 }}
  podMetricsEndpoints:
    - port: {{ eq $monitor.scheme "https" | ternary "client" "metrics" }}
      path: /metrics
      {{- include "quorate.fields" (list . $monitor "scheme" "interval" "scrapeTimeout" "tlsConfig") | indent 6 }}
      {{- include "quorate.fields" (list . (dict "relabelings" $relabelings) "relabelings") | indent 6 }}
{{- end }}
{{- $rule := .Values.metrics.prometheusRule }}
{{- if $rule.enabled }}
{{- $name := include "quorate.fullname" . }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
{{ include "quorate.metadata" (dict "root" . "namespace" $rule.namespace "labels" $rule.additionalLabels) }}
spec:
  groups:
    - name: {{ quote $name }}
      rules:
        {{- if $rule.defaultRules }}
        {{- /* Without a matcher on each metric, every release would alert for all the others. */}}
        {{- $matcher := printf "${0}{namespace=%q,pod=~\"%s-[0-9]+\"}" (include "quorate.namespace" .) $name }}
        {{- range (first (.Files.Get "files/alerts.yml" | fromYaml).groups).rules }}
        {{- $expression := regexReplaceAll "\\b(up|(etcd|quorate)_\\w+)\\b" .expr $matcher | replace "}{" "," }}
        {{- set . "expr" $expression | list | toYaml | nindent 8 }}
        {{- end }}
        {{- end }}
        {{- with $rule.rules }}
        {{- include "quorate.render" (list $ .) | nindent 8 }}
        {{- end }}
{{- end }}
