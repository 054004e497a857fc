//! Evaluates the registrations under a discovery token.

use thiserror::Error;

/// A member that has registered.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// The registered member's ID.
    pub id: String,
    /// The member's name, paired with each of its peer URLs.
    pub text: String,
    /// Orders the registrations by creation.
    pub created: u64,
}

/// The error for a token whose initial members have all registered, without this member.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error(
    "the cluster at {place} already has all its initial members ({members}): to join it, start this member \
     with --join-seeds={} and --initial-cluster-state=existing; for a new cluster, use a new token",
    .seeds.join(",")
)]
pub struct CompleteCluster {
    /// Identifies the token in messages.
    pub place: String,
    /// Names and peer URLs, as for `--initial-cluster`.
    pub members: String,
    /// The peer URLs alone.
    pub seeds: Vec<String>,
}

impl CompleteCluster {
    /// Builds the error from the members' registration values.
    pub fn new(place: &str, texts: &[String]) -> Self {
        let members = texts.join(",");
        let url = |part: &str| Some(part.split_once('=')?.1.to_owned());
        let seeds = members.split(',').filter_map(url).collect();
        Self { place: place.to_owned(), seeds, members }
    }
}

/// This member's registration status.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RegistrationStatus {
    /// This member has not registered, and `missing` slots are free.
    Free { missing: usize },
    /// This member has registered, and `missing` others have not yet.
    Early { missing: usize },
    /// All initial members have registered, including this one.
    Complete(Vec<String>),
    /// All initial members have registered, and this one is not among them.
    Closed(Vec<String>),
}

/// Returns the status of member `own`. Only the first `size` registrations count.
pub fn judge(size: usize, mut entries: Vec<Entry>, own: &str) -> RegistrationStatus {
    entries.sort_by_key(|entry| entry.created);
    entries.truncate(size);
    let is_listed = entries.iter().any(|entry| entry.id == own);
    let missing = size - entries.len();
    let texts = || entries.iter().map(|entry| entry.text.clone()).collect();
    if is_listed && missing == 0 {
        return RegistrationStatus::Complete(texts());
    }
    if is_listed {
        return RegistrationStatus::Early { missing };
    }
    if missing == 0 {
        return RegistrationStatus::Closed(texts());
    }
    RegistrationStatus::Free { missing }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entries(ids: &[&str]) -> Vec<Entry> {
        let entry = |(created, id): (u64, &&str)| Entry {
            id: (*id).to_owned(),
            text: format!("{id}=http://{id}:1"),
            created,
        };
        let mut entries: Vec<Entry> = (0..).zip(ids).map(entry).collect();
        // A directory listing does not return entries in creation order.
        entries.reverse();
        entries
    }

    #[test]
    fn first_registrations_become_the_initial_members() {
        let texts = vec!["a=http://a:1".to_owned(), "b=http://b:1".to_owned()];
        for (ids, own, expected) in [
            (&[][..], "a", RegistrationStatus::Free { missing: 2 }),
            (&["a"], "b", RegistrationStatus::Free { missing: 1 }),
            (&["a"], "a", RegistrationStatus::Early { missing: 1 }),
            (&["a", "b"], "b", RegistrationStatus::Complete(texts.clone())),
            (&["a", "b"], "c", RegistrationStatus::Closed(texts.clone())),
            // A member that registered too late is not an initial member.
            (&["a", "b", "c"], "c", RegistrationStatus::Closed(texts.clone())),
            (&["a", "b", "c"], "a", RegistrationStatus::Complete(texts.clone())),
        ] {
            assert_eq!(judge(2, entries(ids), own), expected, "{ids:?} {own}");
        }
    }

    #[test]
    fn late_member_gets_an_error_that_lists_the_initial_members() {
        let texts = ["a=http://a:1,a=http://a:2", "b=http://b:1"].map(str::to_owned);
        let line = CompleteCluster::new("http://x/t", &texts).to_string();
        assert!(line.contains("initial members (a=http://a:1,a=http://a:2,b=http://b:1"), "{line}");
        assert!(line.contains("--join-seeds=http://a:1,http://a:2,http://b:1 "), "{line}");
    }
}
