//! Unreachable servers, closed pipes, environment variables and TLS.

use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use quorate_tests::Suite;

use crate::etcdctl::fixture::{Fixture, QUORATECTL, error_line, missing};

pub fn add(suite: &mut Suite) {
    crate::etcdctl::add_cases!(
        suite,
        missing(),
        [
            client_fails_over_to_the_second_endpoint,
            unreachable_server_is_reported_in_one_line,
            closed_pipe_exits_silently,
            values_beyond_the_limit_are_refused_before_they_are_sent,
            flags_override_variables_and_empty_variables_are_ignored,
            uses_the_name_etcdctl_when_invoked_as_etcdctl,
            generated_certificates_work_for_mtls
        ]
    );
}

/// An address on which nothing listens.
fn unused_address() -> String {
    TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string()
}

fn client_fails_over_to_the_second_endpoint() {
    let fixture = Fixture::start();
    let both = format!("{},{}", unused_address(), fixture.endpoint);
    let output =
        fixture.run(&format!("ctl --endpoints {both} put a 1; ctl --endpoints {both} get a"));
    assert_eq!(output.stdout, b"OK\na\n1\n");
    let line = format!("ctl --command-timeout 200ms --endpoints {both} endpoint health");
    let output = fixture.run(&line);
    assert_eq!(
        (output.status.code(), error_line(&output)),
        (Some(1), "Error: unhealthy cluster".into())
    );
    assert!(String::from_utf8_lossy(&output.stdout).starts_with(&fixture.endpoint));
}

fn unreachable_server_is_reported_in_one_line() {
    let fixture = Fixture::start();
    let away = unused_address();
    let cases = [("", 1), ("--user a:b --dial-timeout 200ms", 2)];
    for (flags, code) in cases {
        let line = format!("ctl --endpoints {away} --command-timeout 200ms {flags} get a");
        let output = fixture.run(&line);
        let expected = format!("Error: context deadline exceeded ({away}: Connection refused; ");
        assert!(error_line(&output).starts_with(&expected), "{}", error_line(&output));
        assert_eq!(output.status.code(), Some(code));
        assert_eq!(output.stderr.iter().filter(|&&byte| byte == b'\n').count(), 1);
    }
}

fn closed_pipe_exits_silently() {
    let fixture = Fixture::start();
    let output = fixture.run(
        "head -c 1000000 /dev/zero | ctl put a; { ctl get a; echo $? >&2; } | head -c 1 >/dev/null",
    );
    assert_eq!((&output.stdout[..], &output.stderr[..]), (&b"OK\n"[..], &b"141\n"[..]));
    let output = fixture.run("ctl get a >&-; ctl get a > /dev/full");
    assert_ne!(output.status.code(), Some(0));
    assert!(!String::from_utf8_lossy(&output.stderr).contains("panic"));
}

fn values_beyond_the_limit_are_refused_before_they_are_sent() {
    let fixture = Fixture::start();
    let output = fixture.run("head -c 3000000 /dev/zero | ctl put a");
    let expected =
        "Error: rpc error: code = ResourceExhausted desc = trying to send message larger than max";
    assert!(error_line(&output).starts_with(expected), "{}", error_line(&output));
    let output = fixture.run("head -c 1800000 /dev/zero | ctl put a");
    assert!(error_line(&output).starts_with("Error: etcdserver: request is too large"));
}

fn flags_override_variables_and_empty_variables_are_ignored() {
    let fixture = Fixture::start();
    let lines = [
        ("ctl put a 1; ETCDCTL_WRITE_OUT=fields ctl get a -w simple", "OK\na\n1\n"),
        ("ETCDCTL_HEX=true ctl get a; ETCDCTL_HEX= ctl get a", "\\x61\n\\x31\na\n1\n"),
        ("ETCDCTL_ENDPOINTS=127.0.0.1:1 ctl --endpoints $ENDPOINT get a", "a\n1\n"),
        ("ETCDCTL_API=3 ctl get a", "a\n1\n"),
    ];
    for (line, expected) in lines {
        assert_eq!(String::from_utf8_lossy(&fixture.run(line).stdout), expected, "$ {line}");
    }
    let output = fixture.run("ctl ls /");
    assert!(error_line(&output).contains("set ETCDCTL_API=2"), "{}", error_line(&output));
    let output = fixture.run("ETCDCTL_DIAL_TIMEOUT=x ctl get a");
    let warning = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && warning.contains("in ETCDCTL_DIAL_TIMEOUT"), "{warning}");
}

fn uses_the_name_etcdctl_when_invoked_as_etcdctl() {
    let fixture = Fixture::start();
    let output = fixture.run("ln -s \"$CTL\" etcdctl; ./etcdctl version; ./etcdctl bogus");
    assert!(output.stdout.starts_with(b"etcdctl version: 3."));
    assert!(error_line(&output).starts_with("Error: unknown command \"bogus\" for \"etcdctl\""));
    assert!(!String::from_utf8_lossy(&output.stdout).contains("Git SHA"));
    let own = fixture.run("\"$CTL\" version; \"$CTL\" --version");
    assert_eq!(String::from_utf8_lossy(&own.stdout).matches("\nGit SHA: ").count(), 2);
}

/// Creates certificates with `quoratectl tls`, and returns the settings it prints as server flags.
pub fn tls_flags(directory: &Path) -> Vec<String> {
    let mut command = Command::new(QUORATECTL);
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

fn generated_certificates_work_for_mtls() {
    let fixture = Fixture::start_as("https", tls_flags);
    let line = r#"eval "$("$CTL" tls client root)"; ctl put a 1; ctl get a; ctl endpoint health --cluster | cut -c 1-18"#;
    let output = fixture.run(line);
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(text, "OK\na\n1\nhttps://127.0.0.1:\n", "{}", error_line(&output));
    // Connect without a client certificate, then without the CA certificate.
    let output = fixture.run("ctl --command-timeout 300ms --cacert tls/ca.pem get a");
    assert!(error_line(&output).contains("--cert"), "{}", error_line(&output));
    let output = fixture.run("ctl --command-timeout 300ms --endpoints https://$ENDPOINT get a");
    assert_eq!(output.status.code(), Some(1));
}
