# No disks: a member's data goes with its pod. For caches, tests and demonstrations.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - ../../base
patches:
  - target: {kind: StatefulSet, name: quorate}
    patch: |
      - {op: remove, path: /spec/volumeClaimTemplates}
      - op: add
        path: /spec/template/spec/volumes
        value: [{name: data, emptyDir: {}}]
      - {op: test, path: /spec/template/spec/containers/0/env/8/name, value: ETCD_QUORUM_LOSS_POLICY}
      - {op: replace, path: /spec/template/spec/containers/0/env/8/value, value: auto}
      - op: add
        path: /spec/template/spec/containers/0/env/-
        value: {name: ETCD_QUORUM_LOSS_AFTER, value: 1m}
      - {op: test, path: /spec/template/spec/containers/0/env/7/name, value: ETCD_WITNESS}
      - {op: remove, path: /spec/template/spec/containers/0/env/7}
  # No witness: once all pods are gone, it would forbid the new, empty cluster that is wanted here.
  - patch: |
      $patch: delete
      apiVersion: v1
      kind: ConfigMap
      metadata:
        name: quorate-witness
  - target: {kind: Role, name: quorate}
    patch: |
      - {op: test, path: /rules/2/resources/0, value: configmaps}
      - {op: remove, path: /rules/2}
