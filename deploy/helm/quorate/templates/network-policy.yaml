{{- include "quorate.defaults" . -}}
{{- $policy := .Values.networkPolicy }}
{{- if $policy.enabled }}
{{- /* Includes the takeover's bridge pod, which must admit the same clients. */}}
{{- $members := dict "podSelector" (dict "matchLabels" (include "quorate.selector" . | fromYaml)) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "quorate.metadata" (dict "root" .) }}
spec:
  {{- toYaml $members | nindent 2 }}
  policyTypes: [Ingress{{ if not $policy.allowExternalEgress }}, Egress{{ end }}]
  ingress:
    - from:
        - podSelector: {{- include "quorate.memberSelector" . | nindent 12 }}
      ports:
        - port: {{ .Values.containerPorts.peer }}
    - ports:
        - port: {{ .Values.containerPorts.client }}
      {{- if not $policy.allowExternal }}
      from:
        {{- list $members | toYaml | nindent 8 }}
        - podSelector:
            matchLabels:
              {{ include "quorate.fullname" . }}-client: "true"
        {{- with $policy.ingressNSMatchLabels }}
        - namespaceSelector:
            matchLabels: {{- include "quorate.merge" (list $ .) | nindent 14 }}
          {{- with $policy.ingressNSPodMatchLabels }}
          podSelector:
            matchLabels: {{- include "quorate.merge" (list $ .) | nindent 14 }}
          {{- end }}
        {{- end }}
      {{- end }}
    # Probes and metrics; no keys are served there.
    - ports:
        - port: {{ .Values.containerPorts.metrics }}
    {{- with $policy.extraIngress }}
    {{- include "quorate.render" (list $ .) | nindent 4 }}
    {{- end }}
  {{- if not $policy.allowExternalEgress }}
  egress:
    - to: {{- list $members | toYaml | nindent 8 }}
    # DNS and the API server, whose addresses differ by cluster.
    - ports:
        - {port: 53, protocol: UDP}
        - {port: 53, protocol: TCP}
        - {port: 443, protocol: TCP}
        - {port: 6443, protocol: TCP}
    {{- with $policy.extraEgress }}
    {{- include "quorate.render" (list $ .) | nindent 4 }}
    {{- end }}
  {{- end }}
{{- end }}
