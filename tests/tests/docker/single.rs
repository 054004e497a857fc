//! One member on a root-owned directory that Docker creates.

use crate::docker::host::Host;

const RUN: &str = "docker run -d -p $HostIP:$CLIENT:2379 -p $HostIP:$PEER:2380 \
    --volume=$(pwd)/data:/etcd-data --volume=$(pwd)/backup-data:/backup-data --name $ID-etcd $IMAGE \
    /usr/local/bin/etcd --data-dir=/etcd-data --name node1 \
    --initial-advertise-peer-urls http://$HostIP:$PEER --listen-peer-urls http://0.0.0.0:2380 \
    --advertise-client-urls http://$HostIP:$CLIENT --listen-client-urls http://0.0.0.0:2379 \
    --initial-cluster node1=http://$HostIP:$PEER";

/// With the brackets that people copy from the default in etcdctl's help.
const CTL: &str =
    "docker exec -e ETCDCTL_API=3 $ID-etcd etcdctl --endpoints=[http://$HostIP:$CLIENT]";

/// `script` gives it the terminal that `-it` wants.
const RESTORE: &str = r#"script -qec 'docker run -it --name $ID-restore --network $ID \
    --volume=$(pwd)/data:/etcd-data --volume=$(pwd)/backup-data:/backup-data \
    -e ETCDCTL_API=3 --entrypoint /bin/sh $IMAGE -c "etcdctl --endpoints=[http://$HostIP:$CLIENT] \
    snapshot restore /backup-data/snapshot.db --name node1 \
    --initial-advertise-peer-urls http://$HostIP:$PEER --initial-cluster node1=http://$HostIP:$PEER \
    && mv /node1.etcd/* /etcd-data"' /dev/null"#;

pub async fn one_member_is_saved_destroyed_and_restored() {
    let mut host = Host::new().await;
    host.port("CLIENT");
    host.port("PEER");
    let ctl = async |words: &str| host.sh(&format!("{CTL} {words}")).await;
    host.sh(RUN).await;
    host.until("docker exec -e ETCDCTL_API=3 $ID-etcd etcdctl endpoint health").await;
    for n in 1..=3 {
        assert_eq!(ctl(&format!("put foo{n} bar{n}")).await, "OK");
    }
    assert_eq!(ctl("get --prefix --limit=2 foo --print-value-only").await, "bar1\nbar2");
    // The watch exits when the container is removed.
    host.sh(&format!("exec >events 2>&1; {CTL} watch --prefix /registry &")).await;
    let seen = format!("{CTL} put /registry/a b >/dev/null; grep -qx b events; head -3 events");
    assert_eq!(host.until(&seen).await, "PUT\n/registry/a\nb");
    ctl("snapshot save /backup-data/snapshot.db").await;
    ctl("put foo4 late").await;

    host.sh("docker rm -f $ID-etcd; rm -Rf data").await;
    host.sh(RESTORE).await;
    host.sh(RUN).await;
    host.until("docker inspect -f '{{.State.Health.Status}}' $ID-etcd | grep -x healthy").await;
    assert_eq!(ctl("get --prefix foo --print-value-only").await, "bar1\nbar2\nbar3");
    assert_eq!(host.sh("docker stop -t 60 $ID-etcd >/dev/null; docker wait $ID-etcd").await, "0");
}
