//! Whatever etcd 3.4 to 3.7 accepts is accepted, unless ignoring it is unsafe.

use std::collections::BTreeSet;

use super::*;
use crate::config::flags::{GROUPS, Group};

const FLAGS: &str = include_str!("etcd_flags.txt");

/// The list `ignored` in etcdmain/config.go.
const OBSOLETE: &str = "\
    cluster-active-size cluster-remove-delay cluster-sync-interval config force max-result-buffer \
    max-retry-attempts peer-heartbeat-interval peer-election-timeout retry-interval snapshot v vv \
    test.coverprofile test.outputdir";

/// Flags of a text type with which etcd does not start if they are empty.
const NEVER_EMPTY: [&str; 5] =
    ["name", "logger", "log-output", "log-outputs", "experimental-auto-compaction-retention"];

/// The flags of `grpc-proxy start`, from etcdmain/grpc_proxy.go, by their type in Go.
const PROXY_TEXTS: &str = "\
    listen-addr discovery-srv discovery-srv-name metrics-addr advertise-client-url resolver-prefix \
    namespace data-dir cert key cacert cert-file key-file trusted-ca-file listen-cipher-suites \
    client-crl-file tls-min-version tls-max-version experimental-leasing-prefix";
const PROXY_BOOLS: &str = "\
    insecure-discovery permit-without-stream enable-pprof insecure-skip-tls-verify auto-tls \
    experimental-serializable-ordering experimental-enable-grpc-logging debug";
const PROXY_DURATIONS: &str = "\
    endpoints-auto-sync-interval dial-keepalive-time dial-keepalive-timeout \
    grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout";
const PROXY_INTS: &str = "resolver-ttl max-send-bytes max-recv-bytes";
const PROXY_UINTS: &str = "self-signed-cert-validity max-concurrent-streams";

fn rows() -> impl Iterator<Item = Vec<&'static str>> {
    FLAGS.lines().filter(|line| !line.starts_with('#')).map(|line| line.split(' ').collect())
}

fn of_line(line: &str) -> Config {
    of_args(&line.split(' ').collect::<Vec<_>>())
}

/// Asserts that the settings are recognized and accepted as flags, as variables and in a file.
fn assert_accepted(settings: &[(&str, &str)]) {
    let (mut args, mut names, mut file) = (Vec::new(), Vec::new(), Vec::new());
    for (name, value) in settings {
        args.push(format!("--{name}={value}"));
        names.push(format!("ETCD_{}", name.to_uppercase().replace('-', "_")));
        file.push(format!("{name}: '{value}'"));
    }
    let args: Vec<&str> = args.iter().map(String::as_str).collect();
    let variables: Vec<(&str, &str)> =
        names.iter().zip(settings).map(|(name, (_, value))| (name.as_str(), *value)).collect();
    for outcome in [
        run(&args, &[], &[]),
        run(&[], &variables, &[]),
        run(&["--config-file=f"], &[], &[("f", file.join("\n").as_str())]),
    ] {
        let Ok(Request::Start(config)) = &outcome else { panic!("{settings:?}: {outcome:?}") };
        let is_unknown = config.warnings.iter().any(|line| line.starts_with("unrecognized"));
        assert!(!is_unknown, "{:?}", config.warnings);
    }
}

/// A flag that is neither etcd's nor marked as ours is a typo, here or in the tables.
#[test]
fn the_tables_hold_the_flags_of_etcd_and_the_extensions() {
    let of_etcd = GROUPS.into_iter().filter(|(group, _)| *group != Group::Quorate);
    let known: BTreeSet<&str> = of_etcd.flat_map(|(_, flags)| flags).map(|it| it.name).collect();
    assert_eq!(known, rows().map(|row| row[0]).collect::<BTreeSet<_>>());
}

#[test]
fn every_flag_of_etcd_takes_a_typical_value() {
    for row in rows() {
        let typical = match row[1] {
            "bool" => "true",
            "duration" => "1m",
            "urls" => "http://127.0.0.1:1",
            "string" | "strings" => "word",
            _ => "10",
        };
        let mut settings = vec![(row[0], row.get(2).copied().unwrap_or(typical))];
        settings.extend(row.iter().skip(3).map(|other| other.split_once('=').unwrap()));
        assert_accepted(&settings);
    }
}

