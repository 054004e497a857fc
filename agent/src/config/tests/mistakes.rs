//! The error message for each configuration mistake.

use super::*;

#[test]
fn each_command_line_mistake_has_its_own_error() {
    let cases: &[(&[&str], u8, &str)] = &[
        (&["--bogus"], 2, "flag provided but not defined: --bogus; quorate --help lists the flags"),
        (
            &["--nane=a"],
            2,
            "flag provided but not defined: --nane; did you mean --name?; quorate --help lists \
             the flags",
        ),
        (&["--name"], 2, "flag needs an argument: --name"),
        (&["--config-file"], 2, "flag needs an argument: --config-file"),
        (&["extra"], 1, "\"extra\" is not a flag; quorate --help lists the flags"),
        (
            &["--pre-vote", "false"],
            1,
            "\"false\" is not a flag; join it to its flag, as in --pre-vote=false; quorate --help \
             lists the flags",
        ),
        (&["--name="], 2, "invalid value \"\" for flag --name: expected a name"),
        (
            &["--heartbeat-interval=abc"],
            2,
            "invalid value \"abc\" for flag --heartbeat-interval: expected a whole number of \
             milliseconds",
        ),
        (
            &["--heartbeat-interval=0"],
            2,
            "invalid value \"0\" for flag --heartbeat-interval: expected a whole number of \
             milliseconds from 1 to 50000",
        ),
        (
            &["--election-timeout=60000"],
            2,
            "invalid value \"60000\" for flag --election-timeout: expected a whole number of \
             milliseconds from 1 to 50000",
        ),
        (
            &["--election-timeout=300"],
            1,
            "--election-timeout[300ms] must be at least 5 times --heartbeat-interval[100ms]",
        ),
        (
            &["--pre-vote=maybe"],
            2,
            "invalid value \"maybe\" for flag --pre-vote: expected true or false",
        ),
        (
            &["--initial-cluster-state=foo"],
            2,
            "invalid value \"foo\" for flag --initial-cluster-state: expected new or existing",
        ),
        (
            &["--listen-peer-urls=foo"],
            2,
            "invalid value \"foo\" for flag --listen-peer-urls: a URL starts with http://, \
             https://, unix:// or unixs://: foo",
        ),
        (
            &["--listen-peer-urls=http://example.com:1"],
            2,
            "invalid value \"http://example.com:1\" for flag --listen-peer-urls: expected an IP \
             address or localhost to listen on in http://example.com:1",
        ),
        (
            &["--listen-peer-urls=https://127.0.0.1:1"],
            1,
            "flag --listen-peer-urls has https://127.0.0.1:1, but no TLS certificate is configured for it: \
             set --peer-cert-file and --peer-key-file, or --peer-auto-tls",
        ),
        (
            &["--other-peers-client-urls=unix://a:1"],
            1,
            "flag --other-peers-client-urls has unix://a:1: only http:// and https:// are accepted here",
        ),
        (
            &["--listen-client-urls=http://127.0.0.1:1"],
            1,
            "--advertise-client-urls is required when --listen-client-urls is set explicitly: \
             clients must be told an address that reaches this member (set by flag \
             --listen-client-urls)",
        ),
        (
            &["--advertise-client-urls=http://:1"],
            2,
            "invalid value \"http://:1\" for flag --advertise-client-urls: expected a reachable host in \
             http://:1",
        ),
        (
            &["--initial-cluster=a"],
            2,
            "invalid value \"a\" for flag --initial-cluster: expected name=url,name=url but \
             \"a\" has no =",
        ),
        (
            &["--auto-compaction-retention=abc"],
            2,
            "invalid value \"abc\" for flag --auto-compaction-retention: expected a number of \
             hours, or a duration such as 5m or 1h30m",
        ),
        (
            &["--auto-compaction-mode=revision", "--auto-compaction-retention=abc"],
            2,
            "invalid value \"abc\" for flag --auto-compaction-retention: expected a number of revisions, \
             because --auto-compaction-mode is revision",
        ),
        (
            &["--log-level=loud"],
            2,
            "invalid value \"loud\" for flag --log-level: expected debug, info, warn, error, \
             dpanic, panic or fatal",
        ),
        (
            &["--log-outputs=default,stdout"],
            2,
            "invalid value \"default,stdout\" for flag --log-outputs: default cannot be combined with other \
             outputs",
        ),
        (
            &["--log-outputs="],
            2,
            "invalid value \"\" for flag --log-outputs: expected stderr, stdout, systemd/journal or file \
             paths",
        ),
        (
            &["--compact-hash-check-time=0"],
            2,
            "invalid value \"0\" for flag --compact-hash-check-time: expected more than 0",
        ),
        (
            &["--max-learners=2", "--experimental-max-learners=3"],
            1,
            "flag --experimental-max-learners and flag --max-learners are the same setting but have \
             different values; keep only flag --max-learners",
        ),
    ];
    for (args, code, line) in cases {
        assert_eq!(refused(args, &[], &[]), ((*line).to_owned(), *code), "{args:?}");
    }
}

