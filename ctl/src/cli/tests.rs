//! Checks the parser against the command lines of etcdctl and etcdutl.

use std::time::Duration;

use super::*;
use crate::cli::tool::complete;
use crate::flags::{NO_TIMEOUT, options};

/// The flags of every etcdctl command from 3.4 to 3.7, as `name:type`. `s` is a string, `b` a boolean, `i` a signed and
/// `u` an unsigned integer, `d` a duration.
const GLOBAL: &str = "endpoints:s debug:b write-out:s w:s hex:b dial-timeout:d command-timeout:d \
    keepalive-time:d keepalive-timeout:d max-request-bytes:i max-recv-bytes:i insecure-transport:b \
    insecure-discovery:b insecure-skip-tls-verify:b cert:s key:s cacert:s user:s password:s auth-jwt-token:s \
    discovery-srv:s d:s discovery-srv-name:s";

/// The commands of etcdctl and etcdutl from 3.4 to 3.7: name, arguments, flags.
/// The two commands that docs/reference/quoratectl.md lists as missing are left out.
const COMMANDS: &[(&str, &str, &str)] = &[
    ("alarm disarm", "", ""),
    ("alarm list", "", ""),
    ("auth disable", "", ""),
    ("auth enable", "", ""),
    ("auth status", "", ""),
    ("check datascale", "ignored", "load:s prefix:s auto-compact:b auto-defrag:b"),
    ("check perf", "ignored", "load:s prefix:s auto-compact:b auto-defrag:b"),
    ("check v2store", "--data-dir=x ignored", "data-dir:s wal-dir:s timeout:d"),
    ("compaction", "1", "physical:b"),
    ("completion", "bash", "no-descriptions:b timeout:d"),
    ("defrag", "ignored", "cluster:b data-dir:s timeout:d"),
    ("del", "x", "prefix:b prev-kv:b from-key:b range:b"),
    ("downgrade cancel", "ignored", ""),
    ("downgrade enable", "3.6", ""),
    ("downgrade validate", "3.6", ""),
    ("elect", "x", "listen:b l:b"),
    ("endpoint hashkv", "ignored", "cluster:b rev:i"),
    ("endpoint health", "ignored", "cluster:b"),
    ("endpoint status", "ignored", "cluster:b"),
    (
        "get",
        "x x ignored",
        "consistency:s order:s sort-by:s limit:i prefix:b from-key:b rev:i keys-only:b count-only:b \
         print-value-only:b min-create-rev:i max-create-rev:i min-mod-rev:i max-mod-rev:i stream:b",
    ),
    ("hash", "x", "timeout:d"),
    ("hashkv", "x", "rev:i timeout:d"),
    ("iterate-bucket", "x x", "limit:u decode:b timeout:d"),
    ("lease grant", "1", ""),
    ("lease keep-alive", "1", "once:b"),
    ("lease list", "ignored", ""),
    ("lease revoke", "1", ""),
    ("lease timetolive", "1", "keys:b"),
    ("list-bucket", "x", "timeout:d"),
    ("lock", "x", "ttl:i"),
    (
        "make-mirror",
        "x",
        "prefix:s rev:i max-txn-ops:u dest-prefix:s no-dest-prefix:b dest-cert:s dest-key:s dest-cacert:s \
         dest-insecure-transport:b dest-user:s dest-password:s",
    ),
    ("member add", "x", "peer-urls:s learner:b"),
    ("member list", "ignored", "consistency:s"),
    ("member promote", "1", ""),
    ("member remove", "1", ""),
    ("member update", "1", "peer-urls:s"),
    (
        "migrate",
        "--data-dir=x --target-version=3.6 ignored",
        "data-dir:s target-version:s force:b timeout:d",
    ),
    ("move-leader", "1", ""),
    ("options", "", ""),
    ("put", "x x ignored", "lease:s prev-kv:b ignore-value:b ignore-lease:b"),
    ("role add", "x", ""),
    ("role delete", "x", ""),
    ("role get", "x", ""),
    ("role grant-permission", "x read x", "prefix:b from-key:b"),
    ("role list", "", ""),
    ("role revoke-permission", "x x", "prefix:b from-key:b"),
    (
        "snapshot restore",
        "x",
        "data-dir:s wal-dir:s initial-cluster:s initial-cluster-token:s initial-advertise-peer-urls:s name:s \
         skip-hash-check:b bump-revision:u mark-compacted:b initial-memory-map-size:u timeout:d",
    ),
    ("snapshot save", "x", ""),
    ("snapshot status", "x", "timeout:d"),
    ("txn", "", "interactive:b i:b"),
    ("user add", "x", "interactive:b new-user-password:s no-password:b"),
    ("user delete", "x", ""),
    ("user get", "x", "detail:b"),
    ("user grant-role", "x x", ""),
    ("user list", "", ""),
    ("user passwd", "x", "interactive:b"),
    ("user revoke-role", "x x", ""),
    ("version", "ignored", "timeout:d"),
    ("watch", "x", "interactive:b i:b prefix:b rev:i prev-kv:b progress-notify:b"),
];

