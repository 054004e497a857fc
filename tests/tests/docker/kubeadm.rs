//! The container of kubeadm's static pod: its command line, probes and root-only volumes.

use std::fs;

use quorate_tests::Certificates;

use crate::docker::host::Host;

/// A container that acts as the node: the pod shares its network, and probes are sent from it.
const NODE: &str = "docker run -d --name $ID-node --no-healthcheck $IMAGE sleep 300 >/dev/null
    docker inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' $ID-node";

const RUN: &str = "command docker run -d --name $ID-etcd --network container:$ID-node \
    -v $(pwd)/etcd:/var/lib/etcd -v $(pwd)/pki:$PKI --entrypoint etcd $IMAGE \
    --advertise-client-urls=https://$NODE:2379 --cert-file=$PKI/server.crt --client-cert-auth=true \
    --data-dir=/var/lib/etcd --initial-advertise-peer-urls=https://$NODE:2380 \
    --initial-cluster=control-plane=https://$NODE:2380 --key-file=$PKI/server.key \
    --listen-client-urls=https://127.0.0.1:2379,https://$NODE:2379 \
    --listen-metrics-urls=http://127.0.0.1:2381 --listen-peer-urls=https://$NODE:2380 \
    --name=control-plane --peer-cert-file=$PKI/peer.crt --peer-client-cert-auth=true \
    --peer-key-file=$PKI/peer.key --peer-trusted-ca-file=$PKI/ca.crt --snapshot-count=10000 \
    --trusted-ca-file=$PKI/ca.crt";

const CTL: &str = "docker exec $ID-etcd etcdctl --endpoints https://127.0.0.1:2379 --cacert $PKI/ca.crt \
    --cert $PKI/healthcheck-client.crt --key $PKI/healthcheck-client.key";

/// Further flags, and the probes, of older and of newer releases of kubeadm.
const OLDER: (&str, [&str; 2]) = (
    "--experimental-initial-corrupt-check=true --experimental-watch-progress-notify-interval=5s",
    ["/health?serializable=false", "/health?exclude=NOSPACE&serializable=true"],
);
const NEWER: (&str, [&str; 2]) = (
    "--feature-gates=InitialCorruptCheck=true --watch-progress-notify-interval=5s",
    ["/readyz", "/livez"],
);

pub async fn kubeadms_static_pod_runs_unchanged() {
    let mut host = Host::new().await;
    let node = host.sh(NODE).await;
    host.set("NODE", &node);
    host.set("PKI", "/etc/kubernetes/pki/etcd");
    host.sh("mkdir -m 700 etcd; mkdir pki").await;
    write_certificates(&host);
    host.sh("chmod 600 pki/*.key").await;

    start(&host, OLDER).await;
    host.sh(&format!("{CTL} put /registry/a b; docker rm -f $ID-etcd")).await;
    // Hardening guides make a non-root user own the data, while root still owns the keys.
    host.sh("chown -R 1234:1234 etcd").await;
    start(&host, NEWER).await;
    assert_eq!(host.sh(&format!("{CTL} get /registry/a --print-value-only")).await, "b");
    assert_eq!(host.sh("stat -c '%u %a' etcd pki/server.key").await, "1234 700\n0 600");
}

async fn start(host: &Host, (flags, probes): (&str, [&str; 2])) {
    host.sh(&format!("{RUN} {flags}")).await;
    for path in probes {
        host.until(&format!("docker exec $ID-node wget -qO- 'http://127.0.0.1:2381{path}'")).await;
    }
}

fn write_certificates(host: &Host) {
    let certificates = Certificates::new();
    fs::copy(certificates.authority(), host.path("pki/ca.crt")).expect("a copy");
    for name in ["server", "peer", "healthcheck-client"] {
        certificates.issue_client(name);
        let (cert, key) = certificates.client(name);
        fs::copy(cert, host.path(format!("pki/{name}.crt"))).expect("a copy");
        fs::copy(key, host.path(format!("pki/{name}.key"))).expect("a copy");
    }
}
