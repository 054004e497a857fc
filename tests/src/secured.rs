//! TLS endpoints and client certificates for etcdctl scripts.

use std::path::PathBuf;

use crate::certificates::Certificates;
use crate::cluster::Cluster;
use crate::ports::Port;
use crate::script::Step;

/// Common name of the client certificate, until the script selects another.
const CLIENT: &str = "client";

/// TLS settings for a script's commands. The members also keep a plaintext port, because the harness's own client does
/// not support TLS.
pub(crate) struct TlsEndpoints {
    certificates: Certificates,
    /// One for each member.
    ports: Vec<Port>,
    /// Common name of the client certificate in use.
    common_name: Option<String>,
}

impl TlsEndpoints {
    /// Issues the client certificates that these steps use, and adds an mTLS listener to each member.
    pub(crate) fn prepare(cluster: &mut Cluster, steps: &[Step]) -> Self {
        let certificates = Certificates::new();
        certificates.issue_client(CLIENT);
        for step in steps {
            if let Step::Identify { common_name: Some(name) } = step {
                certificates.issue_client(name);
            }
        }
        let mut ports = Vec::new();
        for member in &mut cluster.members {
            let port = Port::claim();
            let plain = member.client_url();
            let extra = &mut member.flags_mut().extra;
            extra.push(format!("--listen-client-urls={plain},{}", port.tls_url()));
            extra.push(format!("--advertise-client-urls={}", port.tls_url()));
            extra.extend(certificates.flags());
            ports.push(port);
        }
        Self { certificates, ports, common_name: Some(CLIENT.to_owned()) }
    }

    /// The environment variables that configure etcdctl's TLS.
    pub(crate) fn environment(&self) -> Vec<(&'static str, PathBuf)> {
        let mut environment = vec![("ETCDCTL_CACERT", self.certificates.authority())];
        if let Some(name) = &self.common_name {
            let (cert, key) = self.certificates.client(name);
            environment.extend([("ETCDCTL_CERT", cert), ("ETCDCTL_KEY", key)]);
        }
        environment
    }

    /// The URL of a member, by index.
    pub(crate) fn url(&self, index: usize) -> String {
        self.ports[index].tls_url()
    }

    /// `host:port` of that URL.
    pub(crate) fn address(&self, index: usize) -> String {
        self.ports[index].address()
    }

    /// Selects the client certificate for later commands, or none.
    pub(crate) fn show(&mut self, common_name: Option<String>) {
        self.common_name = common_name;
    }
}
