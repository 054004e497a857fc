//! Certificates, and the ports they belong to.

use super::*;

#[test]
fn certificate_flags_apply_only_to_their_own_port() {
    let config = of_args(&[
        "--listen-client-urls=https://127.0.0.1:1",
        "--advertise-client-urls=https://127.0.0.1:1",
        "--cert-file=c.pem",
        "--key-file=k.pem",
        "--trusted-ca-file=ca.pem",
        "--client-cert-auth",
        "--peer-cert-allowed-cn=a,b",
        "--peer-auto-tls",
        "--listen-peer-urls=https://127.0.0.1:2",
        "--peer-skip-client-san-verification",
        "--self-signed-cert-validity=3",
        "--tls-min-version=TLS1.3",
    ]);
    let warning = "--peer-cert-allowed-cn is not enforced because no client certificate is requested; set \
     --peer-trusted-ca-file or --peer-client-cert-auth";
    assert_eq!(config.warnings, [warning]);
    let client = config.certificates.client.expect("given");
    let pair = KeyPair { cert: "c.pem".into(), key: "k.pem".into() };
    assert_eq!(client.shown, Some(CertificateSource::Files(pair)));
    assert_eq!(client.trusted_ca.as_deref(), Some(Path::new("ca.pem")));
    assert!(client.names_users);
    assert_eq!(client.policy.min, tls::Version::Tls13);
    let peer = config.certificates.peer.expect("given");
    let directory = "default.etcd/fixtures/peer".into();
    let hosts = vec!["127.0.0.1".to_owned()];
    assert_eq!(peer.shown, Some(CertificateSource::Made { directory, hosts, years: 3 }));
    assert!(!peer.names_users && !peer.checks_origin);
    assert_eq!(peer.policy.allowed_cn, ["a", "b"]);
}

#[test]
fn deprecated_ca_flags_require_client_certificates() {
    let config = of_args(&["--cert-file=c", "--key-file=k", "--ca-file=ca"]);
    let client = config.certificates.client.expect("given");
    assert!(client.names_users);
    assert_eq!(client.trusted_ca.as_deref(), Some(Path::new("ca")));
}

#[test]
fn unused_certificate_causes_a_warning() {
    let warnings = of_args(&["--cert-file=c", "--key-file=k", "--client-cert-auth"]).warnings;
    let place =
        "--listen-client-urls has http://localhost:2379: connections to it are not encrypted";
    let expected = [
        format!("{place}, --cert-file is not used"),
        format!("{place}, --client-cert-auth does not apply to them"),
    ];
    assert_eq!(warnings, expected);
    let warnings = of_args(&["--client-cert-auth", "--client-crl-file=x"]).warnings;
    assert_eq!(warnings.len(), 3, "{warnings:?}");
    assert_eq!(warnings[2], "--client-crl-file has no effect without --cert-file and --key-file");
}

#[test]
fn certificate_restrictions_without_client_auth_cause_a_warning() {
    let listen = "--listen-peer-urls=https://127.0.0.1:1";
    let given = [listen, "--peer-cert-file=c", "--peer-key-file=k", "--peer-crl-file=x"];
    let of = |more: &[&str]| of_args(&[&given[..], more].concat()).warnings;
    let keeps_out = |warnings: Vec<String>| {
        let told = warnings.into_iter().filter(|text| text.contains("is not enforced"));
        told.map(|text| text.split(' ').next().unwrap_or_default().to_owned()).collect::<Vec<_>>()
    };
    let flags = ["--peer-crl-file", "--peer-cert-allowed-cn"];
    assert_eq!(keeps_out(of(&["--peer-cert-allowed-cn=m"])), flags);
    assert!(keeps_out(of(&["--peer-cert-allowed-cn=m", "--peer-trusted-ca-file=a"])).is_empty());
    assert!(keeps_out(of(&["--peer-cert-allowed-cn=m", "--peer-client-cert-auth"])).is_empty());
}

#[test]
fn one_address_may_be_listed_with_and_without_tls() {
    let both = "http://127.0.0.1:1,https://127.0.0.1:1";
    let listen = format!("--listen-client-urls={both}");
    let config = of_args(&[
        &listen,
        "--advertise-client-urls=http://127.0.0.1:1",
        "--cert-file=c",
        "--key-file=k",
    ]);
    assert!(config.warnings.is_empty(), "{:?}", config.warnings);
    assert_eq!(config.urls.listen_client.len(), 2);
}

#[test]
fn versions_and_suites_are_checked() {
    let (line, _) = refused(&["--cipher-suites=TLS_NOPE"], &[], &[]);
    assert!(line.starts_with("invalid value \"TLS_NOPE\" for flag --cipher-suites: "), "{line}");
    let (line, _) = refused(&["--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2"], &[], &[]);
    assert!(line.starts_with("minimum TLS version TLS1.3 is higher than the maximum"), "{line}");
}

#[test]
fn unsupported_suites_are_skipped_with_one_warning() {
    let old = "TLS_RSA_WITH_AES_128_GCM_SHA256";
    let flag = format!("--cipher-suites={old},TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256");
    let config = of_args(&[&flag, "--peer-auto-tls", "--listen-peer-urls=https://127.0.0.1:2"]);
    let [warning] = &config.warnings[..] else { panic!("{:?}", config.warnings) };
    assert!(warning.contains("--cipher-suites") && warning.contains(old), "{warning}");
    assert_eq!(config.certificates.peer.expect("given").policy.cipher_suites.len(), 1);
    let warnings = of_args(&[&format!("--cipher-suites={old}")]).warnings;
    assert!(warnings[0].contains("using the default suites"), "{warnings:?}");
}

#[test]
fn client_urls_may_be_unix_sockets() {
    let config = of_args(&[
        "--listen-client-urls=unix:///run/q.sock,http://127.0.0.1:1",
        "--advertise-client-urls=unix:///run/q.sock",
    ]);
    let files: Vec<_> = config.urls.listen_client.iter().filter_map(Url::socket_path).collect();
    assert_eq!(files, [Path::new("/run/q.sock")]);
}

#[test]
fn missing_certificate_files_stop_only_a_member_that_uses_them() {
    use crate::member::identify::certificates::Certificates as Loaded;

    let loads = |line: &str| {
        let config = of_args(&line.split(' ').collect::<Vec<_>>());
        let is_loaded = Loaded::open(&config.certificates).is_ok();
        assert_eq!(Loaded::check(&config.certificates).is_ok(), is_loaded, "{line}");
        is_loaded
    };
    let client = "--cert-file=absent --key-file=absent --advertise-client-urls=http://a:1";
    assert!(loads(client));
    for flag in ["listen-client-urls", "listen-client-http-urls", "listen-metrics-urls"] {
        assert!(!loads(&format!("{client} --{flag}=http://127.0.0.1:1,https://127.0.0.1:2")));
    }
    assert!(loads("--peer-client-cert-file=absent --peer-client-key-file=absent"));
    // Other members may have https peer URLs.
    assert!(!loads("--peer-cert-file=absent --peer-key-file=absent"));
    assert!(!loads("--peer-trusted-ca-file=absent"));
    let half = ["--cert-file=c", "--auto-tls", "--listen-metrics-urls=https://127.0.0.1:1"];
    assert_eq!(refused(&half, &[], &[]).0, "flag --cert-file also requires --key-file");
}