/// Every flag of `flags`, once for each way to write a value of its type.
fn spellings(flags: &str) -> Vec<String> {
    let mut words = Vec::new();
    for (name, kind) in flags.split_whitespace().map(|flag| flag.split_once(':').unwrap()) {
        let flag = format!("{}{name}", if name.len() == 1 { "-" } else { "--" });
        let values: &[&str] = match kind {
            "s" => &["", "-x", "get"],
            "b" => {
                &["1", "t", "T", "TRUE", "True", "true", "0", "f", "F", "FALSE", "False", "false"]
            }
            "i" => &["0", "-1", "+1", "0x1F", "0b1", "017", "1_000"],
            "u" => &["0", "0x1F", "0b1", "017", "1_000"],
            _ => &["0", "-1s", "1h2m3.5s", ".5us"],
        };
        for value in values {
            if kind != "b" {
                words.extend([flag.clone(), (*value).to_owned()]);
            }
            // Go reads `-w=` as the value `=`.
            if name.len() > 1 || !value.is_empty() {
                words.push(format!("{flag}={value}"));
            }
        }
        words.extend((kind == "b").then_some(flag));
    }
    words
}

fn read(words: &[&str]) -> Result<Tool, clap::Error> {
    read_in(program::QUORATECTL, &[], words)
}

fn read_in(
    program: &'static str,
    variables: &[(&str, &str)],
    words: &[&str],
) -> Result<Tool, clap::Error> {
    parse(&normalised(words.iter().map(OsString::from).collect()), &process(program, variables))
}

fn process(program: &'static str, variables: &[(&str, &str)]) -> Environment {
    let variables =
        variables.iter().map(|(name, value)| (OsString::from(name), OsString::from(value)));
    Environment { program, variables: variables.collect() }
}

#[test]
fn every_flag_of_etcds_tools_is_accepted_in_every_spelling_and_position() {
    for (command, arguments, own) in COMMANDS {
        let flags = [spellings(GLOBAL), spellings(own)].concat();
        let names: Vec<&str> = command.split(' ').collect();
        for place in 0..=names.len() {
            let mut words = vec!["x"];
            words.extend(&names[..place]);
            words.extend(flags.iter().map(String::as_str));
            words.extend(&names[place..]);
            words.extend(arguments.split_whitespace());
            words.push("--debug=false");
            if let Err(error) = read(&words) {
                panic!("{command}, with the flags after {place} words: {error}");
            }
        }
    }
}

#[test]
fn abbreviations_of_etcdctl_are_not_made_ambiguous_by_our_commands() {
    for line in [
        "x s save f",
        "x t",
        "x u list",
        "x us list",
        "x r list",
        "x au status",
        "x comp 1",
        "x li f",
    ] {
        assert!(read(&Vec::from_iter(line.split(' '))).is_ok(), "{line}");
    }
}

#[test]
fn help_takes_a_boolean_value() {
    assert!(read(&["x", "--help=false", "get", "k"]).is_ok());
    let error = read(&["x", "get", "-h=true"]).err().unwrap();
    assert_eq!(error.kind(), ErrorKind::DisplayHelp);
}

