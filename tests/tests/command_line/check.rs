//! `quorate check` reports what would make a start fail, without starting a member or leaving files.

use std::fs::File;
use std::net::TcpListener;
use std::process::Command;

use quorate_tests::{Server, Suite, Tmpfs, cannot_mount, cases};

use crate::command_line::place::{MemberSetup, said};

pub fn add(suite: &mut Suite) {
    cases!(
        suite.on_ours(None),
        check_reads_the_settings_and_starts_nothing,
        check_of_boot_needs_no_kubernetes_and_can_skip_files,
        check_and_start_report_the_same_errors,
        check_finds_data_that_a_start_cannot_use,
        check_accepts_the_settings_of_a_member_that_runs
    );
    cases!(suite.on_ours(cannot_mount()), check_finds_a_disk_without_space_for_the_conversion);
}

async fn check_reads_the_settings_and_starts_nothing(server: Server) {
    let place = MemberSetup::new();
    let mut good = place.command(&server, &[&["check".to_owned()][..], &place.flags()].concat());
    good.env("ETCD_NAME", "a");
    let data_dir = place.path("data");
    let line = format!("member a can start with data in {}\n", data_dir.display());
    assert_eq!(said(good).await, (Some(0), line));
    let mut bad = place.command(&server, &["check"]);
    bad.env("ETCD_HEARTBEAT_INTERVAL", "soon");
    let line = "quorate: invalid value \"soon\" for environment variable \
                ETCD_HEARTBEAT_INTERVAL: expected a whole number of milliseconds\n";
    assert_eq!(said(bad).await, (Some(1), line.to_owned()));
    assert_eq!(std::fs::read_dir(place.directory.path()).unwrap().count(), 0);
}

/// As the chart's hook runs it: without a service account, and possibly before the Secrets exist.
async fn check_of_boot_needs_no_kubernetes_and_can_skip_files(server: Server) {
    let place = MemberSetup::new();
    let missing_key = "--auth-token=jwt,sign-method=HS256,priv-key=none";
    for (files, flag, code, reason) in [
        ("true", "--initial-backup=backups", 0, "member x-0 can start"),
        ("true", missing_key, 1, "--auth-token: "),
        ("false", missing_key, 0, "member x-0 can start"),
        ("false", "--heartbeat-interval=soon", 2, "heartbeat-interval"),
    ] {
        let mut check = place.command(&server, &["check", "boot", "--name=x-$ORDINAL", flag]);
        check.args(["--kubernetes-statefulset=x", "--witness=kubernetes:x-witness"]);
        check.args(place.flags()).env("ORDINAL", "0").env("QUORATE_CHECK_FILES", files);
        let (status, text) = said(check).await;
        assert!(status == Some(code) && text.contains(reason), "{files} {flag}: {status:?} {text}");
    }
}

async fn check_and_start_report_the_same_errors(server: Server) {
    let place = MemberSetup::new();
    let holder = TcpListener::bind("127.0.0.1:0").unwrap();
    let taken = holder.local_addr().unwrap();
    std::fs::write(place.path("file"), "text").unwrap();
    std::os::unix::fs::symlink("missing", place.path("nowhere")).unwrap();
    std::fs::create_dir_all(place.path("etcd/member/snap")).unwrap();
    std::fs::write(place.path("etcd/member/snap/db"), "data").unwrap();
    let cases = [
        (format!("--listen-metrics-urls=http://{taken}"), "another process or another flag"),
        ("--initial-cluster=b=http://127.0.0.1:1".to_owned(), "couldn't find local name"),
        ("--data-dir=file".to_owned(), "ot a directory"),
        ("--data-dir=nowhere".to_owned(), "nowhere"),
        ("--data-dir=etcd".to_owned(), "cannot import the etcd data: "),
        ("--log-outputs=none/log".to_owned(), "--log-outputs: cannot open none/log"),
        ("--admin-socket=none/socket".to_owned(), "cannot open the admin socket none/socket"),
        ("--auth-token=jwt,sign-method=HS256,priv-key=none".to_owned(), "--auth-token: "),
        ("--listen-client-urls=unix://none/socket".to_owned(), "cannot open the client socket"),
    ];
    for (wrong, reason) in cases {
        let mut words = place.flags();
        words.push(wrong.clone());
        let (code, start) = said(place.command(&server, &words)).await;
        assert!(code == Some(1) && start.contains(reason), "{wrong}: {start}");
        words.insert(0, "check".to_owned());
        let (code, check) = said(place.command(&server, &words)).await;
        assert!(code == Some(1) && check.contains(reason), "{wrong}: {check}");
        let last = check.lines().last().unwrap();
        assert!(last.starts_with("quorate: ") && last.contains(reason), "{wrong}: {check}");
    }
}

