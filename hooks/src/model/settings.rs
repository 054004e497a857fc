//! Generates the agent's environment files and systemd unit file.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;
use std::path::{Path, PathBuf};

use super::data::owner_marker;
use super::facts::{Addresses, Facts};
use super::options::Options;
use super::paths::Paths;
use super::phase::Phase;
use super::security::Security;

/// The service's unit file; `@NAMES@` are filled in.
const UNIT_TEMPLATE: &str = include_str!("../../../deploy/quorate.service.in");

/// Waits for the owner marker, which exists on the storage but not under an empty mount point. Polls for 50 s, less
/// than the start timeout, after which systemd retries. The `+` prefix lets it see mounts made after it started.
const STORAGE_LINE: &str = "ExecStartPre=+/bin/sh -c 'n=0; until [ -e \"$$0\" ]; do \
                            [ \"$$n\" -lt 50 ] || { echo \"waiting for $$0\" >&2; exit 1; }; \
                            n=$$((n+1)); sleep 1; done' @MARK@\n";

/// Environment variables by name.
pub type Variables = BTreeMap<String, String>;

/// The settings that the member runs with.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Settings {
    /// Variables whose change needs a restart.
    pub member: Variables,
    /// Variables that only a member without data uses.
    pub bootstrap: Variables,
    /// Seed peer URLs for joining.
    pub seeds: BTreeSet<String>,
    /// The options that these settings are derived from.
    pub options: Options,
    /// The data directory.
    pub data_dir: PathBuf,
    /// Where peers reach this member.
    pub peer_url: String,
    /// Where clients reach this member.
    pub client_url: String,
    /// The TLS phase of these settings.
    pub phase: Phase,
}

/// The member's addresses, zone and TLS state.
#[derive(Debug, Clone, Copy)]
pub struct Connectivity<'a> {
    /// The member's listen and advertised addresses.
    pub addresses: &'a Addresses,
    /// The TLS phase, and the common name that identifies members.
    pub security: &'a Security,
    /// The machine's zone according to Juju.
    pub zone: Option<&'a str>,
}

impl<'a> Connectivity<'a> {
    /// Takes all from this unit's facts.
    pub fn of(facts: &'a Facts) -> Self {
        Self { addresses: &facts.addresses, security: &facts.security, zone: facts.zone.as_deref() }
    }
}

/// This unit's role in forming the cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Role {
    /// Bootstraps the cluster: none exists yet, and all units agree on this unit.
    Bootstrap,
    /// Joins the cluster, or is already a member.
    Join,
}

