//! What integrator charms and requirers need to see in our databags.

use model::Version;
use quorate_tests::cases;
use serde_json::json;

use super::{UNIT, healthy};
use crate::actions::confirmed;
use crate::auth::requirer::request;
use crate::common::{APP, Etcd, Suite};

pub fn add(suite: &mut Suite<'_>) {
    cases!(
        suite.simulated(),
        requested_bucket_is_the_one_that_the_integrator_names,
        every_change_of_a_shared_secret_changes_the_databag
    );
}

/// Track 1 of s3-integrator responds only to a request with a bucket. Track 2 is `blocked` while the requested bucket
/// does not exist, even if it responds with another.
fn requested_bucket_is_the_one_that_the_integrator_names() {
    for (endpoint, key) in
        [("etcd:s3-credentials", "bucket"), ("etcd:azure-credentials", "container")]
    {
        let etcd = healthy(1);
        etcd.model.deploy_consumer("integrator", 1).unwrap();
        let relation = etcd.model.relate("integrator:storage", endpoint).unwrap();
        for (named, requested) in
            [("", "etcd-backups"), ("backups", "backups"), ("other", "other"), ("", "other")]
        {
            etcd.model.write_databag(relation, "integrator", &[(key, named)]).unwrap();
            etcd.model.drain().unwrap();
            let request = etcd.model.databag(endpoint, APP);
            assert_eq!(request[key], requested, "{endpoint}");
            assert!(request.contains_key("requested-secrets"));
        }
    }
}

/// A requirer in another model may get no `secret-changed`, so this one reads its secrets only when the databag changes.
fn every_change_of_a_shared_secret_changes_the_databag() {
    let config = [("tls", "true"), ("auth", "true"), ("tls-grace", "60")];
    let etcd = Etcd::healthy_on(Version::V3_6, 7, 1, &config);
    etcd.model.deploy_consumer("app", 1).unwrap();
    let relation = etcd.model.relate("app:etcd", "etcd:etcd-client").unwrap();
    request(&etcd, "app", relation);
    etcd.becomes_healthy();
    let read = || {
        let bag = etcd.model.databag_in(relation, APP);
        let secrets = ["secret-tls", "secret-user"]
            .map(|key| etcd.model.granted_secret(&bag[key], relation).unwrap());
        (bag, secrets)
    };
    let (mut bag, mut secrets) = read();
    let first_ca = secrets[0]["tls-ca"].clone();
    confirmed(&etcd, UNIT, "renew-certificates", json!({ "authority": true }));
    etcd.settle("the requirer has only the new CA", |_| {
        let (new_bag, new_secrets) = read();
        assert_eq!(
            new_bag != bag,
            new_secrets != secrets,
            "the databag must change with the secrets"
        );
        (bag, secrets) = (new_bag, new_secrets);
        !secrets[0]["tls-ca"].contains(first_ca.trim())
    });
}