#[test]
fn zero_limits_mean_what_they_mean_in_etcdctl() {
    let words =
        ["x", "get", "k", "--dial-timeout=0", "--keepalive-timeout=0", "--max-request-bytes=0"];
    let global = read(&words).unwrap().global;
    assert_eq!(
        (global.dial_timeout, global.keepalive_timeout),
        (NO_TIMEOUT, Duration::from_secs(20))
    );
    assert_eq!(global.max_request_bytes, 2 << 20);
}

#[test]
fn etcds_offline_commands_read_no_variables() {
    let variables =
        [("ETCDCTL_API", "2"), ("ETCDCTL_WRITE_OUT", "json"), ("ETCDCTL_DIAL_TIMEOUT", "x")];
    assert_eq!(process(program::ETCDUTL, &variables).api(), None);
    let status = ["x", "snapshot", "status", "f"];
    let tool = read_in(program::ETCDUTL, &variables, &status).unwrap();
    assert_eq!((tool.global.write_out.as_str(), tool.warnings.len()), ("simple", 0));
    for (name, words) in
        [(program::QUORATECTL, &status[..]), ("etcdctl", &["x", "defrag", "--data-dir="][..])]
    {
        assert_eq!(read_in(name, &variables[1..], words).unwrap().global.write_out, "json");
    }
}

#[test]
fn an_invalid_variable_causes_a_warning_and_never_turns_tls_off() {
    let variables = [
        ("ETCDCTL_DIAL_TIMEOUT", "5"),
        ("ETCDCTL_INSECURE_TRANSPORT", "no"),
        ("ETCDCTL_INSECURE_SKIP_TLS_VERIFY", "yes"),
        ("ETCDCTL_CACERT", ""),
    ];
    let Tool { global, warnings, .. } = read_in("etcdctl", &variables, &["x", "get", "k"]).unwrap();
    assert!(!global.insecure_transport && !global.insecure_skip_tls_verify);
    assert_eq!((global.dial_timeout, global.cacert), (Duration::from_secs(2), None));
    assert_eq!(warnings.len(), 3, "{warnings:?}");
}

#[test]
fn only_the_endpoint_commands_read_the_cluster_variable() {
    let variables = [("ETCDCTL_CLUSTER", "true")];
    for (line, expected) in [
        ("x -w json endpoint health", true),
        ("x endpoint health --cluster=false", false),
        ("x defrag", false),
    ] {
        let tool = read_in("etcdctl", &variables, &Vec::from_iter(line.split(' '))).unwrap();
        assert_eq!(format!("{:?}", tool.command).contains("cluster: true"), expected, "{line}");
    }
}

#[test]
fn flags_without_an_effect_cause_a_warning() {
    let tool = read(&["x", "--timeout", "1s", "-w", "", "snapshot", "restore", "f"]).unwrap();
    assert_eq!((tool.global.write_out.as_str(), tool.warnings.len()), ("simple", 2));
    assert!(read(&["x", "get", "k", "--timeout", "1s"]).is_err());
}

#[test]
fn clap_definition_is_valid() {
    definition().debug_assert();
    complete().debug_assert();
}

#[test]
fn flags_are_accepted_anywhere_and_the_last_one_wins() {
    let words = ["x", "-w", "json", "--endpoints=a:1,b:2", "get", "k", "-wfields", "--hex=0"];
    let tool = read(&words).unwrap_or_else(|error| panic!("{error}"));
    assert_eq!(tool.global.endpoints, ["a:1", "b:2"]);
    assert_eq!((tool.global.write_out.as_str(), tool.global.hex), ("fields", false));
}

#[test]
fn endpoints_before_and_after_the_command_are_merged() {
    let tool = read(&["x", "--endpoints=a:1", "get", "k", "--endpoints=b:2"]);
    assert_eq!(tool.unwrap_or_else(|error| panic!("{error}")).global.endpoints, ["a:1", "b:2"]);
}

#[test]
fn negative_numbers_are_values_and_command_prefixes_are_accepted() {
    for words in [&["x", "get", "a", "--limit", "-1"][..], &["x", "mem", "list"]] {
        assert!(read(words).is_ok(), "{words:?}");
    }
}

#[test]
fn global_flags_can_be_listed() {
    let text = options();
    assert!(text.contains("--endpoints") && text.contains("--keepalive-time"), "{text}");
}
