//! v3 discovery, as in etcd since 3.6: the token is stored in another cluster's keys.

use std::time::Duration;

use api::etcdserverpb::compare::{CompareResult, CompareTarget, TargetUnion};
use api::etcdserverpb::range_request::{SortOrder, SortTarget};
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    Compare, PutRequest, RangeRequest, RangeResponse, RequestOp, TxnRequest, TxnResponse,
};
use bytes::Bytes;
use client::{CallError, Channel, Credentials, Keep, Method, encode};
use prost::Message;
use tls::{Alpn, Client, ClientFiles, Policy};
use tokio::time::{sleep, timeout};

use super::entries::{CompleteCluster, Entry, RegistrationStatus, judge};
use super::{OwnRegistration, Progress, members};
use crate::config::{DiscoveryKeys, InitialMember};

/// Where tokens are kept.
const REGISTRY: &str = "/_etcd/registry";

/// The interval for polling registrations. Initial members start within seconds of each other.
const PAUSE: Duration = Duration::from_secs(1);

/// Registers `own`, if given, and waits until all initial members have registered.
///
/// # Errors
/// If the token is invalid, or its cluster is complete without this member.
pub async fn initial_members(
    keys: DiscoveryKeys,
    own: Option<OwnRegistration>,
    progress: Progress,
) -> anyhow::Result<Vec<InitialMember>> {
    // Connections of the client belong to one thread.
    let finding = move || {
        client::block_on(async {
            let credentials = credentials(&keys).await?;
            find(&Registry { keys, credentials, progress }, own.as_ref()).await
        })
    };
    tokio::task::spawn_blocking(finding).await??
}

async fn find(
    registry: &Registry,
    own: Option<&OwnRegistration>,
) -> anyhow::Result<Vec<InitialMember>> {
    let place = format!("token {:?}", registry.keys.token);
    let size = registry.size().await?;
    loop {
        let entries = registry.entries().await?;
        match (judge(size, entries, own.map_or("", |own| &own.id)), own) {
            (RegistrationStatus::Free { .. }, Some(own)) => registry.register(own).await?,
            (RegistrationStatus::Free { missing } | RegistrationStatus::Early { missing }, _) => {
                registry
                    .progress
                    .waits(format!("waiting for {missing} of {size} members at {place}"));
                sleep(PAUSE).await;
            }
            (RegistrationStatus::Closed(texts), Some(_)) => {
                return Err(CompleteCluster::new(&place, &texts).into());
            }
            (RegistrationStatus::Complete(texts) | RegistrationStatus::Closed(texts), _) => {
                return members(&texts, &place);
            }
        }
    }
}

async fn credentials(keys: &DiscoveryKeys) -> anyhow::Result<Credentials> {
    let is_secure = keys.endpoints.iter().any(|endpoint| endpoint.starts_with("https://"));
    let files = ClientFiles {
        ca: keys.trusted_ca.clone(),
        cert_and_key: keys.pair.as_ref().map(|pair| (pair.cert.clone(), pair.key.clone())),
        skip_verify: keys.skip_verify,
        ..ClientFiles::default()
    };
    let policy = Policy { alpn: vec![Alpn::H2], ..Policy::default() };
    let tls = is_secure.then(|| Client::open(files, policy)).transpose()?;
    let credentials = Credentials { tls, token: None };
    let Some(user) = &keys.user else { return Ok(credentials) };
    let mut last = None;
    for endpoint in &keys.endpoints {
        match credentials.clone().authenticated(endpoint, user).await {
            Ok(authenticated) => return Ok(authenticated),
            Err(error) => last = Some(error),
        }
    }
    let error = last.map(|error| error.to_string()).unwrap_or_default();
    anyhow::bail!("--discovery-user: cannot authenticate to --discovery-endpoints: {error}")
}

struct Registry {
    keys: DiscoveryKeys,
    credentials: Credentials,
    progress: Progress,
}

