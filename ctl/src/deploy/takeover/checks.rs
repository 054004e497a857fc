//! The conditions under which a takeover is refused before it removes a member.

use super::objects::named;
use super::objects::pod::PodSpec;
use super::objects::stateful_set::{ROLLING_UPDATE, StatefulSet};
use super::record::Server;
use super::template::{self, VOLUME, container, variable};
use super::workload::{Workload, require};
use crate::model::failure::Failure;

/// Helm's flags that wait for the held rollout, or replace the StatefulSet together with the hold.
const REFUSED_FLAGS: [&str; 5] =
    ["--wait", "--atomic", "--rollback-on-failure", "--force", "--force-replace"];

/// Variables from `extraEnvVars` without which more certificates are accepted.
const CERTIFICATE_FILTERS: [&str; 5] = [
    "ETCD_CLIENT_CRL_FILE",
    "ETCD_PEER_CRL_FILE",
    "ETCD_CLIENT_CERT_ALLOWED_HOSTNAME",
    "ETCD_PEER_CERT_ALLOWED_HOSTNAME",
    "ETCD_PEER_CERT_ALLOWED_CN",
];

/// Variables from `extraEnvVars` without which requests that succeed now may be rejected.
const LIMITS: [&str; 3] =
    ["ETCD_QUOTA_BACKEND_BYTES", "ETCD_MAX_TXN_OPS", "ETCD_MAX_REQUEST_BYTES"];

/// A conversion writes a snapshot and a new database beside the old one.
const DATABASE_COPIES: u64 = 2;
/// Two WAL segments of etcd, and one to spare.
const WAL_KIB: u64 = 192 << 10;

pub fn apply_command(words: &[String]) -> Result<(), Failure> {
    let is_refused = |word: &&String| {
        let (flag, value) = word.split_once('=').unwrap_or((word, ""));
        REFUSED_FLAGS.contains(&flag) && !["false", "hookOnly"].contains(&value)
    };
    words.iter().find(is_refused).map_or(Ok(()), |flag| {
        Err(Failure::Arguments(format!(
            "{flag} does not work while takeover holds the rollout; remove it from the command"
        )))
    })
}

/// A hold recreates deleted pods from the current revision, so all pods must have that revision.
pub fn is_settled(set: &StatefulSet) -> Result<(), Failure> {
    let (name, status) = (&set.metadata.name, &set.status);
    require(
        set.spec.update_strategy.kind == ROLLING_UPDATE,
        format!("{name} has the update strategy OnDelete; set updateStrategy.type=RollingUpdate"),
    )?;
    require(
        status.ready_replicas == Some(set.replicas())
            && status.current_revision == status.update_revision,
        format!(
            "{name} has pods that are not ready or not up to date; finish or revert its rollout first"
        ),
    )
}

pub async fn can_convert(workload: &Workload, set: &StatefulSet) -> Result<(), Failure> {
    let (name, spec) = (&workload.name, set.pod_spec());
    require(
        set.spec.volume_claim_templates.iter().any(|claim| claim.metadata.name == "data")
            && variable(spec, "ETCD_DATA_DIR") == Some(format!("{VOLUME}/data").as_str())
            && set.spec.pod_management_policy == "Parallel",
        format!(
            "{name} does not keep {VOLUME}/data on claims, or does not start its pods in parallel; \
             install a new release with startFromSnapshot instead"
        ),
    )?;
    require(
        set.spec.persistent_volume_claim_retention_policy.when_scaled != "Delete",
        format!(
            "{name} would lose claims when it shrinks; set persistentVolumeClaimRetentionPolicy.whenScaled=Retain"
        ),
    )?;
    let (members, pods) = (workload.peers().await?.len() as u64 + 1, set.replicas());
    require(
        members == pods,
        format!("{name} has {pods} pods but {members} members; correct that with etcdctl member"),
    )?;
    require(
        pods == 1 || variable(spec, "ETCD_DISASTER_RECOVERY") != Some("yes"),
        format!(
            "a pod that restarts while the cluster shrinks would replace its data with an old snapshot; \
             first run kubectl set env statefulset/{name} ETCD_DISASTER_RECOVERY=no"
        ),
    )?;
    let alarms = workload.in_pod(0, &["ctl", "alarm", "list"]).await?;
    let alarms = alarms.trim();
    require(alarms.is_empty(), format!("{name} has an alarm: {alarms}; resolve it first"))?;
    disk_space(name, &workload.in_pod(0, &["space"]).await?)
}

fn disk_space(name: &str, report: &str) -> Result<(), Failure> {
    let numbers = Vec::from_iter(report.split_whitespace().map(str::parse::<u64>));
    let [Ok(used_kib), Ok(free_kib)] = numbers[..] else {
        return Err(Failure::Other(format!("cannot read the free space of {name}-0: {report}")));
    };
    let (needed_mib, free_mib) = ((DATABASE_COPIES * used_kib + WAL_KIB) >> 10, free_kib >> 10);
    require(
        free_mib >= needed_mib,
        format!(
            "data-{name}-0 has {free_mib} MiB free and needs {needed_mib} MiB; expand the claim, or \
             compact and defragment"
        ),
    )
}

