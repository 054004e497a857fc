//! Option `certificate-extra-sans`.

use std::time::Duration;

use model::{Options, Version};
use reqwest::{Certificate, Client, Identity};
use tls::make::inspect;

use super::{GRACE, is_all_tls, relate_client, starts, tls_folder};
use crate::common::{APP, Etcd, Generation, Provider};

const OPTION: &str = "certificate-extra-sans";
const BALANCER: &str = "lb.example.com";

/// A running cluster gets the names without a restart, from the built-in CA or from a provider. The peer port still
/// accepts only members, and an invalid name changes nothing.
pub fn for_a_load_balancer(juju: Version, generation: Option<Generation>) {
    let options = Options { seed: 98, is_parallel: true, juju, ..Options::default() };
    let is_own = generation.is_none().to_string();
    let etcd = Etcd::deployed_as(options, 2, &[("tls", &is_own), GRACE], &[]);
    let provider = generation.map(|generation| Provider::related(&etcd, generation));
    relate_client(&etcd);
    let settle = |what: &str, holds: &dyn Fn() -> bool| {
        etcd.settle(what, |etcd| {
            provider.iter().for_each(|provider| provider.answer(etcd));
            holds()
        });
    };
    settle("TLS is on", &|| is_all_tls(&etcd));
    let bag = etcd.model.databag("etcd:db", "etcd/0");
    let client = format!("{}\n{}", bag["client_cert"], bag["client_key"]);
    let pem = || std::fs::read_to_string(tls_folder(&etcd, "etcd/1").join("member.pem")).unwrap();
    let is_served =
        |identity: &str, name, port| is_served(&etcd, &bag["client_ca"], identity, name, port);
    assert!(is_served(&client, "localhost", 2379) && !is_served(&client, BALANCER, 2379));

    let starts_before = starts(&etcd);
    etcd.model
        .set_config(APP, &[(OPTION, "LB.example.com, e{unit}.example.com,192.0.2.7")])
        .unwrap();
    settle("the member serves the name", &|| is_served(&client, BALANCER, 2379));
    assert!(is_served(&client, "e1.example.com", 2379));
    assert!(inspect(&pem()).unwrap().sans.contains(&"192.0.2.7".to_owned()));
    assert_eq!(starts(&etcd), starts_before);
    let bag = etcd.model.databag("etcd:db", "etcd/0");
    assert!(inspect(&bag["client_cert"]).unwrap().sans.is_empty());
    let member = pem();
    assert!(is_served(&member, BALANCER, 2380) && !is_served(&client, BALANCER, 2380));
    if let Some(provider) = &provider {
        let pair = provider.issue(BALANCER);
        let balancer = format!("{}\n{}", pair.0, pair.1);
        assert!(is_served(&balancer, BALANCER, 2379) && !is_served(&balancer, BALANCER, 2380));
    }

    let before = pem();
    etcd.model.set_config(APP, &[(OPTION, "lb.example.com:2379")]).unwrap();
    settle("the option is refused", &|| {
        let shown = &etcd.model.status().units["etcd/1"].status;
        shown.status == "blocked" && shown.message.contains(OPTION)
    });
    assert_eq!(pem(), before);
    etcd.model.set_config(APP, &[(OPTION, "")]).unwrap();
    settle("the name is gone", &|| {
        is_all_tls(&etcd) && !inspect(&pem()).unwrap().sans.contains(&BALANCER.to_owned())
    });
    etcd.hooks_never_failed();
}

/// True if etcd/1 responds on `port` to a client that presents `identity` and expects the server name `name`.
fn is_served(etcd: &Etcd, ca: &str, identity: &str, name: &str, port: u16) -> bool {
    tls::install_provider();
    let client = Client::builder()
        .no_proxy()
        .timeout(Duration::from_secs(30))
        .resolve(name, (etcd.model.address("etcd/1").unwrap(), port).into())
        .tls_certs_only(Certificate::from_pem_bundle(ca.as_bytes()).unwrap())
        .identity(Identity::from_pem(identity.as_bytes()).unwrap());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let url = format!("https://{name}:{port}/version");
    runtime.block_on(async { client.build().unwrap().get(url).send().await.is_ok() })
}
