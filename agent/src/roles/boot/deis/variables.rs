//! The variables and the secret of a deis/etcd pod, as settings of a member.

use std::io;
use std::path::Path;

use super::REGISTRY;
use crate::config::read_text;
use crate::roles::boot::environment::{Container, Entry, Variables, as_host};

const TOKEN_FILE: &str = "/var/run/secrets/deis/etcd/discovery/token";
const TOKEN_BYTES_MAX: u64 = 4 << 10;

const TOKEN: &str = "DEIS_ETCD_DISCOVERY_TOKEN";
const SIZE: &str = "DEIS_ETCD_CLUSTER_SIZE";
const DISCOVERY_HOST: &str = "DEIS_ETCD_DISCOVERY_SERVICE_HOST";
const DISCOVERY_OWN_PORT: &str = "DEIS_ETCD_CLIENT_PORT";

const PEER_PORT: &str = "2380";
const CLIENT_PORT: &str = "4100";
const DISCOVERY_PORT: &str = "2381";

/// Settings that configure another way to form a cluster. Kubernetes gives a Service's variables to every
/// pod in the namespace, so a member with one of these settings is not part of the deis/etcd cluster.
const OTHER_WAYS: [&str; 8] = [
    "ETCD_INITIAL_CLUSTER",
    "ETCD_KUBERNETES_STATEFULSET",
    "ETCD_OTHER_PEERS_CLIENT_URLS",
    "ETCD_JOIN_SEEDS",
    "ETCD_JOIN_SEEDS_FILE",
    "ETCD_DISCOVERY_ENDPOINTS",
    "ETCD_DISCOVERY_SRV",
    "ETCD_CONFIG_FILE",
];

/// Why the variables or the secret of a deis/etcd pod are unusable.
#[derive(Debug, thiserror::Error)]
pub enum DeisError {
    #[error("cannot read {TOKEN_FILE}: {0}; mount the secret, or set {TOKEN}")]
    TokenFile(io::Error),
    #[error("the token in {TOKEN} or {TOKEN_FILE} must be letters, digits and -_.=+")]
    InvalidToken,
    #[error("{SIZE} is {size:?}, not a number of members")]
    InvalidSize { size: String },
    #[error("{DISCOVERY_HOST} is not set: create the Service deis-etcd-discovery before the pods")]
    NoDiscoveryService,
}

/// The discovery token and size of the cluster that the pods should form.
pub struct Cluster {
    pub token: String,
    pub size: usize,
}

impl Cluster {
    /// `None` outside a pod of deis/etcd. Blocks.
    pub fn of(variables: &Variables) -> Result<Option<Self>, DeisError> {
        let is_set = |name: &&str| variables.get(name).is_some();
        let is_meant =
            [TOKEN, SIZE, DISCOVERY_OWN_PORT].iter().any(is_set) || Path::new(TOKEN_FILE).exists();
        is_meant.then(|| Self::read(variables)).transpose()
    }

    fn read(variables: &Variables) -> Result<Self, DeisError> {
        let token = match variables.get(TOKEN) {
            Some(token) => token.to_owned(),
            None => {
                read_text(Path::new(TOKEN_FILE), TOKEN_BYTES_MAX).map_err(DeisError::TokenFile)?
            }
        };
        let token = token.trim().to_owned();
        if token.is_empty()
            || !token.chars().all(|it| it.is_ascii_alphanumeric() || "-_.=+".contains(it))
        {
            return Err(DeisError::InvalidToken);
        }
        // Do not fall back to the default on a typo: a cluster of five would shrink to three.
        let size = variables.get(SIZE).unwrap_or("3");
        match size.parse() {
            Ok(size @ 1..) => Ok(Self { token, size }),
            _ => Err(DeisError::InvalidSize { size: size.to_owned() }),
        }
    }
}

/// Adds the settings that a pod of deis/etcd takes for granted; leaves other containers as they are.
pub(in crate::roles::boot) fn complete(
    entry: Entry,
    container: &mut Container,
) -> Result<(), DeisError> {
    if entry == Entry::Boot && OTHER_WAYS.iter().any(|setting| container.has(setting)) {
        return Ok(());
    }
    let given = container.variables.clone();
    match (entry, Cluster::of(&given)?) {
        (Entry::Boot, Some(cluster)) => member(container, &given, &cluster)?,
        // Fail if the secret is missing: each pod would otherwise form its own cluster behind one Service.
        (Entry::Boot, None)
            if container.has(DISCOVERY_HOST) && !container.has("ETCD_DISCOVERY") =>
        {
            member(container, &given, &Cluster::read(&given)?)?;
        }
        (Entry::Discovery, Some(_)) => {
            let port = given.get(DISCOVERY_OWN_PORT).unwrap_or(DISCOVERY_PORT);
            container.set("ETCD_LISTEN_CLIENT_URLS", &listen_urls(port));
            container.set_default("ETCD_ADVERTISE_CLIENT_URLS", &format!("http://$MY_IP:{port}"));
        }
        (_, None) => {}
    }
    Ok(())
}

/// The peer URL of the Kubernetes Service in front of the members.
pub fn service_url(variables: &Variables) -> Option<String> {
    let host = as_host(variables.get("DEIS_ETCD_1_SERVICE_HOST")?);
    Some(format!("http://{host}:{}", peer_port(variables)))
}

fn member(
    container: &mut Container,
    given: &Variables,
    cluster: &Cluster,
) -> Result<(), DeisError> {
    if !container.has("ETCD_DISCOVERY") {
        let host = given.get(DISCOVERY_HOST).map(as_host).ok_or(DeisError::NoDiscoveryService)?;
        let port = given.get("DEIS_ETCD_DISCOVERY_SERVICE_PORT").unwrap_or(DISCOVERY_PORT);
        container
            .set("ETCD_DISCOVERY", &format!("http://{host}:{port}{REGISTRY}{}", cluster.token));
    }
    // The manifest gives every pod the same name.
    container.set("ETCD_NAME", "$MY_NAME");
    for (variable, value) in [
        (TOKEN, cluster.token.as_str()),
        ("MY_PORT_PEER", peer_port(given)),
        ("MY_PORT_CLIENT", given.get("DEIS_ETCD_1_SERVICE_PORT_CLIENT").unwrap_or(CLIENT_PORT)),
        ("ETCD_LISTEN_PEER_URLS", "http://$MY_IP:$MY_PORT_PEER"),
        ("ETCD_INITIAL_ADVERTISE_PEER_URLS", "http://$MY_IP:$MY_PORT_PEER"),
        ("ETCD_LISTEN_CLIENT_URLS", &listen_urls("$MY_PORT_CLIENT")),
        ("ETCD_ADVERTISE_CLIENT_URLS", "http://$MY_IP:$MY_PORT_CLIENT"),
        ("ETCD_CLUSTER_SIZE", &cluster.size.to_string()),
        // These pods have no volumes, so quorum loss is permanent.
        ("ETCD_QUORUM_LOSS_POLICY", "auto"),
    ] {
        container.set_default(variable, value);
    }
    Ok(())
}

fn peer_port(variables: &Variables) -> &str {
    variables.get("DEIS_ETCD_1_SERVICE_PORT_PEER").unwrap_or(PEER_PORT)
}

fn listen_urls(port: &str) -> String {
    format!("http://$MY_IP:{port},http://127.0.0.1:{port}")
}