impl Registry {
    fn place(&self, rest: &str) -> String {
        format!("{REGISTRY}/{}/{rest}", self.keys.token)
    }

    async fn size(&self) -> anyhow::Result<usize> {
        let place = self.place("_config/size");
        let request = RangeRequest { key: place.clone().into(), ..Default::default() };
        let found: RangeResponse = self.ask(Method::Range, &request).await?;
        let Some(size) = found.kvs.first() else {
            anyhow::bail!(
                "--discovery-token: unknown token {:?}: write the cluster size first (etcdctl put {place} 3)",
                self.keys.token
            );
        };
        let text = String::from_utf8_lossy(&size.value);
        match text.trim().parse() {
            Ok(size @ 1..) => Ok(size),
            _ => anyhow::bail!("--discovery-token: {place} is {text:?}, not a number of members"),
        }
    }

    async fn entries(&self) -> anyhow::Result<Vec<Entry>> {
        let place = self.place("members/");
        let request = RangeRequest {
            // `0` is the byte after `/`.
            range_end: format!("{}0", place.trim_end_matches('/')).into(),
            key: place.clone().into(),
            sort_order: SortOrder::Ascend.into(),
            sort_target: SortTarget::Create.into(),
            ..Default::default()
        };
        let found: RangeResponse = self.ask(Method::Range, &request).await?;
        let entry = |kv: api::mvccpb::KeyValue| Entry {
            id: String::from_utf8_lossy(&kv.key[place.len()..]).into_owned(),
            text: String::from_utf8_lossy(&kv.value).into_owned(),
            created: u64::try_from(kv.create_revision).unwrap_or_default(),
        };
        Ok(found.kvs.into_iter().map(entry).collect())
    }

    async fn register(&self, own: &OwnRegistration) -> anyhow::Result<()> {
        let place = Bytes::from(self.place(&format!("members/{}", own.id)));
        let is_free = Compare {
            key: place.clone(),
            result: CompareResult::Equal.into(),
            target: CompareTarget::Version.into(),
            target_union: Some(TargetUnion::Version(0)),
            ..Default::default()
        };
        let put = PutRequest { key: place, value: own.text.clone().into(), ..Default::default() };
        let put = RequestOp { request: Some(Request::RequestPut(put)) };
        let txn = TxnRequest { compare: vec![is_free], success: vec![put], failure: Vec::new() };
        let outcome: TxnResponse = self.ask(Method::Txn, &txn).await?;
        if !outcome.succeeded && !own.may_resume {
            anyhow::bail!(
                "this member has registered with token {:?} before, but its data directory is empty, so it \
                 may have lost its data; replace it (etcdctl member remove, member add), or use a new token \
                 for a new cluster",
                self.keys.token
            );
        }
        Ok(())
    }

    /// Tries the endpoints in turn until one responds.
    async fn ask<T: Message + Default>(
        &self,
        method: Method,
        request: &impl Message,
    ) -> anyhow::Result<T> {
        let frame = encode(request);
        loop {
            let mut reason = String::new();
            for endpoint in &self.keys.endpoints {
                let channel = Channel::new(endpoint, &self.credentials)?;
                let limit = self.keys.connect_limit + self.keys.answer_limit;
                match timeout(limit, channel.call(method, frame.clone(), Keep::Whole)).await {
                    Ok(Ok(reply)) => return Ok(T::decode(reply.message)?),
                    Ok(Err(error @ CallError::Status { code: 3 | 7 | 16, .. })) => {
                        anyhow::bail!("--discovery-endpoints: {endpoint}: {error}")
                    }
                    Ok(Err(error)) => reason = error.to_string(),
                    Err(_) => reason = format!("{endpoint} timed out"),
                }
            }
            self.progress.waits(format!("none of --discovery-endpoints is reachable: {reason}"));
            sleep(PAUSE).await;
        }
    }
}
