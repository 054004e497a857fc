# A discovery service, for members that do not run in a StatefulSet; see docs/reference/discovery.md.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - deployment.yaml
  - service.yaml
labels:
  - pairs:
      app.kubernetes.io/name: quorate-discovery
