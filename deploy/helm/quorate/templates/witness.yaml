{{- include "quorate.defaults" . -}}
# The members record here that their cluster was bootstrapped. The chart sets no data, so an upgrade or a sync
# keeps what they wrote.
apiVersion: v1
kind: ConfigMap
{{ include "quorate.metadata" (dict "root" . "suffix" "-witness" "annotations" (include "quorate.keepWithClaims" .)) }}