/// The check detects missing or damaged data files that would make the next start fail.
async fn check_finds_data_that_a_start_cannot_use(server: Server) {
    for (folder, ending, reason) in [
        ("member/snap", ".db", "file is not a database"),
        ("member/wal", ".wal", "raft log is missing"),
    ] {
        let place = MemberSetup::new();
        let mut words = place.flags();
        place.serve(&server, &words).await.kill();
        let files = std::fs::read_dir(place.path("data").join(folder)).unwrap();
        for path in files.map(|entry| entry.unwrap().path()) {
            if path.to_string_lossy().ends_with(ending) {
                let mut bytes = std::fs::read(&path).unwrap();
                let end = bytes.len().min(8 << 10);
                bytes[..end].fill(b'x');
                std::fs::write(&path, bytes).unwrap();
            }
        }
        words.insert(0, "check".to_owned());
        let (code, text) = said(place.command(&server, &words)).await;
        assert!(code == Some(1) && text.contains(reason), "{folder}: {text}");
        let (code, text) = said(place.command(&server, &words[1..])).await;
        assert!(code == Some(1) && text.contains(reason), "{folder}: {text}");
    }
}

async fn check_finds_a_disk_without_space_for_the_conversion(server: Server) {
    let place = MemberSetup::new();
    let disk = Tmpfs::mount(&place.path("data"), "size=512m").unwrap();
    let sample = concat!(env!("CARGO_MANIFEST_DIR"), "/stored/0.6/one.tar.gz");
    let mut tar = Command::new("tar");
    tar.args(["--no-same-owner", "--strip-components=2", "-xf", sample]);
    assert!(tar.current_dir(place.path("data")).status().unwrap().success());
    let check = || {
        let mut command = place.command(&server, &["check", "--name=m0", "--data-dir=data"]);
        command.env("QUORATE_CHECK_SOCKETS", "false");
        said(command)
    };
    // A running member holds this lock.
    let lock = File::open(place.path("data/member/lock")).unwrap();
    for is_running in [false, true] {
        if is_running {
            lock.lock().unwrap();
        }
        let ballast = disk.fill();
        let (code, text) = check().await;
        assert!(
            code == Some(1) && text.contains("quorate: cannot convert the database: "),
            "{text}"
        );
        std::fs::remove_file(ballast).unwrap();
        let (code, text) = check().await;
        assert_eq!((code, text.contains("a member is running")), (Some(0), is_running), "{text}");
    }
}

async fn check_accepts_the_settings_of_a_member_that_runs(server: Server) {
    let place = MemberSetup::new();
    let mut words = place.flags();
    words.push("--admin-socket=admin.sock".to_owned());
    let _member = place.serve(&server, &words).await;
    words.insert(0, "check".to_owned());
    let (code, text) = said(place.command(&server, &words)).await;
    assert_eq!(code, Some(0), "{text}");
    assert!(text.contains("a member is running in "), "{text}");
    assert!(place.path("admin.sock").exists(), "its socket is left alone");
    // While a member runs, the check still detects settings that would make the next start fail.
    words.push("--listen-client-http-urls=unix://none/socket".to_owned());
    let (code, text) = said(place.command(&server, &words)).await;
    assert!(
        code == Some(1) && text.contains("cannot open the client socket none/socket"),
        "{text}"
    );
}
