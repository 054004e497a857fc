# The counterpart of deploy/kubernetes/overlays/tls.
auth:
  rbac: {create: false}
  client:
    secureTransport: true
    enableAuthentication: true
    certManager: {issuerRef: {name: clients}}
  peer:
    secureTransport: true
    certManager: {issuerRef: {name: peers}}
