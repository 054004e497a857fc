//! The HTTP proxies of etcd and Quorate (`--proxy on`), configured only from the `proxy` relation.

use std::fs;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};

use http::Method;
use model::Version;
use quorate_tests::{Port, Server, WebRequest, fetch};
use serde_json::Value;
use tempfile::TempDir;

use super::{becomes_tls, client, deployed};
use crate::common::{APP, Etcd, tree};

/// The JSON API request for `key`, and its value `value` as it appears in the response. Both are base64.
const RANGE_REQUEST: &str = r#"{"key":"a2V5"}"#;
const EXPECTED_VALUE: &str = "dmFsdWU=";

/// A real etcd that still has proxy mode, or the reason why none is available.
pub fn server() -> Result<Server, String> {
    let mut found = Server::references().into_iter();
    let why = "no etcd 3.4 or 3.5 on the PATH: install etcd-server, or set QUORATE_TEST_REFERENCE";
    found.find(|server| !server.at_least(3, 6)).ok_or_else(|| why.to_owned())
}

/// The proxies discover all members, serve requests, and discover a new member through the known ones.
pub fn proxy_of_real_etcd_serves() {
    let etcd = deployed(84, 2, Version::V3_6);
    etcd.model.deploy_consumer("proxy", 1).unwrap();
    etcd.model.relate("proxy:etcd", "etcd:proxy").unwrap();
    becomes_tls(&etcd);
    client(&etcd).put("key", "value");
    etcd.settle("the proxy has credentials", |etcd| {
        etcd.model.databag("etcd:proxy", "etcd/1").contains_key("client_key")
    });
    let programs = [server().unwrap().path, tree().unwrap().join("bin/quorate")];
    let proxies = programs.map(|program| Proxy::start(&etcd, "etcd/1", program));
    let serve = |members| {
        for proxy in &proxies {
            etcd.eventually("the proxy knows the members", || {
                (proxy.members() == members).then_some(())
            });
            etcd.eventually("the proxy serves", || proxy.serves().then_some(()));
        }
    };
    serve(2);
    etcd.model.add_units(APP, 1, &[]).unwrap();
    becomes_tls(&etcd);
    serve(3);
}

struct Proxy {
    process: Child,
    port: Port,
    folder: TempDir,
}

impl Proxy {
    /// Starts a proxy from one unit's databag, as a related unit would.
    fn start(etcd: &Etcd, unit: &str, program: PathBuf) -> Self {
        let bag = etcd.model.databag("etcd:proxy", unit);
        let (folder, port) = (tempfile::tempdir().unwrap(), Port::claim());
        let file = |key: &str| {
            let path = folder.path().join(key);
            fs::write(&path, &bag[key]).unwrap();
            path
        };
        let log = fs::File::create(folder.path().join("log")).unwrap();
        let mut command = Command::new(program);
        command.env_clear().args(["--proxy", "on", "--proxy-refresh-interval", "500"]);
        command.arg("--data-dir").arg(folder.path().join("data"));
        command.args(["--initial-cluster", &bag["cluster"]]);
        command.args(["--listen-client-urls", &port.url(), "--advertise-client-urls", &port.url()]);
        command.arg("--peer-trusted-ca-file").arg(file("client_ca"));
        command.arg("--peer-cert-file").arg(file("client_cert"));
        command.arg("--peer-key-file").arg(file("client_key"));
        command.stdin(Stdio::null()).stdout(log.try_clone().unwrap()).stderr(log);
        let process = command.spawn().unwrap();
        Self { process, port, folder }
    }

    /// Whether the key can be read through the proxy.
    fn serves(&self) -> bool {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let mut request =
            WebRequest::get(&self.port.address(), "/v3/kv/range").method(Method::POST);
        request.body = RANGE_REQUEST.into();
        let page = runtime.block_on(fetch(request));
        let answer = page.ok().and_then(|page| serde_json::from_str::<Value>(&page.body).ok());
        answer.is_some_and(|answer| answer["kvs"][0]["value"] == EXPECTED_VALUE)
    }

    /// The number of members that the proxy forwards to.
    fn members(&self) -> usize {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let page = WebRequest::get(&self.port.address(), "/v2/config/local/proxy");
        let page = runtime.block_on(fetch(page)).map(|page| page.body).unwrap_or_default();
        let known: Value = serde_json::from_str(&page).unwrap_or_default();
        known["endpoints"].as_array().map_or(0, Vec::len)
    }
}

impl Drop for Proxy {
    fn drop(&mut self) {
        drop(self.process.kill());
        drop(self.process.wait());
        if std::thread::panicking() {
            let log = fs::read_to_string(self.folder.path().join("log")).unwrap_or_default();
            eprintln!("the proxy said:\n{log}");
        }
    }
}
