//! The largest prefixes of both APIs, for the advice when the quota is exceeded or the history is shortened.

use std::time::Duration;

use client::printable::escape;
use client::usage::{self, DEPTH_DEFAULT, LIMIT_DEFAULT, UsageRequest};

use super::{usage_of_all, usage_v2_of_all};
use crate::member::Member;
use crate::member::record::largest_prefixes::{NamedPrefixes, PrefixSize};

/// The status must not wait longer for the scan, or for the scans of clients before it.
const SCAN_TIME_MAX: Duration = Duration::from_secs(2);

/// The prefixes that take the most space, without a permission check. Empty if the scan takes too long.
pub async fn largest_prefixes(member: &Member) -> NamedPrefixes {
    if let Some(prefixes) = member.largest_prefixes.recent() {
        return prefixes;
    }
    let scanned = tokio::time::timeout(SCAN_TIME_MAX, scan(member)).await;
    let prefixes = scanned.ok().flatten().unwrap_or_default();
    member.largest_prefixes.set(prefixes.clone());
    prefixes
}

async fn scan(member: &Member) -> Option<NamedPrefixes> {
    let request = UsageRequest { prefix: Vec::new(), depth: DEPTH_DEFAULT, limit: LIMIT_DEFAULT };
    let v3 = usage_of_all(member, &request).await.ok()?;
    let v2 = usage_v2_of_all(member, &request).await.ok()?;
    let size =
        |(prefix, is_v2, bytes)| PrefixSize { prefix: escape(prefix).into_owned(), is_v2, bytes };
    Some(NamedPrefixes {
        largest: usage::largest_prefixes(&v3, &v2).into_iter().map(size).collect(),
        most_history: v3.most_history().map(|(prefix, bytes)| size((prefix, false, bytes))),
    })
}
