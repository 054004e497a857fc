{{- /*
The pods of Bitnami's jobs stay when they have finished, with the release's name and instance labels. Those of the
defragmentation job have no component. These jobs only leave such pods; the hook `post-install` stands for a schedule.
*/}}
{{- $jobs := dict "defrag" (list "post-install" dict) }}
{{- if ne (int .Values.generation) 8 }}
{{- $_ := set $jobs "pre-upgrade" (list "pre-upgrade" (dict "app.kubernetes.io/component" "etcd-pre-upgrade-job")) }}
{{- end }}
{{- range $name, $job := $jobs }}
---
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $.Release.Name }}-etcd-{{ $name }}
  annotations: {helm.sh/hook: {{ first $job }}, helm.sh/hook-delete-policy: before-hook-creation}
spec:
  template:
    metadata:
      labels: {{ dict "app.kubernetes.io/name" "etcd" "app.kubernetes.io/instance" $.Release.Name | merge (last $job) | toJson }}
    spec:
      restartPolicy: Never
      containers:
        - {name: job, image: "{{ $.Values.image.repository }}:{{ $.Values.image.tag }}", command: [etcdctl, version]}
{{- end }}