impl Settings {
    /// Builds a unit's settings; `None` while the unit has no address or lacks a required certificate.
    pub fn new(
        paths: &Paths,
        options: &Options,
        reach: &Connectivity<'_>,
        data_dir: &Path,
        token: &str,
        role: &Role,
        seeds: BTreeSet<String>,
    ) -> Option<Self> {
        let addresses = reach.addresses;
        let phase = reach.security.phase?;
        let peer_host = addresses.peer.as_deref()?;
        let client_host = addresses.client.as_deref().unwrap_or(peer_host);
        let peer_url = url(phase.scheme(), peer_host, options.management_port);
        let client_url = url(phase.scheme(), client_host, options.port);
        let listen = |bind: Option<&str>, port| match bind {
            Some(bind) if !options.is_bound_to_all => listen_urls(phase, bind, port),
            Some(bind) if bind.contains(':') => listen_urls(phase, "::", port),
            _ => listen_urls(phase, "0.0.0.0", port),
        };
        let peer_bind = addresses.peer_bind.as_deref();
        let client_bind = addresses.client_bind.as_deref().or(peer_bind);
        let mut client_urls = listen(client_bind, options.port);
        let others: BTreeSet<&str> =
            addresses.spaces.values().filter_map(|space| space.bind.as_deref()).collect();
        for bind in others
            .into_iter()
            .filter(|bind| !options.is_bound_to_all && client_bind.is_some_and(|own| own != *bind))
        {
            client_urls = format!("{client_urls},{}", listen(Some(bind), options.port));
        }
        let member = [
            ("ETCD_NAME", paths.unit().to_owned()),
            ("ETCD_DATA_DIR", data_dir.display().to_string()),
            ("ETCD_ADMIN_SOCKET", paths.admin_socket().display().to_string()),
            ("ETCD_JOIN_SEEDS_FILE", paths.seeds().display().to_string()),
            ("ETCD_JOIN_PASSWORD_FILE", paths.join_password().display().to_string()),
            ("ETCD_INITIAL_ADVERTISE_PEER_URLS", peer_url.clone()),
            ("ETCD_ADVERTISE_CLIENT_URLS", client_url.clone()),
            ("ETCD_LISTEN_PEER_URLS", listen(peer_bind, options.management_port)),
            ("ETCD_LISTEN_CLIENT_URLS", client_urls),
            ("ETCD_HEARTBEAT_INTERVAL", options.heartbeat_ms.to_string()),
            ("ETCD_ELECTION_TIMEOUT", options.election_ms.to_string()),
            ("ETCD_QUOTA_BACKEND_BYTES", options.quota_bytes.to_string()),
            ("ETCD_AUTO_COMPACTION_MODE", options.compaction_mode.clone()),
            ("ETCD_AUTO_COMPACTION_RETENTION", options.compaction_retention.clone()),
        ];
        let mut bootstrap = vec![("ETCD_INITIAL_CLUSTER_TOKEN", token.to_owned())];
        match role {
            Role::Bootstrap => bootstrap.extend([
                ("ETCD_INITIAL_CLUSTER_STATE", "new".to_owned()),
                ("ETCD_INITIAL_CLUSTER", format!("{}={peer_url}", paths.unit())),
            ]),
            Role::Join => bootstrap.push(("ETCD_INITIAL_CLUSTER_STATE", "existing".to_owned())),
        }
        let owned = |(name, value): (&str, String)| (name.to_owned(), value);
        let tls = tls_variables(paths, options, reach.security);
        let audit =
            options.is_audited.then(|| ("ETCD_AUDIT_LOG", paths.audit_log().display().to_string()));
        let placement = options.placement.variables(paths.unit(), reach.zone);
        Some(Self {
            member: member
                .into_iter()
                .chain(tls)
                .chain(audit)
                .chain(placement)
                .map(owned)
                .collect(),
            bootstrap: bootstrap.into_iter().map(owned).collect(),
            seeds,
            options: options.clone(),
            data_dir: data_dir.to_owned(),
            peer_url,
            client_url,
            phase,
        })
    }

    /// Rebuilds the settings with other options.
    pub fn with_options(&self, facts: &Facts, options: &Options) -> Option<Self> {
        let is_bootstrap_unit = self.bootstrap.contains_key("ETCD_INITIAL_CLUSTER");
        let role = if is_bootstrap_unit { Role::Bootstrap } else { Role::Join };
        let token = self.bootstrap.get("ETCD_INITIAL_CLUSTER_TOKEN")?;
        let (paths, reach) = (&facts.paths, Connectivity::of(facts));
        Self::new(paths, options, &reach, &self.data_dir, token, &role, self.seeds.clone())
    }

    /// The text of `member.env`, with the flags as `QUORATE_ARGS`.
    pub fn member_env(&self) -> String {
        let mut variables = self.member.clone();
        variables.insert("QUORATE_ARGS".to_owned(), self.options.extra_args.join(" "));
        environment_file("Settings of the member: a change is followed by a restart.", &variables)
    }

    /// The text of `bootstrap.env`.
    pub fn bootstrap_env(&self) -> String {
        let about = "Read by a member that has no data yet; no meaning to any other.";
        environment_file(about, &self.bootstrap)
    }

    /// The text of the seeds' file.
    pub fn seeds_file(&self) -> String {
        self.seeds.iter().fold(String::new(), |text, seed| text + seed + "\n")
    }

    /// The text of the service's unit file.
    pub fn unit_file(&self, paths: &Paths) -> String {
        let text = |path: PathBuf| path.display().to_string();
        let fill = [
            ("@UNIT@", paths.unit().to_owned()),
            ("@MEMBER_ENV@", text(paths.member_env())),
            ("@BOOTSTRAP_ENV@", text(paths.bootstrap_env())),
            ("@AGENT@", text(paths.agent())),
            ("@STORAGE@", self.storage_line(paths)),
            ("@DATA@", text(self.data_dir.clone())),
            ("@RUNTIME@", paths.runtime_directory()),
            ("@LOGS@", self.logs_line(paths)),
        ];
        fill.into_iter()
            .fold(UNIT_TEMPLATE.to_owned(), |unit, (name, value)| unit.replace(name, &value))
    }

