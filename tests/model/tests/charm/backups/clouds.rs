//! The relations `azure-credentials` and `gcs-credentials`, with quoratectl's mock of both services on loopback.

#[path = "../../../../../ctl/tests/backup/mock.rs"]
mod mock;

use serde_json::json;

use super::{EVERY_SECOND, all_have, create, saved, shows};
use crate::actions::confirmed;
use crate::common::{APP, Etcd};
use mock::{ACCOUNT, CREDENTIAL, Dialect, Mock};

const UNIT: &str = "etcd/0";

/// Backups go to Azure and are restored from there. Then GCS replaces Azure.
pub fn backups_go_to_azure_or_gcs() {
    let etcd = Etcd::healthy(77, 1);
    let (azure, gcs) = (Mock::start(Dialect::Azure), Mock::start(Dialect::Gcs));
    // The real services use HTTPS, so a wrong endpoint cannot lead a request off this machine.
    etcd.model.set_proxy("HTTPS", &azure.url);
    etcd.model.set_config(APP, &[EVERY_SECOND]).unwrap();
    etcd.allow_update_status();
    let relate = |app: &str| {
        etcd.model.deploy_consumer(app, 1).unwrap();
        etcd.model.relate(&format!("{app}:storage"), &format!("etcd:{app}-credentials")).unwrap()
    };
    let respond = |app: &str, relation, key: &str, values: &[(&str, &str)]| {
        let request = etcd.model.databag(&format!("etcd:{app}-credentials"), APP);
        assert_eq!(request["requested-secrets"], r#"["secret-key"]"#);
        assert_eq!(request.contains_key("container"), app == "azure");
        assert!(!request.contains_key("bucket"), "gcs-integrator would use this bucket");
        let secret = etcd.model.share_secret(app, relation, &[("secret-key", key)]).unwrap();
        let values = [values, &[("secret-extra", secret.as_str()), ("path", "/prod")]].concat();
        etcd.model.write_databag(relation, app, &values).unwrap();
    };

    let first = relate("azure");
    shows(&etcd, "waiting", "waiting for container from relation azure-credentials");
    // The stand-in would replace the usual spelling of this address by that of the unit's machine.
    let endpoint = format!("{}/bucket", azure.url.replace("127.0.0.1", "127.1"));
    let values = [("container", "bucket"), ("storage-account", ACCOUNT), ("endpoint", &endpoint)];
    respond("azure", first, "d3Jvbmc=", &values);
    shows(&etcd, "blocked", "the application at azure-credentials");
    respond("azure", first, &format!("\u{feff}{CREDENTIAL}\r\n"), &values);
    etcd.becomes_healthy();
    saved(&etcd, etcd.store().put("key", "wanted"));
    let backup = create(&etcd, UNIT);
    assert!(azure.state().objects.keys().all(|name| name.starts_with("prod/")));
    etcd.store().put("key", "mistake");
    confirmed(&etcd, UNIT, "restore", backup);
    all_have(&etcd, "wanted");

    let second = relate("gcs");
    shows(&etcd, "blocked", "remove relation azure-credentials or gcs-credentials");
    etcd.model.remove_relation(first).unwrap();
    respond("gcs", second, "hunter2", &[("bucket", "bucket")]);
    shows(&etcd, "blocked", "secret-key is not a service account's JSON key");
    let key = json!({
        "type": "service_account", "client_email": "backup@example.com", "private_key_id": "1",
        "private_key": tls::make::new_rsa_key().unwrap(), "gcs_base_url": gcs.url,
    });
    respond("gcs", second, &format!("{key:#}"), &[]);
    // The mock accepts only a fixed token, not one that is signed with the key.
    shows(&etcd, "blocked", "the application at gcs-credentials");
    assert!(gcs.state().requests > 0);
    etcd.model.remove_relation(second).unwrap();
    etcd.becomes_healthy();
    assert!(!etcd.model.root(UNIT).unwrap().join("etc/quorate/etcd-0/backup/store.txt").exists());
}
