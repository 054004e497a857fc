# No persistent volumes: a member's data is deleted with its pod. For caches, tests and demonstrations.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
patches:
  # Without claims, the witness may be deleted with the rest.
  - target: {kind: ConfigMap, name: quorate-witness}
    patch: |
      - {op: remove, path: /metadata/annotations}
  - target: {kind: StatefulSet, name: quorate}
    patch: |
      - {op: remove, path: /spec/volumeClaimTemplates}
      - op: add
        path: /spec/template/spec/volumes
        value: [{name: data, emptyDir: {}}]
  - patch: |
      apiVersion: apps/v1
      kind: StatefulSet
      metadata:
        name: quorate
      spec:
        template:
          spec:
            containers:
              - name: quorate
                env:
                  - {name: ETCD_QUORUM_LOSS_POLICY, value: auto}
                  - {name: ETCD_QUORUM_LOSS_AFTER, value: 1m}
