//! Where the log goes.

use super::*;

#[test]
fn log_rotation_accepts_etcd_json() {
    assert_eq!(of_args(&["--log-outputs=q.log"]).log.rotation, None);
    let rotated = |json: &str| {
        let json = format!("--log-rotation-config-json={json}");
        of_args(&["--log-outputs=stderr,q.log", "--enable-log-rotation", &json]).log.rotation
    };
    let hundred = LogRotation {
        file_bytes_max: 100 << 20,
        days_max: None,
        files_max: None,
        compress: false,
        fits_disk: false,
    };
    let default = of_args(&["--log-outputs=q.log", "--enable-log-rotation"]);
    assert_eq!(default.log.rotation, Some(hundred));
    assert_eq!(rotated("{\"maxsize\": 0, \"of\": 1}"), Some(hundred));
    assert_eq!(rotated(r#"{"localtime": true, "maxage": -1, "compress": null}"#), Some(hundred));
    assert_eq!(rotated(r#"{"MaxAge": 3}"#), Some(LogRotation { days_max: Some(3), ..hundred }));
    assert_eq!(
        rotated("{\"maxsize\":7,\"maxage\":3,\"maxbackups\":2,\"compress\":true}"),
        Some(LogRotation {
            fits_disk: false,
            file_bytes_max: 7 << 20,
            days_max: Some(3),
            files_max: Some(2),
            compress: true,
        })
    );
}

#[test]
fn invalid_log_rotation_gives_a_one_line_error() {
    let on = "--enable-log-rotation";
    let (line, code) = refused(&[on, "--log-outputs=a.log,b.log"], &[], &[]);
    assert!(line.starts_with("--enable-log-rotation needs exactly one file"), "{line}");
    assert_eq!(code, 1);
    for json in ["{", "[]", "{\"maxsize\":\"big\"}"] {
        let json = format!("--log-rotation-config-json={json}");
        let (line, code) = refused(&[on, "--log-outputs=a.log", &json], &[], &[]);
        assert!(line.contains("for flag --log-rotation-config-json: expected "), "{line}");
        assert!(code == 2 && !line.contains('\n'), "{line}");
    }
}

#[test]
fn log_outputs_accept_several_values_including_the_journal() {
    let log = of_args(&["--log-outputs=systemd/journal,stdout,/var/log/q"]).log;
    assert_eq!(
        log.outputs,
        [LogOutput::Journal, LogOutput::Stdout, LogOutput::File("/var/log/q".into())]
    );
    let log = of_args(&["--log-outputs=file:///var/log/q"]).log;
    assert_eq!(log.outputs, [LogOutput::File("/var/log/q".into())]);
}

/// Regression: the member creates that folder itself, and then rejected the partly created directory.
#[test]
fn wal_dir_inside_the_member_directory_is_rejected() {
    let here = std::env::current_dir().unwrap();
    for (data_dir, wal_dir) in [
        ("/var/lib/q", "/var/lib/q/member"),
        ("/var/lib/q", "/var/lib/q/member/wal/log"),
        ("/var/lib/q/", "/var/lib/q/log/.././member//snap/"),
        (&here.join("q").display().to_string(), "q/member"),
    ] {
        let args = [format!("--data-dir={data_dir}"), format!("--wal-dir={wal_dir}")];
        let (line, code) = refused(&[&args[0], &args[1]], &[], &[]);
        let expected = "is inside the member subdirectory";
        assert!(line.starts_with("flag --wal-dir: ") && line.contains(expected), "{line}");
        assert_eq!(code, 1);
    }
    let variables = [("ETCD_DATA_DIR", "d"), ("ETCD_WAL_DIR", "d/member")];
    let (line, _) = refused(&[], &variables, &[]);
    assert!(line.starts_with("environment variable ETCD_WAL_DIR: "), "{line}");
    for wal_dir in ["/var/lib/q/log", "/var/lib/q/members", "/var/lib/log/member"] {
        let config = of_args(&["--data-dir=/var/lib/q", &format!("--wal-dir={wal_dir}")]);
        assert_eq!(config.wal_dir.as_deref(), Some(Path::new(wal_dir)));
    }
}

#[test]
fn wal_dir_at_its_default_place_counts_as_unset() {
    let absolute = std::env::current_dir().unwrap().join("q/member/wal").display().to_string();
    for wal_dir in ["q/member/wal", "./q/log/../member//wal/", absolute.as_str()] {
        assert_eq!(of_args(&["--data-dir=q/", &format!("--wal-dir={wal_dir}")]).wal_dir, None);
    }
}
