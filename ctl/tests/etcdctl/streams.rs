//! Long-running commands (watch, elect, make-mirror, check), and output that differs from etcdctl 3.4.

use quorate_tests::Suite;

use crate::etcdctl::fixture::{Fixture, error_line, find, missing};

pub fn add(suite: &mut Suite) {
    crate::etcdctl::add_cases!(
        suite,
        missing(),
        [
            watches_print_changes_and_run_programs,
            interactive_watch_accepts_several_commands,
            locks_and_leadership_are_held_until_a_signal,
            make_mirror_copies_keys_and_follows_changes,
            output_matches_newer_etcdctl_releases,
            status_shows_the_leader_and_no_advice,
            check_perf_leaves_no_keys,
            a_watched_status_follows_the_cluster
        ]
    );
    let no_script = || find("script").is_none().then(|| "script is not installed".to_owned());
    crate::etcdctl::add_cases!(
        suite,
        missing().or_else(no_script),
        [progress_is_shown_on_a_terminal_and_not_in_a_pipe]
    );
}

/// Runs a line and compares what it prints.
fn expect(fixture: &Fixture, line: &str, stdout: &str) {
    let output = fixture.run(line);
    let (found, errors) =
        (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert_eq!(found, stdout, "$ {line}\n{errors}");
}

fn watches_print_changes_and_run_programs() {
    let fixture = Fixture::start();
    let mut watch = fixture.start_tool(&["watch", "w", "--prev-kv"]);
    // A watch without a start revision is known to be active only once it reports an event.
    let line = r#"i=0; while [ $i -lt 200 ] && ! [ -e seen ]; do ctl put w 1; i=$((i + 1)); done"#;
    std::thread::scope(|scope| {
        scope.spawn(|| fixture.run(line));
        assert_eq!(watch.prints(1), "PUT\n");
        std::fs::write(fixture.directory().join("seen"), "").unwrap();
    });
    assert_eq!(watch.stop_with("-TERM"), None);
    let changes = "PUT\nx\n1\nPUT\nx\n2\nDELETE\nx\n\n";
    expect(&fixture, "ctl put x 1; ctl put x 2; ctl del x", "OK\nOK\n1\n");
    let program = r#"echo "$ETCD_WATCH_EVENT_TYPE $ETCD_WATCH_KEY $ETCD_WATCH_VALUE""#;
    let words = ["watch", "x", "--rev", "2", "--", "sh", "-c", program];
    let run = "\"PUT\" \"x\" \"1\"\n\"PUT\" \"x\" \"2\"\n\"DELETE\" \"x\" \"\"\n";
    assert_eq!(fixture.start_tool(&words).prints(12), format!("{changes}{run}"));
    let output = fixture.run("ctl compaction 3 >/dev/null; ctl watch x --rev 2");
    assert_eq!(output.status.code(), Some(5));
    assert_eq!(error_line(&output), "Error: watch is canceled by the server");
}

fn interactive_watch_accepts_several_commands() {
    let fixture = Fixture::start();
    expect(&fixture, "ctl put a 1; ctl put b 2", "OK\nOK\n");
    let mut watches = fixture.start_tool(&["watch", "--interactive"]);
    watches.types("watch a --rev 2");
    assert_eq!(watches.prints(3), "PUT\na\n1\n");
    watches.types("watch b --rev 2 -- echo changed");
    assert_eq!(watches.prints(4), "PUT\nb\n2\nchanged\n");
    watches.types("progress");
    assert_eq!(watches.prints(2), "progress notify: 3\n".repeat(2));
    let output = fixture.run("echo bogus a | ctl watch -i");
    assert_eq!(output.status.code(), Some(3));
    assert!(output.stderr.starts_with(b"Invalid command bogus a (only support watch)\n"));
}

fn locks_and_leadership_are_held_until_a_signal() {
    let fixture = Fixture::start();
    let mut first = fixture.start_tool(&["lock", "l"]);
    assert!(first.prints(2).starts_with("l/"));
    let mut second = fixture.start_tool(&["lock", "l"]);
    assert_eq!(first.stop_with("-INT"), Some(0));
    assert!(second.prints(2).starts_with("l/"));
    assert_eq!(second.stop_with("-TERM"), Some(0));
    let mut elected = fixture.start_tool(&["elect", "e", "me"]);
    assert!(elected.prints(2).ends_with("\nme\n"));
    let mut listener = fixture.start_tool(&["elect", "-l", "e"]);
    assert!(listener.prints(2).ends_with("\nme\n"));
    assert_eq!((listener.stop_with("-INT"), elected.stop_with("-INT")), (Some(0), Some(0)));
    expect(&fixture, "ctl get '' --prefix; ctl lease list", "found 0 leases\n");
}

fn make_mirror_copies_keys_and_follows_changes() {
    let fixture = Fixture::start();
    fixture.run("for i in 1 2 3; do ctl put k$i $i; done");
    let words = ["make-mirror", &fixture.endpoint, "--prefix", "k", "--dest-prefix", "m/"];
    let _copying = fixture.start_tool(&[&words[..], &["--max-txn-ops", "2"]].concat());
    let mut copies = fixture.start_tool(&["watch", "m/", "--prefix", "--rev", "1"]);
    assert_eq!(copies.prints(9), "PUT\nm/1\n1\nPUT\nm/2\n2\nPUT\nm/3\n3\n");
    expect(&fixture, "ctl put k4 4; ctl del k1", "OK\n1\n");
    assert_eq!(copies.prints(6), "PUT\nm/4\n4\nDELETE\nm/1\n\n");
}

fn output_matches_newer_etcdctl_releases() {
    let fixture = Fixture::start();
    let endpoint = &fixture.endpoint;
    let healthy = format!("{endpoint} is healthy: successfully committed proposal: took =\n");
    expect(&fixture, "ctl endpoint health | sed 's/= .*/=/'", &healthy);
    let line = "ctl member list --hex -w json | grep -c '\"ID\":\"[0-9a-f]*\",\"name\":\"m1\"'";
    expect(&fixture, line, "1\n");
    let line = r#"printf "lease(\"k\") = \"0\"\n\nput k 'a b'\nget k\n\n\n" | ctl txn"#;
    expect(&fixture, line, "SUCCESS\n\nOK\n\nk\na b\n");
    expect(&fixture, "ctl get k --count-only -w fields | tail -n 1", "\"Count\" : 1\n");
    let line = "ctl member add m2 --peer-urls http://127.0.0.1:9 --learner | tail -n +2";
    let settings = String::from_utf8(fixture.run(line).stdout).unwrap();
    let lines: Vec<&str> = settings.lines().collect();
    assert_eq!(lines[..2], ["", "ETCD_NAME=\"m2\""]);
    assert!(lines[2].starts_with("ETCD_INITIAL_CLUSTER=\"m"), "{settings}");
    assert!(lines[2].contains("m1=http://") && lines[2].contains("m2=http://127.0.0.1:9"));
    let urls = "ETCD_INITIAL_ADVERTISE_PEER_URLS=\"http://127.0.0.1:9\"";
    assert_eq!(lines[3..], [urls, "ETCD_INITIAL_CLUSTER_STATE=\"existing\""]);
}

fn status_shows_the_leader_and_no_advice() {
    let fixture = Fixture::start();
    let output = fixture.run("ctl status");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains(": 1 of 1 members reachable, leader: m1, revision 1\n"), "{text}");
    assert!(text.ends_with("Alarms: none\nNothing to do.\n"), "{text}");
    assert_eq!(output.status.code(), Some(0));
}

