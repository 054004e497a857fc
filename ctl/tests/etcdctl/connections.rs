//! Unreachable servers, closed pipes, environment variables and TLS.

use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use quorate_tests::Suite;

use crate::site::{OURS, Site, complaint, missing};

pub fn add(suite: &mut Suite) {
    crate::add_cases!(
        suite,
        missing(),
        [
            the_second_endpoint_answers_for_the_first,
            a_server_that_is_away_is_named_in_one_line,
            who_stops_reading_ends_the_tool_without_a_word,
            values_beyond_the_limit_are_refused_before_they_are_sent,
            flags_win_over_variables_and_empty_ones_are_none,
            called_as_etcdctl_it_says_so,
            certificates_that_the_tool_makes_let_it_in
        ]
    );
}

/// An address on which nothing listens.
fn nobody() -> String {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string()
}

fn the_second_endpoint_answers_for_the_first() {
    let site = Site::start();
    let both = format!("{},{}", nobody(), site.endpoint);
    let output = site.run(&format!("ctl --endpoints {both} put a 1; ctl --endpoints {both} get a"));
    assert_eq!(output.stdout, b"OK\na\n1\n");
    let line = format!("ctl --command-timeout 200ms --endpoints {both} endpoint health");
    let output = site.run(&line);
    assert_eq!(
        (output.status.code(), complaint(&output)),
        (Some(1), "Error: unhealthy cluster".into())
    );
    assert!(String::from_utf8_lossy(&output.stdout).starts_with(&site.endpoint));
}

fn a_server_that_is_away_is_named_in_one_line() {
    let site = Site::start();
    let away = nobody();
    let cases = [("", 1), ("--user a:b --dial-timeout 200ms", 2)];
    for (flags, code) in cases {
        let line = format!("ctl --endpoints {away} --command-timeout 200ms {flags} get a");
        let output = site.run(&line);
        let expected = format!("Error: context deadline exceeded ({away}: Connection refused; ");
        assert!(complaint(&output).starts_with(&expected), "{}", complaint(&output));
        assert_eq!(output.status.code(), Some(code));
        assert_eq!(output.stderr.iter().filter(|&&byte| byte == b'\n').count(), 1);
    }
}

fn who_stops_reading_ends_the_tool_without_a_word() {
    let site = Site::start();
    let output = site.run(
        "head -c 1000000 /dev/zero | ctl put a; { ctl get a; echo $? >&2; } | head -c 1 >/dev/null",
    );
    assert_eq!((&output.stdout[..], &output.stderr[..]), (&b"OK\n"[..], &b"141\n"[..]));
    let output = site.run("ctl get a >&-; ctl get a > /dev/full");
    assert_ne!(output.status.code(), Some(0));
    assert!(!String::from_utf8_lossy(&output.stderr).contains("panic"));
}

fn values_beyond_the_limit_are_refused_before_they_are_sent() {
    let site = Site::start();
    let output = site.run("head -c 3000000 /dev/zero | ctl put a");
    let expected =
        "Error: rpc error: code = ResourceExhausted desc = trying to send message larger than max";
    assert!(complaint(&output).starts_with(expected), "{}", complaint(&output));
    let output = site.run("head -c 1800000 /dev/zero | ctl put a");
    assert!(complaint(&output).starts_with("Error: etcdserver: request is too large"));
}

fn flags_win_over_variables_and_empty_ones_are_none() {
    let site = Site::start();
    let lines = [
        ("ctl put a 1; ETCDCTL_WRITE_OUT=fields ctl get a -w simple", "OK\na\n1\n"),
        ("ETCDCTL_HEX=true ctl get a; ETCDCTL_HEX= ctl get a", "\\x61\n\\x31\na\n1\n"),
        ("ETCDCTL_ENDPOINTS=127.0.0.1:1 ctl --endpoints $ENDPOINT get a", "a\n1\n"),
        ("ETCDCTL_API=3 ctl get a", "a\n1\n"),
    ];
    for (line, expected) in lines {
        assert_eq!(String::from_utf8_lossy(&site.run(line).stdout), expected, "$ {line}");
    }
    let output = site.run("ctl ls /");
    assert!(complaint(&output).contains("set ETCDCTL_API=2"), "{}", complaint(&output));
    let output = site.run("ETCDCTL_DIAL_TIMEOUT=x ctl get a");
    assert!(complaint(&output).contains("in ETCDCTL_DIAL_TIMEOUT: "), "{}", complaint(&output));
}

fn called_as_etcdctl_it_says_so() {
    let site = Site::start();
    let output = site.run("ln -s \"$CTL\" etcdctl; ./etcdctl version; ./etcdctl bogus");
    assert!(output.stdout.starts_with(b"etcdctl version: 3."));
    assert!(complaint(&output).starts_with("Error: unknown command \"bogus\" for \"etcdctl\""));
}

/// Creates certificates with `quoratectl tls`, and returns the settings it prints as server flags.
pub fn certified(directory: &Path) -> Vec<String> {
    let mut command = Command::new(OURS);
    command.args(["tls", "member", "m1", "127.0.0.1"]).current_dir(directory);
    let output = command.output().unwrap();
    let settings = String::from_utf8(output.stdout).unwrap();
    let of_clients = settings.lines().filter_map(|line| line.strip_prefix("ETCD_"));
    let of_clients = of_clients.filter(|line| !line.starts_with("PEER_"));
    let flags = of_clients.map(|line| {
        let (name, value) = line.split_once('=').unwrap();
        format!("--{}={}", name.to_lowercase().replace('_', "-"), value.trim_matches('"'))
    });
    flags.collect()
}

fn certificates_that_the_tool_makes_let_it_in() {
    let site = Site::start_as("https", certified);
    let line = r#"eval "$("$CTL" tls client root)"; ctl put a 1; ctl get a; ctl endpoint health --cluster | cut -c 1-18"#;
    let output = site.run(line);
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(text, "OK\na\n1\nhttps://127.0.0.1:\n", "{}", complaint(&output));
    // Connect without a client certificate, then without the CA certificate.
    let output = site.run("ctl --command-timeout 300ms --cacert tls/ca.pem get a");
    assert!(complaint(&output).contains("--cert"), "{}", complaint(&output));
    let output = site.run("ctl --command-timeout 300ms --endpoints https://$ENDPOINT get a");
    assert_eq!(output.status.code(), Some(1));
}
