//! Separate providers for the peer port and the client port.

use std::path::Path;

use model::Version;
use serde_json::json;
use tls::make::Pair;

use super::{GRACE, client, is_all_tls, relate_client};
use crate::actions::done;
use crate::auth::etcd_client::is_accepted;
use crate::common::{APP, Etcd, Etcdctl, Generation, Provider, SteadyWrites, unpacked};

/// True once the application is healthy, and clients get only the CA of `provider`.
pub fn is_separate(etcd: &Etcd, provider: &Provider) -> bool {
    let is_published = |unit: &String| {
        etcd.model.databag("etcd:db", unit)["client_ca"].trim() == provider.authority_pem().trim()
    };
    is_all_tls(etcd) && etcd.units().iter().all(is_published)
}

/// True once the application is healthy, and has no state for the client port.
pub fn is_shared(etcd: &Etcd) -> bool {
    let has_state = |of: &str| etcd.peer_bag(of).contains_key("tls-client-port");
    !has_state(APP)
        && !etcd.units().iter().any(|unit| has_state(unit))
        && etcd.what_is_wrong().is_none()
}

/// While a client writes, each port comes to accept only its own CA. Backups and the operator follow.
pub fn client_ca_is_separate_from_the_peer_ca() {
    let backups = tempfile::tempdir().unwrap();
    let config = [
        GRACE,
        ("auth", "true"),
        ("extra-args", "--bcrypt-cost=4"),
        ("backup-directory", backups.path().to_str().unwrap()),
        ("backup-full-every", "0"),
    ];
    let etcd = Etcd::deployed_on(Version::V3_6, 79, 2, &config);
    etcd.allow_update_status();
    relate_client(&etcd);
    let peers = Provider::related(&etcd, Generation::One);
    etcd.settle("TLS is on", |etcd| {
        peers.answer(etcd);
        is_all_tls(etcd)
    });
    let writes = SteadyWrites::start(&etcd);
    let clients = Provider::for_clients(&etcd, Generation::One);
    etcd.settle("the ports are separate", |etcd| {
        clients.answer(etcd);
        is_separate(etcd, &clients)
    });
    let both = [("tls-ca".to_owned(), peers.authority_pem() + &clients.authority_pem())].into();
    for (provider, expected) in [(&clients, [true, false]), (&peers, [false, true])] {
        let (cert_pem, key_pem) = provider.issue("etcd.member");
        let pair = Pair { cert_pem, key_pem };
        assert_eq!([2379, 2380].map(|port| is_accepted(&etcd, &both, &pair, port)), expected);
    }
    done(&etcd, "etcd/1", "create-backup", json!({}));
    let archive = done(&etcd, "etcd/1", "package-client-credentials", json!({})).results;
    Etcdctl::new(&archive["endpoints"], Some(unpacked(Path::new(&archive["path"]))))
        .put("key", "value");

    clients.unrelate(&etcd);
    etcd.settle("the ports share their CA", is_shared);
    writes.end();
    assert_eq!(client(&etcd).get("key"), "value");
    etcd.hooks_never_failed();
}