#[test]
fn every_flag_of_etcd_takes_the_extreme_values_of_its_type() {
    let checked_by_etcd = ["heartbeat-interval", "election-timeout", "compact-hash-check-time"];
    for row in rows() {
        let name = row[0];
        let values: &[&str] = match row[1] {
            _ if checked_by_etcd.contains(&name.trim_start_matches("experimental-")) => &[],
            "string" | "strings" | "urls" if !NEVER_EMPTY.contains(&name) => &[""],
            "duration" => &["0", "-1s"],
            "int" | "int64" => &["0", "-1", "9223372036854775807"],
            "uint" | "uint64" => &["0", "18446744073709551615"],
            "uint32" => &["0", "4294967295"],
            _ => &[],
        };
        // etcd requires the advertised URL even with an empty listen URL.
        let needed = (name == "listen-client-urls").then_some(("advertise-client-urls", ""));
        for value in values {
            assert_accepted(&[(name, *value)].into_iter().chain(needed).collect::<Vec<_>>());
        }
    }
}

#[test]
fn obsolete_flags_are_ignored_with_a_warning() {
    for name in OBSOLETE.split(' ') {
        for line in [format!("-{name} --name a"), format!("--name a --{name}=x")] {
            let config = of_line(&line);
            assert_eq!((config.name.as_str(), config.warnings.len()), ("a", 1), "{line}");
        }
    }
    assert!(of_line("--config=/x").warnings[0].ends_with("did you mean --config-file?"));
}

#[test]
fn settings_without_effect_cause_a_warning() {
    for (line, expected) in [
        ("--logger=capnslog", "--logger has no effect"),
        ("--log-output=stdout --log-outputs=stderr", "--log-outputs takes precedence"),
        ("--log-level=warning", "using warn"),
        ("--metrics=all", "using basic"),
        ("--listen-peer-urls=", "using http://localhost:2380"),
        ("--data-dir=", "the data directory is default.etcd"),
        ("--enable-log-rotation --log-outputs=stdout,stderr", "nothing is rotated"),
        ("--auto-compaction-retention=-1h", "auto compaction is off"),
        ("--auto-compaction-retention=10000000", "auto compaction is off"),
        ("--auto-compaction-mode=revision --auto-compaction-retention=1s", "1000000000 revisions"),
        ("--auth-token=simple,ttl=5m", "no effect on simple tokens"),
        ("--auth-token=jwt,sign-method=HS256,priv-key=k,kid=1", "kid has no effect"),
        ("--auth-token=jwt,sign-method=HS256,priv-key=k,ttl=0s", "using 1s"),
        ("--cert-file=c", "no effect without --key-file"),
        ("--peer-cert-allowed-cn=a --peer-cert-allowed-hostname=b", "has no effect"),
        ("--discovery=http://a:1/t --listen-client-urls=http://127.0.0.1:1", "localhost is"),
    ] {
        let warnings = of_line(line).warnings;
        assert!(warnings.len() == 1 && warnings[0].contains(expected), "{line}: {warnings:?}");
    }
}

#[test]
fn empty_advertised_urls_are_refused_for_a_member_that_announces_them() {
    for flag in ["--initial-advertise-peer-urls", "--advertise-client-urls"] {
        for joining in ["--join-seeds=http://127.0.0.1:1", "--self-healing"] {
            let (line, _) = refused(&[format!("{flag}=").as_str(), joining], &[], &[]);
            assert!(line.starts_with(&format!("{flag} is empty")), "{line}");
        }
    }
}

#[test]
fn unusual_spellings_mean_what_they_mean_in_etcd() {
    assert_eq!(of_line("--log-output=stdout").log.outputs, [LogOutput::Stdout]);
    assert_eq!(of_line("--version=0 --name=a").name, "a");
    assert_eq!(of_line("--listen-metrics-urls=unix://a:1").urls.listen_metrics.len(), 1);
    let named = config(&["--config-file="], &[("ETCD_CONFIG_FILE", "f")], &[("f", "name: a")]);
    assert_eq!(named.name, "a");
    assert_eq!(of_file("x: &x {name: a}\ny: &y {name: b}\n<<: [*x, *y]\n").name, "a");
}

