//! Interface `etcd_client`.

use std::fs;

use model::{Bag, Version};
use tls::make::Pair;
use tls::{Client, ClientFiles, Policy};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::requirer::{authority, charm, client, pair, response};
use super::{assert_refused, becomes_enabled, deployed, restarts, shows, users};
use crate::common::{APP, Etcd, with_files};

const DENIED: &str = "permission denied";

/// Name, interface version, prefixes, and whether the application is in another model.
const REQUIRERS: [(&str, &str, &str, bool); 4] = [
    ("zero", "0", "/zero/", false),
    ("one", "1", "/one/,/more/", false),
    ("far-zero", "0", "/far-zero/", true),
    ("far-one", "1", "/far-one/", true),
];

/// Requirers of both versions and both models come, change their certificates, and go. No member restarts.
pub fn lifecycle(juju: Version) {
    let etcd = deployed(94, 2, juju, &[("tls", "true"), ("auth", "true")]);
    becomes_enabled(&etcd);
    let (charm, authority) = (charm(), authority());
    let related = REQUIRERS.map(|(app, version, prefix, is_remote)| {
        let pair = pair(&authority, app);
        let chain = format!("{}{}", pair.cert_pem, authority.cert_pem());
        let config = [("version", version), ("prefix", prefix), ("cert", &chain)];
        if is_remote {
            etcd.model.deploy_remote(charm.path(), app, 1, &config).unwrap()
        } else {
            etcd.model.deploy(charm.path(), app, 1, &config, &[]).unwrap()
        };
        let relation = etcd.model.relate(&format!("{app}:etcd"), "etcd:etcd-client").unwrap();
        etcd.model.drain().unwrap();
        (relation, pair)
    });
    etcd.becomes_healthy();
    let responses = REQUIRERS.map(|(app, ..)| response(&etcd, app));
    for (((app, ..), response), (_, pair)) in REQUIRERS.iter().zip(&responses).zip(&related) {
        assert_eq!(response["username"], *app);
        assert_eq!(response["uris"].replace("https://", ""), response["endpoints"]);
        assert!(
            response["endpoints"].split(',').count() == 2 && response["version"].starts_with("3.")
        );
        client(response, pair).put(&format!("/{app}/key"), app);
    }
    let (response, first) = (&responses[1], &related[1].1);
    let one = client(response, first);
    one.put("/more/key", "value");
    for words in [
        &["get", "/zero/key"][..],
        &["put", "/one0", "x"],
        &["get", "/", "--prefix"],
        &["user", "list"],
    ] {
        assert_refused(&one, words, DENIED);
    }
    assert!(is_accepted(&etcd, response, first, 2379));
    assert!(
        !is_accepted(&etcd, response, &pair(&authority, "root"), 2379),
        "the issuer is trusted"
    );
    assert!(!is_accepted(&etcd, response, first, 2380), "the peer port trusts a requirer");
    let files = etcd.model.root("etcd/0").unwrap().join("etc/quorate/etcd-0/tls");
    let read = |name| fs::read_to_string(files.join(name)).unwrap();
    let member = Pair { cert_pem: read("member.pem"), key_pem: read("member.pem") };
    assert!(is_accepted(&etcd, response, &member, 2380));
    assert_eq!(read("trust.pem"), response["tls-ca"], "only the CAs are trusted on the peer port");

    let set = |pem: &str| etcd.model.set_config("one", &[("cert", pem)]).unwrap();
    set(&pair(&authority, "zero").cert_pem);
    shows(&etcd, "blocked", "etcd-client of one: common name `zero` belongs to another user");
    assert_eq!(one.get("/one/key"), "one");
    etcd.model.move_leader(&etcd.others(&etcd.juju_leader())[0]).unwrap();
    let renamed = pair(&authority, "renamed");
    set(&renamed.cert_pem);
    etcd.model.remove_relation(related[0].0).unwrap();
    etcd.becomes_healthy();
    assert_eq!(super::requirer::response(&etcd, "one")["username"], "renamed");
    assert_eq!(client(response, &renamed).get("/one/key"), "one");
    assert!(
        !is_accepted(&etcd, response, first, 2379)
            && !is_accepted(&etcd, response, &related[0].1, 2379)
    );
    let left = users(&etcd, "etcd/0");
    assert!(
        ["zero", "one"]
            .iter()
            .all(|name| left["users"][name].is_null() && left["roles"][name].is_null()),
        "{left}"
    );
    assert_eq!(restarts(&etcd), 0);

    etcd.model.set_config(APP, &[("auth", "false")]).unwrap();
    shows(&etcd, "blocked", "relation etcd-client needs authentication");
    // Juju 4 removes secrets when time next passes.
    etcd.model.update_status();
    let secrets = etcd.model.secrets_of(APP);
    assert!(secrets.iter().all(|(label, _)| !label.is_empty()), "a shared secret is left");
    etcd.hooks_never_failed();
}

/// Whether any member answers a request on `port` from a client that presents `pair`.
pub fn is_accepted(etcd: &Etcd, response: &Bag, pair: &Pair, port: u16) -> bool {
    let folder = with_files(&response["tls-ca"], &pair.cert_pem, &pair.key_pem);
    let file = |name| Some(folder.path().join(name));
    let files = ClientFiles {
        ca: file("ca.crt"),
        cert_and_key: file("client.crt").zip(file("client.key")),
        ..ClientFiles::default()
    };
    let client = Client::open(files, Policy::default()).unwrap();
    let ask = async |unit: &String| {
        let address = etcd.model.address(unit).unwrap();
        let stream = TcpStream::connect((address, port)).await.unwrap();
        let mut stream = client.connect(&address.to_string(), stream).await.ok()?;
        stream
            .write_all(b"GET /version HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n")
            .await
            .ok()?;
        stream.read_u8().await.ok()
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    etcd.units().iter().any(|unit| runtime.block_on(ask(unit)).is_some())
}
