//! Rotates certificates and the CA of a running cluster, without restarts or failed writes.

use std::sync::Arc;
use std::time::Duration;

use quorate_tests::{Cluster, Server, Suite, cases, eventually};

use crate::tls::secure::{client, cluster, is_accepted, issue_all, page, serves};
use crate::tls::site::{CertificateDir, authority};
use crate::tls::writers::Writers;

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        leaf_and_ca_certificates_rotate_under_load,
        invalid_certificate_file_is_not_loaded
    );
}

const NAMES: [&str; 3] = ["m1", "m2", "m3"];

async fn leaf_and_ca_certificates_rotate_under_load(server: Server) {
    let site = Arc::new(CertificateDir::new());
    let (old, new) = (authority("old"), authority("new"));
    issue_all(&site, &old);
    let mut cluster = cluster(&server, &site, 3, &[]).await;
    let addresses: Vec<String> = cluster.members.iter().map(|m| m.client_address()).collect();
    // Three writers keep their connections, and three reconnect for every write.
    let mut writers = Writers::new();
    for address in &addresses {
        let steady = client(address, &site.client(Some("client"), "trust.pem"));
        writers.add(move || steady.clone());
        let (site, address) = (site.clone(), address.clone());
        let tls = site.client(Some("client"), "trust.pem");
        writers.add(move || {
            // If a file is being replaced right now, the next reload reads it.
            let _ = tls.reload();
            client(&address, &tls)
        });
    }
    writers.more(50).await;

    for name in NAMES {
        site.issue(&old, name, 60);
    }
    let tls = site.client(Some("client"), "trust.pem");
    for (index, address) in addresses.iter().enumerate() {
        let end = tls::make::inspect(&site.read(&format!("m{}.pem", index + 1))).unwrap().not_after;
        let used = |by: &str| format!("{{used_by=\"{by}\",used_as=\"certificate\"}} {end}");
        let lines = ["clients", "peers", "outgoing"].map(used);
        eventually("the new leaf serves everywhere", async || {
            let page = page(address, &tls, "/metrics").await.unwrap_or_default();
            lines.iter().all(|line| page.contains(line)).then_some(())
        })
        .await;
    }
    writers.more(50).await;

    let both = format!("{}{}", old.cert_pem(), new.cert_pem());
    site.write("ca.pem", &both);
    site.write("trust.pem", &both);
    site.issue(&new, "newcomer", 30);
    all(&cluster, &addresses, &site, "newcomer", true).await;
    writers.more(50).await;

    for name in NAMES.into_iter().chain(["client"]) {
        site.issue(&new, name, 30);
    }
    site.write("new.pem", new.cert_pem());
    let strict = site.client(Some("client"), "new.pem");
    for address in &addresses {
        eventually("the certificate from the new CA is served", async || {
            is_accepted(address, &strict).await.then_some(())
        })
        .await;
    }
    writers.more(50).await;

    site.issue(&old, "latecomer", 30);
    site.write("ca.pem", new.cert_pem());
    all(&cluster, &addresses, &site, "latecomer", false).await;
    site.write("trust.pem", new.cert_pem());
    writers.more(50).await;
    let count = writers.none_failed().await;
    assert!(count >= 250, "{count}");

    // Restart the members, so that all peer connections need a new handshake.
    for (member, address) in cluster.members.iter_mut().zip(&addresses) {
        member.terminate();
        assert!(member.exits_within(Duration::from_secs(20)).await.success());
        member.start();
        serves(&client(address, &site.client(Some("client"), "trust.pem"))).await;
    }
}

/// Waits until every member accepts this client, or until every member rejects it.
async fn all(
    cluster: &Cluster,
    addresses: &[String],
    site: &CertificateDir,
    name: &str,
    is_in: bool,
) {
    let tls = site.client(Some(name), "trust.pem");
    for (address, member) in addresses.iter().zip(&cluster.members) {
        let what = format!("{} {} {name}", member.name(), if is_in { "takes" } else { "refuses" });
        eventually(&what, async || (is_accepted(address, &tls).await == is_in).then_some(())).await;
    }
}

async fn invalid_certificate_file_is_not_loaded(server: Server) {
    let site = CertificateDir::new();
    issue_all(&site, &authority("only"));
    let cluster = cluster(&server, &site, 1, &[]).await;
    let member = &cluster.members[0];
    site.write("m1.pem", "-----BEGIN CERTIFICATE-----\nMIIB");
    eventually("the problem is in the log", async || {
        member.log().contains("certificates not reloaded").then_some(())
    })
    .await;
    assert!(is_accepted(&member.client_address(), &site.client(Some("client"), "trust.pem")).await);
}
