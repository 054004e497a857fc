{{- include "quorate.defaults" . -}}
{{- $service := .Values.service -}}
{{- $portName := dict
  "client" ($service.clientPortNameOverride | default "client")
  "peer" ($service.peerPortNameOverride | default "peer")
  "metrics" ($service.metricsPortNameOverride | default "metrics") -}}
# A DNS name for each member, ready or not: a member becomes ready only after it has found its peers.
apiVersion: v1
kind: Service
{{ include "quorate.metadata" (dict "root" . "suffix" "-headless" "annotations" $service.headless.annotations) }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "quorate.selector" . | nindent 4 }}
  ports:
    {{- range list "client" "peer" "metrics" }}
    - {name: {{ get $portName . }}, port: {{ get $.Values.containerPorts . }}, targetPort: {{ . }}}
    {{- end }}
{{- if $service.enabled }}
{{- $hasNodePorts := ne $service.type "ClusterIP" }}
---
# For clients: only ready members, which are voters with a quorum.
apiVersion: v1
kind: Service
{{ include "quorate.metadata" (dict "root" . "annotations" $service.annotations) }}
spec:
  type: {{ $service.type }}
  {{- include "quorate.fields" (list . $service "clusterIP" "externalIPs" "sessionAffinity" "sessionAffinityConfig") | indent 2 }}
  {{- if $hasNodePorts }}
  externalTrafficPolicy: {{ $service.externalTrafficPolicy }}
  {{- end }}
  {{- if eq $service.type "LoadBalancer" }}
  {{- include "quorate.fields" (list . $service "loadBalancerIP" "loadBalancerClass" "loadBalancerSourceRanges") | indent 2 }}
  {{- end }}
  selector: {{- include "quorate.selector" . | nindent 4 }}
  ports:
    - name: {{ $portName.client }}
      port: {{ include "quorate.servicePort" . }}
      targetPort: client
      {{- with and $hasNodePorts ($service.nodePorts.client | default $service.nodePorts.clientPort) }}
      nodePort: {{ . }}
      {{- end }}
    {{- /* Whoever reaches the peer port can join the cluster and read every key. */}}
    {{- if not (or $hasNodePorts $service.externalIPs) }}
    - name: {{ $portName.peer }}
      port: {{ $service.peerPort | default $service.ports.peer }}
      targetPort: peer
    {{- end }}
    {{- if .Values.metrics.useSeparateEndpoint }}
    - name: {{ $portName.metrics }}
      port: {{ $service.ports.metrics }}
      targetPort: metrics
      {{- with and $hasNodePorts $service.nodePorts.metrics }}
      nodePort: {{ . }}
      {{- end }}
    {{- end }}
    {{- with $service.extraPorts }}
    {{- include "quorate.render" (list $ .) | nindent 4 }}
    {{- end }}
{{- end }}
