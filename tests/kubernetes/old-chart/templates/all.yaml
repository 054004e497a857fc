{{- $name := print .Release.Name "-etcd" }}
{{- $is8 := eq (int .Values.generation) 8 }}
{{- $count := int .Values.replicaCount }}
{{- $auth := .Values.auth }}
{{- $scheme := $auth.client.secureTransport | ternary "https" "http" }}
{{- $sides := $auth.client.secureTransport | ternary (dict "client" "ETCD" "peer" "ETCD_PEER") dict }}
{{- $domain := printf "%s-headless.%s.svc.cluster.local" $name .Release.Namespace }}
{{- $labels := dict "app.kubernetes.io/name" "etcd" "app.kubernetes.io/instance" .Release.Name }}
{{- if not $is8 }}
{{- $_ := set $labels "app.kubernetes.io/component" "etcd" }}
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ $name }}, labels: {{ toJson $labels }}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: {{ $name }}, labels: {{ toJson $labels }}}
spec:
  podSelector: {matchLabels: {{ toJson $labels }}}
  policyTypes: [Ingress, Egress]
  ingress: [ports: [port: 2379, port: 2380]]
  egress: [{}]
{{- end }}
{{- if .Values.pdb.create }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: {{ $name }}, labels: {{ toJson $labels }}}
spec:
  minAvailable: {{ .Values.pdb.minAvailable }}
  selector: {matchLabels: {{ toJson $labels }}}
{{- end }}
{{- range list "" "-headless" }}
---
apiVersion: v1
kind: Service
metadata: {name: {{ $name }}{{ . }}, labels: {{ toJson $labels }}}
spec:
  {{- if . }}
  clusterIP: None
  publishNotReadyAddresses: true
  {{- end }}
  selector: {{ toJson $labels }}
  ports: [{name: client, port: 2379, targetPort: client}, {name: peer, port: 2380, targetPort: peer}]
{{- end }}
{{- if $auth.token.enabled }}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ $name }}-jwt-token, labels: {{ toJson $labels }}}
data: {jwt-token.pem: {{ b64enc .Values.tokenKey }}}
{{- end }}
{{- if $auth.rbac.create }}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ $name }}, labels: {{ toJson $labels }}}
data: {etcd-root-password: {{ b64enc $auth.rbac.rootPassword }}}
{{- end }}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: {{ $name }}, labels: {{ toJson $labels }}}
spec:
  replicas: {{ $count }}
  serviceName: {{ $name }}-headless
  podManagementPolicy: Parallel
  updateStrategy: {type: RollingUpdate}
  selector: {matchLabels: {{ toJson $labels }}}
  template:
    metadata: {labels: {{ merge dict $labels .Values.podLabels | toJson }}}
    spec:
      serviceAccountName: {{ $is8 | ternary "default" $name }}
      automountServiceAccountToken: {{ $is8 }}
      {{- if .Values.podSecurityContext.enabled }}
      securityContext: {{ omit .Values.podSecurityContext "enabled" | toJson }}
      {{- end }}
      {{- $apart := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" (dict "matchLabels" $labels) | toJson }}
      affinity:
        podAntiAffinity:
          {{- if eq .Values.podAntiAffinityPreset "hard" }}
          requiredDuringSchedulingIgnoredDuringExecution: [{{ $apart }}]
          {{- else }}
          preferredDuringSchedulingIgnoredDuringExecution: [{weight: 1, podAffinityTerm: {{ $apart }}}]
          {{- end }}
      {{- if .Values.volumePermissions.enabled }}
      initContainers:
        - name: volume-permissions
          image: {{ .Values.image.repository }}:{{ .Values.image.tag }}
          command: [busybox, chown, -R, "1001:1001", /bitnami/etcd]
          securityContext: {runAsUser: 0}
          volumeMounts: [{name: data, mountPath: /bitnami/etcd}]
      {{- end }}
      volumes:
        {{- if $auth.token.enabled }}
        - {name: etcd-jwt-token, secret: {secretName: {{ $name }}-jwt-token, defaultMode: 256}}
        {{- end }}
        {{- if and $auth.rbac.create (not $is8) }}
        - {name: etcd-secrets, projected: {sources: [secret: {name: {{ $name }}}]}}
        {{- end }}
        {{- range $side, $_ := $sides }}
        - {name: etcd-{{ $side }}-certs, secret: {secretName: {{ (get $auth $side).existingSecret }}, defaultMode: 256}}
        {{- end }}
      containers:
        - name: etcd
          image: {{ .Values.image.repository }}:{{ .Values.image.tag }}
          {{- $context := omit .Values.containerSecurityContext "enabled" }}
          {{- if .Values.containerSecurityContext.enabled }}
          securityContext: {{ $is8 | ternary (pick $context "runAsUser" "runAsNonRoot") $context | toJson }}
          {{- end }}
          {{- if and (not $is8) (eq .Values.resourcesPreset "micro") }}
          resources:
            requests: {cpu: 250m, memory: 256Mi, ephemeral-storage: 50Mi}
            limits: {cpu: 375m, memory: 384Mi, ephemeral-storage: 2Gi}
          {{- end }}
          ports: [{name: client, containerPort: 2379}, {name: peer, containerPort: 2380}]
          {{- range list "livenessProbe" "readinessProbe" }}
          {{ . }}:
            exec: {command: [/member.sh, health]}
            {{- omit (get $.Values .) "enabled" | toYaml | nindent 12 }}
          {{- end }}
          {{- if and $is8 (gt $count 1) .Values.removeMemberOnContainerTermination }}
          lifecycle: {preStop: {exec: {command: [/member.sh, leave]}}}
          {{- end }}
          volumeMounts:
            - {name: data, mountPath: /bitnami/etcd}
            {{- if $auth.token.enabled }}
            - {name: etcd-jwt-token, mountPath: /opt/bitnami/etcd/certs/token/}
            {{- end }}
            {{- if and $auth.rbac.create (not $is8) }}
            - {name: etcd-secrets, mountPath: /opt/bitnami/etcd/secrets}
            {{- end }}
            {{- range $side, $_ := $sides }}
            - {name: etcd-{{ $side }}-certs, mountPath: /opt/bitnami/etcd/certs/{{ $side }}/}
            {{- end }}
          env:
            - {name: MY_POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: ETCD_NAME, value: $(MY_POD_NAME)}
            - {name: ETCD_DATA_DIR, value: /bitnami/etcd/data}
            {{- if $auth.token.enabled }}
            - {name: ETCD_AUTH_TOKEN, value: "jwt,priv-key=/opt/bitnami/etcd/certs/token/jwt-token.pem,sign-method=RS256,ttl=10m"}
            {{- end }}
            - {name: ETCD_LISTEN_CLIENT_URLS, value: "{{ $scheme }}://0.0.0.0:2379"}
            - {name: ETCD_LISTEN_PEER_URLS, value: "{{ $scheme }}://0.0.0.0:2380"}
            - {name: ETCD_ADVERTISE_CLIENT_URLS, value: "{{ $scheme }}://$(MY_POD_NAME).{{ $domain }}:2379"}
            - {name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "{{ $scheme }}://$(MY_POD_NAME).{{ $domain }}:2380"}
            {{- if gt $count 1 }}
            - {name: ETCD_INITIAL_CLUSTER_TOKEN, value: {{ .Values.initialClusterToken }}}
            {{- if $is8 }}
            - {name: ETCD_INITIAL_CLUSTER_STATE, value: {{ .Values.initialClusterState | default (.Release.IsInstall | ternary "new" "existing") }}}
            {{- end }}
            - name: ETCD_INITIAL_CLUSTER
              value: "{{ range until $count }}{{ if . }},{{ end }}{{ $name }}-{{ . }}={{ $scheme }}://{{ $name }}-{{ . }}.{{ $domain }}:2380{{ end }}"
            {{- end }}
            {{- if and $auth.rbac.create $is8 }}
            - {name: ETCD_ROOT_PASSWORD, valueFrom: {secretKeyRef: {name: {{ $name }}, key: etcd-root-password}}}
            {{- else if $auth.rbac.create }}
            - {name: ETCD_ROOT_PASSWORD_FILE, value: /opt/bitnami/etcd/secrets/etcd-root-password}
            {{- end }}
            {{- range $side, $prefix := $sides }}
            - {name: {{ $prefix }}_CERT_FILE, value: /opt/bitnami/etcd/certs/{{ $side }}/cert.pem}
            - {name: {{ $prefix }}_KEY_FILE, value: /opt/bitnami/etcd/certs/{{ $side }}/key.pem}
            - {name: {{ $prefix }}_TRUSTED_CA_FILE, value: /opt/bitnami/etcd/certs/{{ $side }}/ca.crt}
            - {name: {{ $prefix }}_CLIENT_CERT_AUTH, value: "true"}
            {{- end }}
            {{- range .Values.extraEnvVars }}
            - {{ toJson . }}
            {{- end }}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: {{ .Values.persistence.size }}}}}
