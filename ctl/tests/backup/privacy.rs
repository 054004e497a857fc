//! Who can read the files of backups.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use quorate_tests::Server;

use crate::backup::fixture::{Fixture, bound_to_test};

/// A backup gets its name by a link if the spool is on the store's disk, and is copied otherwise.
pub async fn backups_are_private_whatever_the_umask(server: Server) {
    let fixture = Fixture::start(&server).await;
    for line in [
        "backup create --to STORE",
        "backup create --to STORE --incremental",
        "backup create --to STORE --spool-dir /dev/shm",
        "backup reserve --from STORE --revision 99",
        "backup export exported.db --from STORE",
        "snapshot save saved.db",
    ] {
        fixture.put("a 1");
        let tool = fixture.command(0, line);
        let mut shell = bound_to_test("/bin/sh".as_ref());
        shell
            .args(["-c", r#"umask 0; exec "$0" "$@""#])
            .arg(tool.get_program())
            .args(tool.get_args());
        let output = shell.current_dir(fixture.cluster.directory()).output().unwrap();
        assert!(output.status.success(), "{line}: {output:?}");
    }
    let mut files = fixture.files();
    assert!(files.len() >= 7, "{files:?}");
    files.extend(["exported.db", "saved.db"].map(|name| fixture.path(name)));
    for file in files {
        let mode = fs::metadata(&file).unwrap().permissions().mode() & 0o777;
        assert_eq!(mode, 0o600, "{} has mode {mode:o}", file.display());
    }
}
