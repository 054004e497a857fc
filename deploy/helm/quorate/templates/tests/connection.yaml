{{- include "quorate.defaults" . -}}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation" -}}
{{- $hasTls := (include "quorate.tls" (list . "client") | fromYaml).secret -}}
apiVersion: v1
kind: Pod
{{ include "quorate.metadata" (dict "root" . "suffix" "-test" "annotations" $hook "labels" (include "quorate.clientLabels" (list . "test"))) }}
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  {{- include "quorate.podBasics" . | nindent 2 }}
  {{- include "quorate.fields" (list . .Values "nodeSelector" "tolerations") | indent 2 }}
  containers:
    - name: test
      {{- include "quorate.containerBasics" . | nindent 6 }}
      command:
        - /bin/sh
        - -ec
        # Linearizable reads, which need a quorum and change no data.
        - |
          # For 30 s after a pod's start, DNS may deny its name or return its former address.
          attempts_left=6
          until etcdctl endpoint health --endpoints {{ include "quorate.memberUrls" . | squote }}; do
            attempts_left=$((attempts_left - 1))
            [ "$attempts_left" -gt 0 ] || exit 1
            sleep 8
          done
          etcdctl get helm-test
          {{- if include "quorate.hasAuth" . }}
          if ! etcdctl auth status | grep 'Status: true'; then
            echo "authentication is off; enable it with etcdctl auth enable" >&2
            exit 1
          fi
          {{- end }}
      env: {{- include "quorate.clientEnv" . | nindent 8 }}
      resources: {{- include "quorate.resources" (dict "resourcesPreset" "nano") | nindent 8 }}
  {{- if $hasTls }}
      volumeMounts: {{- include "quorate.tlsMount" (list . "client") | indent 8 }}
  volumes: {{- include "quorate.tlsVolume" (list . "client") | indent 4 }}
  {{- end }}