#[test]
fn each_environment_mistake_has_its_own_error() {
    let conflict = "environment variable ETCD_NAME conflicts with flag --name: unset one of them \
                    (a variable never overrides a flag, and is not silently ignored)";
    assert_eq!(refused(&["--name=a"], &[("ETCD_NAME", "a")], &[]), (conflict.to_owned(), 1));
    let value = "invalid value \"x\" for environment variable ETCD_HEARTBEAT_INTERVAL: expected a \
                 whole number of milliseconds";
    assert_eq!(refused(&[], &[("ETCD_HEARTBEAT_INTERVAL", "x")], &[]), (value.to_owned(), 1));
    let half = "environment variable ETCD_PEER_CERT_FILE also requires --peer-key-file";
    assert_eq!(refused(&[], &[("ETCD_PEER_CERT_FILE", "x")], &[]), (half.to_owned(), 1));
}

#[test]
fn each_config_file_mistake_has_its_own_error() {
    let cases = [
        (
            "heartbeat-interval: abc\n",
            "invalid value \"abc\" for key heartbeat-interval in q.yaml: expected a whole number \
             of milliseconds",
        ),
        (
            "name: {a: b}\n",
            "invalid value \"{a: b}\" for key name in q.yaml: expected a scalar or a list of scalars",
        ),
        (
            "peer-transport-security:\n  cert-file: x\n",
            "key peer-transport-security.cert-file in q.yaml also requires --peer-key-file",
        ),
        (
            "peer-transport-security:\n  auto-tls: true\n  allowed-cn: [x]\n  allowed-hostname: y\n",
            "allow either common names or host names, not both (see --tls-min-version, \
             --tls-max-version, --cipher-suites, --peer-cert-allowed-cn, \
             --peer-cert-allowed-hostname)",
        ),
        (
            "client-transport-security: 3\n",
            "invalid value \"3\" for key client-transport-security in q.yaml: expected a mapping",
        ),
        (
            "- a\n",
            "config file q.yaml: expected a mapping of flag names to values, such as name: node-1",
        ),
        (
            "quota-backend-bytes: 8 gigs\n",
            "invalid value \"8 gigs\" for key quota-backend-bytes in q.yaml: expected a size, such as \
             8589934592, 500MB or 2Gi",
        ),
    ];
    for (text, line) in cases {
        let refusal = refused(&["--config-file=q.yaml"], &[], &[("q.yaml", text)]);
        assert_eq!(refusal, (line.to_owned(), 1), "{text}");
    }
    let (line, code) = refused(&["--config-file=q.yaml"], &[], &[("q.yaml", "name: [\n")]);
    assert!(line.starts_with("config file q.yaml: ") && line.contains("line 2"), "{line}");
    assert!(code == 1 && !line.contains('\n'), "{line}");
    let missing = refused(&["--config-file=none"], &[], &[]);
    assert_eq!(
        missing,
        ("config file none: no such file; check the path, or use an absolute path".to_owned(), 1)
    );
}