fn check_perf_leaves_no_keys() {
    let fixture = Fixture::start();
    let output = fixture.run("ctl check perf --duration 500ms --auto-compact");
    let text = String::from_utf8_lossy(&output.stdout);
    // Throughput depends on the machine, so it is not checked.
    assert!(text.contains("Throughput") && text.contains("Compacted with revision "), "{text}");
    assert_eq!(fixture.run("ctl get '' --prefix").stdout, b"");
}

fn a_watched_status_follows_the_cluster() {
    let fixture = Fixture::start();
    let mut status = fixture.start_tool(&["status", "--watch"]);
    for revision in ["revision 1\n", "revision 2\n"] {
        let lines = std::iter::repeat_with(|| status.prints(1));
        assert!(lines.take_while(|line| !line.is_empty()).any(|line| line.ends_with(revision)));
        expect(&fixture, "ctl put a 1", "OK\n");
    }
}

fn progress_is_shown_on_a_terminal_and_not_in_a_pipe() {
    let fixture = Fixture::start();
    // The server is etcd, so the note about v2 is all that stderr has.
    let piped = "note: v2 keys and v2 users, if there are any, are not included: etcd \
                 leaves them out of snapshots\ns.db\n";
    expect(&fixture, "ctl snapshot save s.db 2>&1 >/dev/null; ls s.db", piped);
    let line = r#"unset NO_COLOR; TERM=xterm script -qec '"$CTL" snapshot save t.db' /dev/null"#;
    let output = fixture.run(line);
    assert!(String::from_utf8_lossy(&output.stdout).contains(" left"), "{output:?}");
}
