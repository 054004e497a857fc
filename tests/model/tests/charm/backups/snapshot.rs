//! Action `restore` with the resource `snapshot`.

use std::fs;
use std::io::Write;

use flate2::Compression;
use flate2::write::GzEncoder;
use model::Version;
use serde_json::json;

use super::all_have;
use crate::actions::{confirmed, failed};
use crate::common::{APP, Etcd, Etcdctl};

/// Length of the SHA-256 checksum at the end of a snapshot.
const CHECKSUM_BYTES: usize = 32;

/// Restores what `etcdctl snapshot save` wrote, and then an archive of the earlier etcd charm, which holds a database
/// without a checksum. Unusable files change nothing.
pub fn backups_restore_from_a_snapshot_file(juju: Version) {
    let etcd = Etcd::healthy_on(juju, 96, 2, &[]);
    let dir = tempfile::tempdir().unwrap();
    let saved = dir.path().join("saved.db");
    etcd.store_of(&etcd.units()[..1]).put("key", "saved");
    let client = Etcdctl::new(&etcd.client_url("etcd/0"), None);
    client.run(&["--command-timeout=60s", "snapshot", "save", saved.to_str().unwrap()]).unwrap();
    let snapshot = fs::read(saved).unwrap();
    let seen = etcd.store().put("key", "later");
    let attach = |content: &[u8]| {
        let file = dir.path().join("snapshot.gz");
        fs::write(&file, content).unwrap();
        etcd.model.attach_resource(APP, "snapshot", &file).unwrap();
        etcd.model.drain().unwrap();
    };
    let refusal = || failed(&etcd, "etcd/1", "restore", json!({ "snapshot": true })).message;

    assert!(refusal().contains("juju attach-resource"));
    attach(b"");
    assert!(refusal().contains("juju attach-resource"));
    attach(&gzip(b"not a snapshot"));
    assert!(refusal().starts_with("nothing was restored: "));
    let mut wrong_checksum = snapshot.clone();
    *wrong_checksum.last_mut().unwrap() ^= 1;
    attach(&gzip(&wrong_checksum));
    let line = refusal();
    assert!(line.contains("checksum"), "{line}");
    attach(&gzip(&snapshot));
    all_have(&etcd, "later");
    confirmed(&etcd, "etcd/1", "restore", json!({ "snapshot": true }));
    all_have(&etcd, "saved");
    let seen_again = etcd.store().put("key", "later");
    assert!(seen_again > seen, "a revision was used twice");

    attach(&gzip(&tar("db", &snapshot[..snapshot.len() - CHECKSUM_BYTES])));
    confirmed(&etcd, "etcd/0", "restore", json!({ "snapshot": true }));
    all_have(&etcd, "saved");
    assert!(etcd.store().put("key", "later") > seen_again, "a revision was used twice");

    attach(&gzip(&wrong_checksum));
    confirmed(&etcd, "etcd/0", "restore", json!({ "snapshot": true, "skip-hash-check": true }));
    all_have(&etcd, "saved");
}

fn gzip(content: &[u8]) -> Vec<u8> {
    let mut gzip = GzEncoder::new(Vec::new(), Compression::fast());
    gzip.write_all(content).unwrap();
    gzip.finish().unwrap()
}

fn tar(name: &str, content: &[u8]) -> Vec<u8> {
    let mut header = tar::Header::new_gnu();
    header.set_size(content.len() as u64);
    let mut tar = tar::Builder::new(Vec::new());
    tar.append_data(&mut header, name, content).unwrap();
    tar.into_inner().unwrap()
}
