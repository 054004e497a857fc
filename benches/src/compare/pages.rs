//! Lists all keys in pages, as Kubernetes does: later pages are read at the first page's revision while writes
//! continue. Each response counts the keys from its page onward.

use std::ops::Range;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use api::etcdserverpb::RangeRequest;
use tokio::time::timeout;

use crate::load::{Keyspace, requests};
use client::{Channel, Credentials, Fields, Keep, Method, block_on, encode};

/// Keys on a page; Kubernetes' clients ask for 500, its API server for 10,000.
const PAGE_KEYS: u64 = 1000;

/// A new key is created inside the listed range once per this many pages.
const PAGES_PER_PUT: u64 = 10;

/// Timeout for one page.
const PAGE_MAX: Duration = Duration::from_secs(60);

/// Lists the keys with these numbers and checks that every key is there once and that every count is right. With
/// `creates_keys`, keys are added to the range meanwhile, so it cannot be listed again.
///
/// # Errors
/// When a call fails, or a page is not what it must be.
pub fn list(
    endpoint: &str,
    keyspace: &Keyspace,
    keys: Range<u64>,
    creates_keys: bool,
) -> Result<()> {
    block_on(async {
        let channel = Channel::new(endpoint, &Credentials::default())?;
        let mut revision = 0;
        for (page, first) in keys.clone().step_by(PAGE_KEYS as usize).enumerate() {
            let key = keyspace.key(first);
            let range_end = keyspace.key(keys.end);
            let limit = PAGE_KEYS as i64;
            let request = RangeRequest { key, range_end, limit, revision, ..Default::default() };
            let call = channel.call(Method::Range, encode(&request), Keep::Whole);
            let reply = timeout(PAGE_MAX, call).await.context("a page request timed out")??;
            let left = keys.end - first;
            check(&reply.message, left).with_context(|| format!("page {page}"))?;
            if revision == 0 {
                revision = reply.revision()?;
            }
            if creates_keys && (page as u64).is_multiple_of(PAGES_PER_PUT) {
                let beside = [&keyspace.key(first)[..], b"+"].concat();
                channel
                    .call(Method::Put, requests::put(beside.into(), "v".into()), Keep::Head)
                    .await?;
            }
        }
        Ok(())
    })?
}

fn check(message: &[u8], left: u64) -> Result<()> {
    /// RangeResponse.kvs and RangeResponse.count.
    const KVS: u64 = 2;
    const COUNT: u64 = 4;
    let keys = Fields::new(message).filter(|(tag, _)| *tag == KVS).count() as u64;
    let count = Fields::number(message, COUNT).unwrap_or(0);
    ensure!(keys == left.min(PAGE_KEYS), "the page has {keys} keys, but {left} keys remain");
    ensure!(count == left, "the response's count is {count}, but {left} keys remain");
    Ok(())
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::RangeResponse;
    use api::mvccpb::KeyValue;
    use prost::Message;

    use super::*;

    #[test]
    fn a_page_with_a_wrong_count_or_too_few_keys_is_an_error() {
        let page = |keys, count| {
            RangeResponse { kvs: vec![KeyValue::default(); keys], count, ..Default::default() }
                .encode_to_vec()
        };
        assert!(check(&page(1000, 2500), 2500).is_ok());
        assert!(check(&page(500, 500), 500).is_ok());
        assert!(check(&page(1000, 2501), 2500).is_err());
        assert!(check(&page(999, 2500), 2500).is_err());
    }
}
