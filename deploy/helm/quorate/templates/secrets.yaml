{{- include "quorate.defaults" . -}}
{{- $rbac := .Values.auth.rbac }}
{{- if and (include "quorate.hasAuth" .) (not $rbac.existingSecret) }}
{{- $stored := get (include "quorate.storedSecret" (list . "") | fromYaml) "etcd-root-password" }}
---
# The claims hold the password's hash, so the password is kept as long as they are.
apiVersion: v1
kind: Secret
{{ include "quorate.metadata" (dict "root" . "annotations" (include "quorate.keepWithClaims" .)) }}
data:
  etcd-root-password: {{ include "quorate.rootPassword" . | default (b64dec $stored) | default (randAlphaNum 32) | b64enc | quote }}
{{- end }}
{{- if and (include "quorate.joinSecret" .) (not .Values.auth.peer.joinSecret) }}
---
apiVersion: v1
kind: Secret
{{ include "quorate.metadata" (dict "root" . "suffix" "-join") }}
data:
  join-password: {{ get (include "quorate.storedSecret" (list . "-join") | fromYaml) "join-password" | default (randAlphaNum 32 | b64enc) | quote }}
{{- end }}
{{- $key := .Values.auth.token.privateKey }}
{{- $stored := get (include "quorate.storedSecret" (list . "-jwt-token") | fromYaml) $key.filename }}
{{- /* A stored key stays without authentication too: etcd's pods mount it during a takeover. */}}
{{- if and (or $stored (include "quorate.hasJwt" .)) (not $key.existingSecret) }}
---
apiVersion: v1
kind: Secret
{{ include "quorate.metadata" (dict "root" . "suffix" "-jwt-token") }}
data:
  {{ $key.filename }}: {{ if $stored }}{{ $stored }}{{ else }}{{ genPrivateKey "rsa" | b64enc }}{{ end }}
{{- else if not (or $key.existingSecret (include "quorate.seesCluster" .)) }}
---
# The pods of Bitnami's chart mount a Secret of this name. A Secret's type cannot change, so a sync over them
# fails here, and neither prunes nor empties their key. The early wave stops Argo CD before it changes the StatefulSet.
apiVersion: v1
kind: Secret
{{ include "quorate.metadata" (dict "root" . "suffix" "-jwt-token" "annotations" (dict "argocd.argoproj.io/sync-wave" "-1")) }}
type: quorate/placeholder-see-docs-guide-migrate-bitnami.md
{{- end }}
