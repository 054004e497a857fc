//! The plan of a restore: its words, and the token that confirms it. No I/O.

use std::time::Duration;

use json_types::restore::{RestorePlan, RestoreSource, SourceOwner};
use raft::{MemberInfo, Predecessor};
use sha1::{Digest, Sha1};

/// How long a plan may be confirmed. A command that was queued or retried for longer must not replace a healthy cluster.
const CONFIRMATION_VALID_FOR: Duration = Duration::from_mins(15);

/// What a confirmation names.
#[derive(Clone, Copy, Debug)]
pub struct Subject {
    /// The cluster that is replaced, or 0.
    pub cluster: u64,
    /// The cluster of the snapshot, or 0.
    pub source_cluster: u64,
    pub source_revision: u64,
    /// Tells snapshots apart that name no cluster.
    pub source_bytes: u64,
}

impl Subject {
    fn token(self, expires_s: u64) -> String {
        let fields =
            [self.cluster, self.source_cluster, self.source_revision, self.source_bytes, expires_s];
        let digest = Sha1::digest(fields.map(u64::to_be_bytes).as_flattened());
        let digest = u32::from_be_bytes(*digest.first_chunk().expect("a digest has 20 bytes"));
        format!("{expires_s:x}-{digest:08x}")
    }

    /// The token of a plan that is shown at the Unix second `now_s`.
    pub fn confirmation(self, now_s: u64) -> String {
        self.token(now_s + CONFIRMATION_VALID_FOR.as_secs())
    }

    /// Whether `token`, received at `now_s`, confirms this restore.
    pub fn is_confirmed_by(self, token: &str, now_s: u64) -> bool {
        unexpired(token, now_s).is_some_and(|expires_s| self.token(expires_s) == token)
    }
}

/// The time at which `token` expires, unless that has passed.
pub fn unexpired(token: &str, now_s: u64) -> Option<u64> {
    let expires_s = u64::from_str_radix(token.split_once('-')?.0, 16).ok()?;
    (now_s <= expires_s).then_some(expires_s)
}

/// The names of members; the ID of one that has never started.
pub fn names(members: &[MemberInfo]) -> Vec<String> {
    let name =
        |it: &MemberInfo| if it.name.is_empty() { it.id.to_string() } else { it.name.clone() };
    members.iter().map(name).collect()
}

/// The plan in words.
pub fn advice(plan: &RestorePlan, predecessor: &Predecessor) -> String {
    let mut sentences = vec![describe(&plan.source)];
    if !plan.fits_quota {
        sentences.push(format!(
            "Its {} bytes exceed the quota of {} bytes, so the restored cluster may refuse writes; raise \
             --quota-backend-bytes first",
            plan.source.bytes, plan.quota_bytes
        ));
    }
    sentences.push(match &plan.cluster_id {
        Some(id) => {
            format!("It replaces cluster {id}, and all writes that the snapshot lacks are lost")
        }
        None => "It begins a new cluster".to_owned(),
    });
    if !plan.reached.is_empty() {
        sentences.push(format!(
            "These members stop, archive their data and rejoin: {}",
            plan.reached.join(", ")
        ));
    }
    if !plan.unreached.is_empty() {
        let risk = if predecessor.may_go_on {
            "they may be a quorum that still accepts writes, so stop them first. If they return with newer writes, you \
             must choose a side"
        } else {
            "they rejoin when they return"
        };
        sentences.push(format!("No response from {}; {risk}", plan.unreached.join(", ")));
    }
    sentences.extend(plan.warnings.iter().map(|warning| format!("Warning: {warning}")));
    sentences.join(". ")
}

fn describe(source: &RestoreSource) -> String {
    let id = source.cluster_id.as_deref().unwrap_or_default();
    let owner = match source.owner {
        SourceOwner::ThisCluster => "this cluster".to_owned(),
        SourceOwner::RelatedCluster => {
            format!("another cluster, {id}, which has a common origin with this one")
        }
        SourceOwner::AnotherCluster => {
            format!("another cluster, {id}, which is not related to this one")
        }
        SourceOwner::Unknown if id.is_empty() => "a cluster that it does not name".to_owned(),
        SourceOwner::Unknown => format!("cluster {id}"),
    };
    let written = source
        .written_s
        .and_then(|time_s| chrono::DateTime::from_timestamp(time_s.try_into().ok()?, 0));
    let written = written.map(|time| format!(", in a file written at {time}")).unwrap_or_default();
    format!("The snapshot is intact, and holds revision {} of {owner}{written}", source.revision)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn confirmation_names_both_clusters_and_the_data_and_expires() {
        let subject =
            Subject { cluster: 1, source_cluster: 2, source_revision: 3, source_bytes: 4 };
        let token = subject.confirmation(1000);
        assert!(subject.is_confirmed_by(&token, 1900));
        assert!(!subject.is_confirmed_by(&token, 1901));
        for other in [
            Subject { cluster: 9, ..subject },
            Subject { source_cluster: 9, ..subject },
            Subject { source_revision: 9, ..subject },
            Subject { source_bytes: 9, ..subject },
        ] {
            assert!(!other.is_confirmed_by(&token, 1000), "{other:?}");
        }
        let prolonged = format!("f{token}");
        for wrong in ["", "-", "yes", &prolonged] {
            assert!(!subject.is_confirmed_by(wrong, 1000), "{wrong}");
        }
    }
}
