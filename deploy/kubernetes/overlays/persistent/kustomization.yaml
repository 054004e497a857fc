# For production: a node for each member, spread over zones, with disk space for archived data.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
patches:
  - path: statefulset.yaml
  - target: {kind: StatefulSet, name: quorate}
    patch: |
      - {op: replace, path: /spec/volumeClaimTemplates/0/spec/resources/requests/storage, value: 20Gi}