/// Forgotten values must neither open the store nor lock out its clients.
pub fn same_access(old: &PodSpec, new: &PodSpec) -> Result<(), Failure> {
    // Those variables may filter certificates. Quorate's list also has the backup store's Secret, which etcd lacks.
    let [before, after] = [old, new].map(|spec| &container(spec).env_from);
    require(
        template::server(old) == Server::Quorate || before.iter().all(|it| after.contains(it)),
        "extraEnvVarsCM or extraEnvVarsSecret would change; keep them until the takeover is complete",
    )?;
    for name in LIMITS {
        require(
            variable(old, name).is_none() || variable(new, name).is_some(),
            format!("{name} would be lost; keep it in extraEnvVars until the takeover is complete"),
        )?;
    }
    access(old).iter().zip(access(new)).try_for_each(|((value, old), (_, new))| {
        let remedy = "keep the release's values until the takeover is complete";
        require(*old == new, format!("{value} would change from {old} to {new}; {remedy}"))
    })
}

/// The chart's values that decide who can connect, as far as a pod's spec shows them.
fn access(spec: &PodSpec) -> Vec<(&'static str, String)> {
    let has = |name| variable(spec, name).is_some();
    let is_tls = |name| variable(spec, name).is_some_and(|urls| urls.starts_with("https:"));
    let switches = [
        ("auth.rbac.create", has("ETCD_ROOT_PASSWORD") || has("ETCD_ROOT_PASSWORD_FILE")),
        ("auth.client.secureTransport", is_tls("ETCD_LISTEN_CLIENT_URLS")),
        ("auth.client.enableAuthentication", has("ETCD_TRUSTED_CA_FILE")),
        ("auth.peer.secureTransport", is_tls("ETCD_LISTEN_PEER_URLS")),
    ];
    let secrets = [
        ("auth.client.existingSecret", mounted_secret(spec, "/certs/client")),
        ("auth.peer.existingSecret", mounted_secret(spec, "/certs/peer")),
    ];
    let switches = switches.into_iter().chain(CERTIFICATE_FILTERS.map(|name| (name, has(name))));
    let secrets = secrets.map(|(value, name)| (value, name.unwrap_or("no Secret").to_owned()));
    switches.map(|(value, is_on)| (value, is_on.to_string())).chain(secrets).collect()
}

fn mounted_secret<'a>(spec: &'a PodSpec, directory: &str) -> Option<&'a str> {
    let mut mounts = container(spec).volume_mounts.iter();
    let mount = mounts.find(|mount| mount.mount_path.contains(directory))?;
    named(&spec.volumes, &mount.name)?.secret_name()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::deploy::takeover::objects::from_json;

    fn with(variable: &str) -> PodSpec {
        from_json(json!({"containers": [{"name": "etcd", "env": [{"name": variable}]}]}))
    }

    #[test]
    fn flags_that_defeat_the_hold_are_refused() {
        let flags = ["--atomic", "--wait=true", "--force", "--wait=false", "--force-conflicts"];
        let accepted = flags.map(|flag| apply_command(&[flag.to_owned()]).is_ok());
        assert_eq!(accepted, [false, false, false, true, true]);
    }

    #[test]
    fn small_or_unknown_free_space_is_refused() {
        let reports = ["1048576 2293760\n", "1048576 2293759\n", "1048576 -", ""];
        assert_eq!(reports.map(|it| disk_space("x", it).is_ok()), [true, false, false, false]);
    }

    #[test]
    fn limit_may_be_added_but_not_forgotten() {
        assert!(same_access(&with("A"), &with("ETCD_MAX_TXN_OPS")).is_ok());
        let error = same_access(&with("ETCD_MAX_TXN_OPS"), &with("A")).unwrap_err().to_string();
        assert!(error.starts_with("ETCD_MAX_TXN_OPS would be lost"), "{error}");
    }

    #[test]
    fn forgotten_security_value_is_named() {
        assert!(same_access(&with("ETCD_ROOT_PASSWORD"), &with("ETCD_ROOT_PASSWORD_FILE")).is_ok());
        let error = same_access(&with("ETCD_TRUSTED_CA_FILE"), &with("A")).unwrap_err().to_string();
        assert!(error.starts_with("auth.client.enableAuthentication would change from true"));
        assert!(same_access(&with("ETCD_PEER_CRL_FILE"), &with("A")).is_err());
        let member = json!({"name": "etcd", "envFrom": [{"secretRef": {"name": "a"}}]});
        let from: PodSpec = from_json(json!({"containers": [member]}));
        assert!(same_access(&from, &from).is_ok() && same_access(&from, &with("A")).is_err());
    }
}
