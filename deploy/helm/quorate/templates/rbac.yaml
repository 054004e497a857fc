{{- include "quorate.defaults" . -}}
{{- $name := include "quorate.fullname" . -}}
{{- $account := include "quorate.serviceAccountName" . -}}
{{- with .Values.serviceAccount }}
{{- /* With the default service account, every pod of the namespace could change the witness. */}}
{{- if or .create (not .name) }}
apiVersion: v1
kind: ServiceAccount
{{ include "quorate.metadata" (dict "root" $ "name" $account "labels" .labels "annotations" .annotations) }}
# Only the members' pods ask for the token.
automountServiceAccountToken: false
---
{{- end }}
{{- end }}
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "quorate.metadata" (dict "root" .) }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [{{ quote $name }}]
    verbs: [get]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [{{ $name }}-witness]
    verbs: [get, update]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
{{ include "quorate.metadata" (dict "root" .) }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: {{ quote $name }}
subjects:
  - kind: ServiceAccount
    name: {{ quote $account }}
    namespace: {{ include "quorate.namespace" . | quote }}
