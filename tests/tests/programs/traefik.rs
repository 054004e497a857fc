//! Traefik, which watches a prefix for its routes with Go client 3.6.

use std::fs;

use quorate_tests::{Client, Cluster, Port, Process, WebRequest};

use super::guide;
use super::operation::{http, put, retry};
use super::tools::TRAEFIK;

const ROUTER: &str = "traefik/http/routers/test";

pub struct Traefik {
    process: Process,
    port: Port,
}

impl Traefik {
    pub async fn start(cluster: &Cluster) -> Self {
        put(&cluster.client(), &format!("{ROUTER}/service"), "ping@internal").await;
        let (home, port) = (cluster.directory(), Port::claim());
        let own_settings = format!(
            "global: {{checkNewVersion: false, sendAnonymousUsage: false}}\n\
             entryPoints: {{web: {{address: '{}'}}}}\n\
             ping: {{manualRouting: true}}\n",
            port.address()
        );
        let settings = guide::settings("Traefik", cluster) + &own_settings;
        fs::write(home.join("traefik.yml"), settings).unwrap();
        let mut command = TRAEFIK.command(home);
        command.arg("--configFile=traefik.yml");
        Self { process: Process::start(&mut command, &home.join("traefik.log")), port }
    }

    /// Serves a path that is new in this round.
    pub async fn operate(&mut self, store: &Client, round: u8) {
        let path = format!("/round-{round}");
        put(store, &format!("{ROUTER}/rule"), &format!("Path(`{path}`)")).await;
        retry("Traefik serves a new route", async || {
            self.process.assert_running();
            http(WebRequest::get(&self.port.address(), &path)).await
        })
        .await;
    }
}
