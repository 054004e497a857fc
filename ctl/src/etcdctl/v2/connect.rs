//! Builds the connection of a v2 command from its flags.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::dns;
use http::HeaderValue;
use tls::ClientFiles;

use super::cli::{Global, setting};
use super::{Error, members};
use crate::output::complain;
use crate::process::password;
use crate::session::target;
use crate::session::v2::{Connection, is_tls, tls_client};

impl Global {
    /// As [`Self::connect_unsynced`], with the members' client URLs as further endpoints unless `--no-sync` is given.
    pub async fn connect(&self) -> Result<Connection, Error> {
        let mut connection = self.connect_unsynced().await?;
        if !self.no_sync {
            // The endpoint that responded stays first: it may be a proxy, and the only way to the members.
            let members = members::list(&mut connection).await.map_err(Error::sync)?;
            for url in members.into_iter().flat_map(|member| member.client_urls) {
                let is_downgrade = is_tls(&connection.endpoints[0]) && !is_tls(&url);
                if !is_downgrade && !connection.endpoints.contains(&url) {
                    connection.endpoints.push(url);
                }
            }
        }
        if self.debug {
            complain(&format!("Cluster-Endpoints: {}", connection.endpoints.join(", ")))?;
        }
        Ok(connection)
    }

    /// Reads the flags and prompts for a missing password. Sends nothing to the cluster.
    pub async fn connect_unsynced(&self) -> Result<Connection, Error> {
        let [cert, key, ca] = self.tls_files();
        let mut files = target::files("", &cert, &key, &ca)?;
        let mut endpoints = self.endpoints();
        if let Some((domain, is_insecure)) = self.discovery() {
            let name = setting(&None, "ETCDCTL_DISCOVERY_SRV_NAME").unwrap_or_default();
            endpoints =
                dns::client_urls(&domain, &name, is_insecure).await.map_err(Error::plain)?;
            files.server_name = if is_insecure { None } else { Some(domain) };
        }
        if endpoints.is_empty() {
            return Err(Error::plain("client: no endpoints available (see --endpoints)"));
        }
        if files != ClientFiles::default() {
            tls_client(&files).map_err(Error::plain)?;
        }
        let authorization = password::login(&self.username(), None, "Password: ")?.map(|login| {
            let basic = format!("Basic {}", STANDARD.encode(format!("{}:{}", login.0, login.1)));
            HeaderValue::from_str(&basic).expect("base64 is valid in a header")
        });
        Ok(Connection {
            endpoints,
            files,
            authorization,
            header_timeout: self.timeout,
            total_timeout: self.total_timeout,
            is_debug: self.debug,
        })
    }
}