    /// The unit file line that creates the audit log's directory and makes it writable; empty without an audit log.
    fn logs_line(&self, paths: &Paths) -> String {
        if self.options.is_audited {
            format!("LogsDirectory={}\n", paths.runtime_directory())
        } else {
            String::new()
        }
    }

    /// The unit file line that delays the member's start until its storage is mounted, which can be long after boot;
    /// empty without storage.
    fn storage_line(&self, paths: &Paths) -> String {
        let mark = owner_marker(&self.data_dir).display().to_string();
        if self.data_dir == paths.data() {
            String::new()
        } else {
            STORAGE_LINE.replace("@MARK@", &mark)
        }
    }
}

/// Formats a URL, with brackets around an IPv6 address.
pub fn url(scheme: &str, host: &str, port: u16) -> String {
    if host.contains(':') && !host.starts_with('[') {
        format!("{scheme}://[{host}]:{port}")
    } else {
        format!("{scheme}://{host}:{port}")
    }
}

/// Listen URLs for a phase. Listing one address with both schemes accepts both.
fn listen_urls(phase: Phase, host: &str, port: u16) -> String {
    let schemes = [("http", phase.accepts_plain()), ("https", phase.accepts_tls())];
    let accepted = schemes.into_iter().filter(|(_, is_accepted)| *is_accepted);
    accepted.map(|(scheme, _)| url(scheme, host, port)).collect::<Vec<_>>().join(",")
}

/// The TLS variables. Peers must always present a certificate with the members' common name. Their source address is
/// not checked against the SANs, because a machine on several networks may connect from any of them.
fn tls_variables(
    paths: &Paths,
    options: &Options,
    security: &Security,
) -> Vec<(&'static str, String)> {
    if !security.phase.is_some_and(Phase::accepts_tls) {
        return Vec::new();
    }
    let member = paths.member_pem().display().to_string();
    let trust = paths.trust_pem().display().to_string();
    let client_trust = paths.client_trust_pem().display().to_string();
    let server = if security.has_client_ca { paths.server_pem() } else { paths.member_pem() };
    let mut variables = vec![
        ("ETCD_CERT_FILE", server.display().to_string()),
        ("ETCD_KEY_FILE", server.display().to_string()),
        ("ETCD_PEER_CERT_FILE", member.clone()),
        ("ETCD_PEER_KEY_FILE", member),
        ("ETCD_PEER_TRUSTED_CA_FILE", trust.clone()),
        ("ETCD_PEER_CLIENT_CERT_AUTH", "true".to_owned()),
        ("ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION", "true".to_owned()),
    ];
    if let Some(name) = &security.member_name {
        variables.push(("ETCD_PEER_CERT_ALLOWED_CN", name.clone()));
    }
    if security.identifies_users {
        variables.push(("ETCD_TRUSTED_CA_FILE", client_trust));
        variables.push(("ETCD_CLIENT_CERT_AUTH", "true".to_owned()));
        if !options.is_client_cert_demanded {
            variables.push(("ETCD_CLIENT_CERT_OPTIONAL", "true".to_owned()));
        }
    } else if options.is_client_cert_demanded {
        variables.push((
            "ETCD_TRUSTED_CA_FILE",
            if security.has_client_ca { client_trust } else { trust },
        ));
        variables.push(("ETCD_CLIENT_CERT_AUTH", "true".to_owned()));
    }
    // The member refuses a variable that a flag shadows.
    let is_crl_flag = |word: &String| word.trim_start_matches('-').starts_with("client-crl-file");
    let verifies_clients = security.identifies_users || options.is_client_cert_demanded;
    if verifies_clients && !options.extra_args.iter().any(is_crl_flag) {
        variables.push(("ETCD_CLIENT_CRL_FILE", paths.client_crl().display().to_string()));
    }
    // Without a name to check, the peer port accepts the relations' certificates too.
    let is_peer_crl_flag =
        |word: &String| word.trim_start_matches('-').starts_with("peer-crl-file");
    if verifies_clients
        && security.member_name.is_none()
        && !options.extra_args.iter().any(is_peer_crl_flag)
    {
        variables.push(("ETCD_PEER_CRL_FILE", paths.client_crl().display().to_string()));
    }
    variables
}