#[test]
fn feature_gates_may_be_repeated_and_set_by_stage() {
    let is_on = |line: &str| of_line(line).checks.initial;
    assert!(is_on("--feature-gates=InitialCorruptCheck=false,InitialCorruptCheck=true"));
    assert!(is_on("--feature-gates=InitialCorruptCheck=true --feature-gates=AllAlpha=false"));
    assert!(is_on("--feature-gates=AllAlpha=true") && !is_on("--feature-gates=AllBeta=true"));
    assert!(!is_on("--feature-gates=AllAlpha=true --experimental-initial-corrupt-check=false"));
}

#[test]
fn default_initial_cluster_counts_as_unset_for_a_member_that_bootstraps() {
    let default = "--name=a --initial-cluster=default=http://localhost:2380";
    let config = of_line(&format!("{default} --initial-advertise-peer-urls=http://10.0.0.1:1"));
    assert_eq!((config.check_bootstrap(), config.initial_members.len()), (Ok(()), 1));
    assert!(of_line(&format!("{default} --discovery-srv=example.com")).discovery.is_some());
    for line in [format!("{default} --proxy=on"), format!("{default} --self-healing")] {
        assert_eq!(of_line(&line).initial_members[0].name, "default", "{line}");
    }
}

/// The keys of etcd's configuration file that are not named as their flags are.
#[test]
fn every_nested_file_key_of_etcd_is_recognized() {
    let security = "cert-file: c, key-file: k, client-cert-file: c, client-key-file: k, \
                    client-cert-auth: true, trusted-ca-file: ca, auto-tls: false";
    let config = of_file(&format!(
        "client-transport-security: {{{security}, allowed-hostname: [a]}}\n\
         peer-transport-security: {{{security}, allowed-cn: [a], allowed-hostname: [], \
         skip-client-san-verification: true}}\n\
         socket-options: {{reuse-port: true, reuse-address: true}}\n\
         experimental-snapshot-catch-up-entries: 7\n\
         discovery-config: {{token: t, client: {{endpoints: ['a:1'], request-timeout: 1000000000, \
         dial-timeout: 1000000000, keepalive-time: 0, keepalive-timeout: 0, \
         secure: {{cert: c, key: k, cacert: ca, insecure-transport: false, \
         insecure-skip-tls-verify: false}}, auth: {{username: u, password: p}}}}}}\n"
    ));
    let is_unknown = config.warnings.iter().any(|line| line.starts_with("unrecognized"));
    assert!(!is_unknown, "{:?}", config.warnings);
    let Some(Discovery::Keys(keys)) = config.discovery else { panic!("no v3 discovery") };
    assert_eq!((keys.user.as_deref(), keys.pair.is_some()), (Some("u:p"), true));
}

#[test]
fn every_flag_of_etcds_proxies_is_accepted_before_and_after_start() {
    let gateway = "listen-addr discovery-srv discovery-srv-name trusted-ca-file";
    for (proxy, names, value) in [
        ("gateway", gateway, ""),
        ("gateway", "endpoints", "a:1,"),
        ("gateway", "insecure-discovery", "true"),
        ("gateway", "retry-delay", "-1s"),
        ("grpc-proxy", "endpoints", "a:1,"),
        ("grpc-proxy", PROXY_TEXTS, ""),
        ("grpc-proxy", PROXY_BOOLS, "true"),
        ("grpc-proxy", PROXY_DURATIONS, "-1s"),
        ("grpc-proxy", PROXY_INTS, "-1"),
        ("grpc-proxy", PROXY_UINTS, "0"),
    ] {
        for name in names.split(' ') {
            let flag = format!("--{name}={value}");
            for args in [[proxy, "start", flag.as_str()], [proxy, flag.as_str(), "start"]] {
                let outcome = run(&args, &[], &[]);
                let is_started = matches!(outcome, Ok(Request::Gateway(_) | Request::GrpcProxy(_)));
                assert!(is_started, "{args:?}: {outcome:?}");
            }
        }
    }
}
