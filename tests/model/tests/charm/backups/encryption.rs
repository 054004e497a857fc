//! Encrypted backups.

use serde_json::json;

use super::{EVERY_SECOND, all_have, create, saved, shows, with_directory};
use crate::actions::{confirmed, failed};
use crate::common::APP;

/// A key pair that was made for this test.
const PUBLIC: &str = "age1emuvhhjgcrr9nhplhy4c9a3arzks8hz43szuf3uats008jj4lglsa3tgjh";
const PRIVATE: &str = "AGE-SECRET-KEY-1CGKZ408P9NCCV7D567WEV96LUE835MF4ZHXAQ5WJCVUAYDDMTSKQVG55EW";

/// The schedule and the action encrypt; a restore needs the secret; resetting the option does not stop encryption.
pub fn backups_are_encrypted_and_restored_with_a_secret() {
    let directory = tempfile::tempdir().unwrap();
    let etcd = with_directory(76, 1, &directory, &[("backup-encrypt-to", PUBLIC), EVERY_SECOND]);
    assert_eq!(saved(&etcd, 1)["encrypted"], true);
    etcd.store().put("key", "wanted");
    let backup = create(&etcd, "etcd/0");
    etcd.store().put("key", "mistake");

    let refusal = failed(&etcd, "etcd/0", "restore", backup.clone()).message;
    assert!(refusal.contains(&PUBLIC[..16]) && refusal.contains("backup-identity"), "{refusal}");
    all_have(&etcd, "mistake");
    let secret = etcd.model.add_secret(&[("identity", PRIVATE)]).unwrap();
    etcd.model.grant_secret(&secret, APP).unwrap();
    etcd.model.set_config(APP, &[("backup-identity", &secret)]).unwrap();
    confirmed(&etcd, "etcd/0", "restore", backup);
    all_have(&etcd, "wanted");

    etcd.model.set_config(APP, &[("backup-encrypt-to", "")]).unwrap();
    shows(&etcd, "blocked", "the store is encrypted");
    let refusal = failed(&etcd, "etcd/0", "create-backup", json!({})).message;
    assert!(refusal.contains("backup-encrypt-to"), "{refusal}");
    assert!(!etcd.model.log().concat().contains(PRIVATE), "the private key is in the log");
}