/// Formats a systemd environment file. Values are quoted to preserve spaces.
pub(crate) fn environment_file(about: &str, variables: &Variables) -> String {
    let mut text = format!("# Written by the charm. {about}\n");
    for (name, value) in variables {
        let value = value.replace('\\', "\\\\").replace('"', "\\\"").replace('$', "\\$");
        writeln!(text, "{name}=\"{value}\"").expect("writing to a String cannot fail");
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    use juju::Config;

    fn settings(json: &str, address: &str, role: Role) -> Settings {
        with_tls(json, address, role, &Security::default())
    }

    fn with_tls(json: &str, address: &str, role: Role, security: &Security) -> Settings {
        let options = Options::read(&Config::from_config(serde_json::from_str(json).unwrap()));
        let host = Some(address.to_owned());
        let addresses = Addresses {
            peer_bind: host.clone(),
            peer: host.clone(),
            client_bind: host.clone(),
            client: host,
            ..Addresses::default()
        };
        let paths = Paths::new("/", "/charm", "etcd-0");
        let data = paths.data();
        let reach = Connectivity { addresses: &addresses, security, zone: None };
        Settings::new(&paths, &options.unwrap(), &reach, &data, "T", &role, BTreeSet::new())
            .unwrap()
    }

    fn in_phase(phase: Phase) -> Security {
        let member_name = Some("etcd.member".to_owned());
        Security { phase: Some(phase), member_name, ..Security::default() }
    }

    #[test]
    fn each_phase_listens_on_and_advertises_its_schemes() {
        for (phase, listens, told) in [
            (Phase::Plain, "http://0.0.0.0:2379", "http://10.0.0.1:2379"),
            (Phase::Both, "http://0.0.0.0:2379,https://0.0.0.0:2379", "http://10.0.0.1:2379"),
            (Phase::Moved, "http://0.0.0.0:2379,https://0.0.0.0:2379", "https://10.0.0.1:2379"),
            (Phase::Tls, "https://0.0.0.0:2379", "https://10.0.0.1:2379"),
        ] {
            let settings = with_tls("{}", "10.0.0.1", Role::Join, &in_phase(phase));
            assert_eq!(settings.member["ETCD_LISTEN_CLIENT_URLS"], listens);
            assert_eq!(settings.member["ETCD_ADVERTISE_CLIENT_URLS"], told);
            let peer = settings.member["ETCD_LISTEN_PEER_URLS"].replace(":2380", ":2379");
            assert_eq!(peer, listens);
            assert_eq!(settings.peer_url, told.replace(":2379", ":2380"));
            let has_certificate = settings.member.contains_key("ETCD_CERT_FILE");
            assert_eq!(has_certificate, phase.accepts_tls());
        }
    }

    #[test]
    fn members_always_need_certificates_and_clients_only_when_configured() {
        let of = |json: &str| with_tls(json, "h", Role::Join, &in_phase(Phase::Tls)).member;
        assert_eq!(of("{}")["ETCD_PEER_CLIENT_CERT_AUTH"], "true");
        assert_eq!(of("{}")["ETCD_PEER_CERT_ALLOWED_CN"], "etcd.member");
        // As in etcd, setting this file alone would require client certificates.
        assert!(!of("{}").contains_key("ETCD_TRUSTED_CA_FILE"));
        let demanding = of(r#"{"client-cert-auth":true}"#);
        assert_eq!(demanding["ETCD_CLIENT_CERT_AUTH"], "true");
        assert_eq!(demanding["ETCD_TRUSTED_CA_FILE"], "/etc/quorate/etcd-0/tls/trust.pem");
        assert_eq!(demanding["ETCD_CERT_FILE"], demanding["ETCD_KEY_FILE"]);
    }

    #[test]
    fn under_authentication_the_client_port_has_its_own_trust_file() {
        let security = Security { identifies_users: true, ..in_phase(Phase::Tls) };
        let of = |json: &str| with_tls(json, "h", Role::Join, &security).member;
        assert!(of("{}")["ETCD_TRUSTED_CA_FILE"].ends_with("/tls/client-trust.pem"));
        assert!(of("{}")["ETCD_PEER_TRUSTED_CA_FILE"].ends_with("/tls/trust.pem"));
        assert_eq!(of("{}")["ETCD_CLIENT_CERT_OPTIONAL"], "true");
        assert!(!of(r#"{"client-cert-auth":true}"#).contains_key("ETCD_CLIENT_CERT_OPTIONAL"));
    }

    #[test]
    fn only_the_bootstrap_unit_sets_an_initial_cluster() {
        let bootstrap_unit = settings("{}", "10.0.0.1", Role::Bootstrap).bootstrap_env();
        assert!(
            bootstrap_unit.contains("ETCD_INITIAL_CLUSTER=\"etcd-0=http://10.0.0.1:2380\"\n"),
            "{bootstrap_unit}"
        );
        assert!(
            bootstrap_unit.contains("ETCD_INITIAL_CLUSTER_STATE=\"new\"\n"),
            "{bootstrap_unit}"
        );
        let joining_member = settings("{}", "10.0.0.1", Role::Join).bootstrap_env();
        assert!(!joining_member.contains("ETCD_INITIAL_CLUSTER="), "{joining_member}");
        assert!(
            joining_member.contains("ETCD_INITIAL_CLUSTER_STATE=\"existing\"\n"),
            "{joining_member}"
        );
    }

    #[test]
    fn role_change_does_not_need_a_restart() {
        let bootstrap_unit = settings("{}", "10.0.0.1", Role::Bootstrap);
        assert_eq!(
            bootstrap_unit.member_env(),
            settings("{}", "10.0.0.1", Role::Join).member_env()
        );
    }

    #[test]
    fn listening_follows_the_option_and_the_address_family() {
        let listen = |json: &str, address: &str| {
            settings(json, address, Role::Join).member["ETCD_LISTEN_CLIENT_URLS"].clone()
        };
        assert_eq!(listen("{}", "10.0.0.1"), "http://0.0.0.0:2379");
        assert_eq!(listen("{}", "fd00::1"), "http://[::]:2379");
        let bound = r#"{"bind-to-all-interfaces":false}"#;
        assert_eq!(listen(bound, "10.0.0.1"), "http://10.0.0.1:2379");
        assert_eq!(listen(bound, "fd00::1"), "http://[fd00::1]:2379");
    }

    #[test]
    fn extra_flags_are_one_quoted_variable() {
        let env = settings(r#"{"extra-args":"--a=1  --b 2"}"#, "h", Role::Join).member_env();
        assert!(env.contains("QUORATE_ARGS=\"--a=1 --b 2\"\n"), "{env}");
    }

    #[test]
    fn unit_file_has_no_unfilled_placeholder() {
        let paths = Paths::new("/m/1", "/charm", "etcd-0");
        let unit = settings("{}", "h", Role::Join).unit_file(&paths);
        let is_open = |word: &str| word.starts_with(|c: char| c.is_ascii_uppercase());
        assert!(!unit.split('@').skip(1).any(is_open), "{unit}");
        for line in [
            "Type=notify",
            "Restart=always",
            "EnvironmentFile=/m/1/etc/quorate/etcd-0/member.env",
            "ExecStart=/m/1/opt/quorate/etcd-0/current/quorate $QUORATE_ARGS",
            "RuntimeDirectory=quorate-etcd-0",
            "ProtectSystem=strict",
            "RequiresMountsFor=/var/lib/quorate/etcd-0",
        ] {
            assert!(unit.lines().any(|found| found == line), "{line} is missing:\n{unit}");
        }
    }

    #[test]
    fn member_with_storage_waits_for_its_owner_marker() {
        let paths = Paths::new("/", "/charm", "etcd-0");
        let mut settings = settings("{}", "h", Role::Join);
        assert!(!settings.unit_file(&paths).contains("ExecStartPre="), "it has no storage");
        settings.data_dir = "/data/0/quorate".into();
        let unit = settings.unit_file(&paths);
        let wait = unit.lines().find(|line| line.starts_with("ExecStartPre=+")).unwrap();
        assert!(wait.ends_with(" /data/0/quorate.owner"), "{wait}");
        assert!(unit.lines().any(|line| line == "RequiresMountsFor=/data/0/quorate"), "{unit}");
    }
}
