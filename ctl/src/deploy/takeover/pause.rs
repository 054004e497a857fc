//! Estimates how long clients wait while pod 0 is replaced.

use super::objects::pod::PodSpec;
use super::record::Server;
use super::template::container;
use crate::model::failure::Failure;

/// Stopping one pod and starting the next, on a quiet node that has the image.
const RESTART_S: u64 = 6;
/// The way back also starts the export's container and member.
const EXPORT_START_S: u64 = 4;
/// Converting a gigabyte takes about 30 s under Bitnami's default CPU limit.
const CPU_MS_PER_GB: u64 = 11_250;
/// The way back reads the data for the export, for etcd's restore and for etcd's start.
const UNDO_PASSES: u64 = 3;
const BITNAMI_MILLICORES: u64 = 375;
/// A conversion gains little from more than one core.
const MILLICORES_MAX: u64 = 1000;

/// `running` is the pod spec before the takeover, and `apply` the command that will change it.
pub fn estimate_s(
    target: Server,
    database_bytes: u64,
    running: &PodSpec,
    apply: &[String],
) -> Result<u64, Failure> {
    let (start_s, millicores) = match (target, cpu_limit(running)?) {
        (Server::Etcd, limit) => (RESTART_S + EXPORT_START_S, limit.unwrap_or(BITNAMI_MILLICORES)),
        (Server::Quorate, Some(BITNAMI_MILLICORES)) if !keeps_defaults(apply) => {
            (RESTART_S, MILLICORES_MAX)
        }
        (Server::Quorate, limit) => (RESTART_S, limit.unwrap_or(MILLICORES_MAX)),
    };
    let passes = if target == Server::Etcd { UNDO_PASSES } else { 1 };
    let cpu_ms = database_bytes / 1_000_000 * passes * CPU_MS_PER_GB / 1000;
    Ok(start_s + cpu_ms.div_ceil(millicores.clamp(1, MILLICORES_MAX)))
}

/// etcd's client renews a lease after a third of its TTL, so only two thirds may be left when the pause begins.
pub fn may_outlast_lease(pause_s: u64, ttl_s: u64) -> bool {
    pause_s > ttl_s - ttl_s.div_ceil(3)
}

/// Whether the command carries the former chart's defaults over to the new one.
pub fn keeps_defaults(apply: &[String]) -> bool {
    let mut words = apply.iter().flat_map(|argument| argument.split_whitespace());
    words.any(|word| word == "--reuse-values" || word == "--reuse-values=true")
}

/// In millicores. Kubernetes stores a CPU quantity as whole cores or millicores.
fn cpu_limit(spec: &PodSpec) -> Result<Option<u64>, Failure> {
    let Some(limit) = container(spec).limits().remove("cpu") else {
        return Ok(None);
    };
    let millicores = match limit.strip_suffix('m') {
        Some(millicores) => millicores.parse::<u64>(),
        None => limit.parse::<u64>().map(|cores| cores.saturating_mul(1000)),
    };
    let invalid =
        |_| Failure::Other(format!("cannot read the CPU limit {limit}; give it in cores"));
    millicores.map(Some).map_err(invalid)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::deploy::takeover::objects::from_json;

    #[test]
    fn pause_may_begin_just_before_a_renewal() {
        assert!(!may_outlast_lease(10, 15));
        assert!(may_outlast_lease(11, 15));
    }

    #[test]
    fn estimate_uses_the_cpu_limit_that_the_new_pod_will_have() {
        for (target, limit, flag, expected_s) in [
            (Server::Quorate, Some("375m"), "--reuse-values", 36),
            (Server::Quorate, Some("375m"), "--reset-then-reuse-values", 18),
            (Server::Quorate, Some("150m"), "", 81),
            (Server::Quorate, Some("4"), "", 18),
            (Server::Quorate, None, "", 18),
            (Server::Etcd, None, "", 100),
        ] {
            let limits = limit.map_or(json!({}), |cpu| json!({"cpu": cpu}));
            let member = json!({"name": "etcd", "resources": {"limits": limits}});
            let spec: PodSpec = from_json(json!({"containers": [member]}));
            let estimate = estimate_s(target, 1_000_000_000, &spec, &[flag.to_owned()]);
            assert_eq!(estimate.unwrap(), expected_s, "{target} {limit:?} {flag}");
        }
    }
}
