//! Vault, which stores its secrets and holds its HA lock with a late Go client 3.5.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use quorate_tests::{Cluster, Port, Process, WebRequest};
use serde_json::Value;

use super::guide;
use super::operation::{http, output, retry};
use super::tools::VAULT;

pub struct Vault {
    process: Process,
    port: Port,
    home: PathBuf,
    /// Empty until Vault is initialised.
    root_token: String,
}

impl Vault {
    /// Starts, initialises and unseals a server, and mounts a secrets engine.
    pub async fn start(cluster: &Cluster) -> Self {
        let (home, port) = (cluster.directory().to_owned(), Port::claim());
        // Without its cache, Vault reads every secret from the store.
        let own_settings = format!(
            r#"
            listener "tcp" {{
              address     = "{}"
              tls_disable = true
            }}
            api_addr           = "{}"
            disable_cache      = true
            disable_clustering = true
            disable_mlock      = true
            "#,
            port.address(),
            port.url()
        );
        let settings = guide::settings("Vault", cluster) + &own_settings;
        fs::write(home.join("vault.hcl"), settings).unwrap();
        let log = home.join("vault.log");
        let process = Process::start(&mut command(&home, "server -config=vault.hcl"), &log);
        let mut vault = Self { process, port, home, root_token: String::new() };
        vault.initialise().await;
        vault
    }

    /// Writes a new secret, and reads it and the one of the first round.
    pub async fn operate(&mut self, round: u8) {
        self.retry(&format!("write secret/round-{round} value={round}")).await;
        for written in [1, round] {
            let value = self.retry(&format!("read -field=value secret/round-{written}")).await;
            assert_eq!(value, written.to_string());
        }
        assert!(!self.process.log().contains("leadership lost"), "Vault stepped down");
    }

    async fn initialise(&mut self) {
        self.wait_for("Vault listens", "/v1/sys/seal-status").await;
        let keys = self.run("operator init -key-shares=1 -key-threshold=1 -format=json").await;
        let keys: Value = serde_json::from_str(&keys.unwrap()).unwrap();
        keys["root_token"].as_str().unwrap().clone_into(&mut self.root_token);
        let unseal_key = keys["unseal_keys_hex"][0].as_str().unwrap();
        self.run(&format!("operator unseal {unseal_key}")).await.unwrap();
        self.wait_for("Vault is active", "/v1/sys/health").await;
        self.run("secrets enable -path=secret kv").await.unwrap();
    }

    async fn wait_for(&mut self, what: &str, path: &str) {
        retry(what, async || {
            self.process.assert_running();
            http(WebRequest::get(&self.port.address(), path)).await
        })
        .await;
    }

    async fn retry(&mut self, line: &str) -> String {
        retry(&format!("`vault {line}` succeeds"), async || self.run(line).await).await
    }

    async fn run(&mut self, line: &str) -> Result<String, String> {
        self.process.assert_running();
        let mut command = command(&self.home, line);
        command.env("VAULT_ADDR", self.port.url()).env("VAULT_TOKEN", &self.root_token);
        output(command).await
    }
}

fn command(home: &Path, line: &str) -> Command {
    let mut command = VAULT.command(home);
    command.args(line.split(' ')).env("CHECKPOINT_DISABLE", "1");
    // A library in Vault would otherwise start a D-Bus daemon that outlives the test.
    command.env("DBUS_SESSION_BUS_ADDRESS", "unix:path=/dev/null");
    command
}
