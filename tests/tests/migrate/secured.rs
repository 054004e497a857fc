//! Source and target have different credentials and TLS settings.

use quorate_tests::{Certificates, Cluster, Port, Server};

use crate::migrate::contents::users_and_roles;
use crate::migrate::tool::{Run, ctl, single, start, urls};

pub async fn a_target_with_tls_gets_users_and_passwords(server: Server) {
    let source = Cluster::start(&Server::ours().unwrap(), single()).await;
    ctl(&source, "put a 1; role add r; role grant-permission r read a; user add --no-password bob")
        .await;
    ctl(&source, "user add ann:secret; user grant-role ann r; user add root:one; auth enable")
        .await;

    let (certificates, port) = (Certificates::new(), Port::claim());
    let mut target = Cluster::prepare(&server, single());
    let listen = format!("--listen-client-urls={},{}", urls(&target), port.tls_url());
    target.members[0].flags_mut().extra.extend([vec![listen], certificates.flags()].concat());
    start(&mut target).await;
    ctl(&target, "user add stranger:x; user add root:two; auth enable").await;

    certificates.issue_client("tool");
    let (ca, (cert, key)) = (certificates.authority(), certificates.client("tool"));
    let (ca, cert, key) = (ca.display(), cert.display(), key.display());
    let (from, to) = (urls(&source), port.tls_url());
    let line = format!(
        "migrate --finish --dial-timeout 30s --from {from} --from-user root:one \
         --to {to} --to-cacert {ca} --to-cert {cert} --to-key {key} --to-user"
    );
    let finish = |rest| Run::ctl(&target, &format!("{line} {rest}"));
    finish("root:wrong").fails("(--to): etcdserver: authentication failed").await;
    let root = if server.at_least(3, 5) {
        finish("root:two").succeeds().await;
        "--user root:one"
    } else {
        finish("root:two").fails("the changed passwords of ann, root").await;
        ctl(&target, "--user root:two user add ann:secret").await;
        finish("root:two --keep-passwords").succeeds().await;
        "--user root:two"
    };
    assert_eq!(
        users_and_roles(&source, "--user root:one").await,
        users_and_roles(&target, root).await
    );
    assert_eq!(ctl(&target, "--user ann:secret get a").await, "a\n1\n");
    Run::ctl(&target, "get a").fails("user name is empty").await;
}
