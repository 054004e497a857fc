//! v2 keys and users move to Quorate and back.

use quorate_tests::v2::{as_root, is_protected, keys, protect, write};
use quorate_tests::{Cluster, Server};

use crate::migrate::tool::{Run, seeded, single, start};

pub async fn v2_keys_and_users_move_to_ours(server: Server) {
    let first = Cluster::start(&server, single().flag("--enable-v2")).await;
    write(
        &first.members[0],
        "PUT keys/gone/a; PUT keys/kind; PUT keys/app/a%20b?value=%26&ttl=900",
    )
    .await;
    let changes =
        "DELETE keys/gone?recursive=true; DELETE keys/kind; PUT keys/kind?dir=true&ttl=900";
    migrate(&first, &Server::ours().unwrap(), changes).await;
}

pub async fn v2_keys_and_users_move_to_etcd(server: Server) {
    let first = Cluster::start(&Server::ours().unwrap(), single()).await;
    write(&first.members[0], "PUT keys/_hidden/a?value=1; PUT keys/app/a%20b?ttl=900").await;
    let second = migrate(&first, &server, "PUT keys/kind?dir=true&ttl=900").await;
    write(&second.members[0], "GET keys/_hidden/a").await;
}

async fn migrate(source: &Cluster, server: &Server, meanwhile: &str) -> Cluster {
    let (mut target, _) = seeded(source, server).await;
    write(&source.members[0], meanwhile).await;
    protect(&source.members[0]).await;
    target.members[0].flags_mut().extra.push("--enable-v2".to_owned());
    start(&mut target).await;
    let said = Run::migrate(source, &target, "--finish").succeeds().await;
    assert!(said.contains("warning: v2 keys and v2 users are not copied"), "{said}");
    let said = Run::migrate(source, &target, "--finish --v2-user root:pw").succeeds().await;
    assert!(said.contains(r#"v2 users ["ann"] cannot be copied"#), "{said}");
    let (from, to) = (&source.members[0], &target.members[0]);
    assert_eq!(keys(to, "/", &["value", "dir"]).await, keys(from, "/", &["value", "dir"]).await);
    for line in ["GET keys/kind", "GET keys/app/a%20b"] {
        assert!(as_root(to, line).await.body.contains(r#""ttl":"#), "{line}");
    }
    assert!(as_root(to, "GET auth/users/ann").await.body.contains("/app/*"));
    assert!(is_protected(to).await);
    target
}
