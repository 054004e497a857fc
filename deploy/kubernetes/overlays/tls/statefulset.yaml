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
            - {name: SCHEME, value: https}
            - {name: ETCD_CERT_FILE, value: /etc/quorate/server/tls.crt}
            - {name: ETCD_KEY_FILE, value: /etc/quorate/server/tls.key}
            - {name: ETCD_TRUSTED_CA_FILE, value: /etc/quorate/server/ca.crt}
            - {name: ETCD_CLIENT_CERT_AUTH, value: "true"}
            - {name: ETCD_PEER_CERT_FILE, value: /etc/quorate/peer/tls.crt}
            - {name: ETCD_PEER_KEY_FILE, value: /etc/quorate/peer/tls.key}
            - {name: ETCD_PEER_TRUSTED_CA_FILE, value: /etc/quorate/peer/ca.crt}
            - {name: ETCD_PEER_CLIENT_CERT_AUTH, value: "true"}
            # A new pod connects before DNS has its address. A separate peer CA restricts access instead.
            - {name: ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION, value: "true"}
            # For `kubectl exec ... etcdctl`.
            - {name: ETCDCTL_CACERT, value: /etc/quorate/server/ca.crt}
            - {name: ETCDCTL_CERT, value: /etc/quorate/server/tls.crt}
            - {name: ETCDCTL_KEY, value: /etc/quorate/server/tls.key}
          # Whole directories, without subPath: renewed certificates arrive without a restart.
          volumeMounts:
            - {name: server-tls, mountPath: /etc/quorate/server, readOnly: true}
            - {name: peer-tls, mountPath: /etc/quorate/peer, readOnly: true}
      volumes:
        - name: server-tls
          secret: {secretName: quorate-server-tls, defaultMode: 288} # 0440
        - name: peer-tls
          secret: {secretName: quorate-peer-tls, defaultMode: 288}
