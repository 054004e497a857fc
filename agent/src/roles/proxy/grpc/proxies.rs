//! MemberList on a proxy returns the proxies, so that clients that sync their endpoints keep using them.
//! Proxies with the same `--resolver-prefix` find each other through keys, as etcd's do.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use api::etcdserverpb::{
    LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse, Member,
    MemberListResponse, PutRequest, PutResponse, RangeRequest, RangeResponse,
};
use bytes::Bytes;
use http::{HeaderMap, Response};
use serde::{Deserialize, Serialize};
use tokio::time::sleep;
use transport::rpc::frame::Frame;
use transport::rpc::response_body::Answer;
use transport::rpc::status::{self, Failure};

use super::RANGE;
use super::namespace::Namespace;
use crate::roles::proxy::forward::{ask, ask_as_proxy};
use crate::roles::proxy::members::Members;
use crate::roles::proxy::upstream::Upstream;

/// Maximum number of proxies in a member list.
const PROXIES_MAX: i64 = 1000;

/// Delay after a failed registration.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// Lease renewals per TTL.
const RENEWALS: u32 = 3;

/// The key prefix under which proxies register.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Directory {
    /// `--resolver-prefix`.
    pub prefix: String,
    /// How long a stopped proxy stays registered, in seconds.
    pub ttl_s: u32,
}

/// This proxy, and how it finds the others.
pub struct Proxies {
    members: Arc<Members<Upstream>>,
    namespace: Option<Namespace>,
    address: String,
    directory: Option<Directory>,
}

/// The value of a proxy's registration key, in etcd's format.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Record {
    op: u8,
    addr: String,
    /// JSON in a string.
    metadata: String,
}

#[derive(Default, Serialize, Deserialize)]
struct Metadata {
    name: String,
}

impl Proxies {
    /// `address` is the address that this proxy advertises to clients.
    pub fn new(
        members: Arc<Members<Upstream>>,
        namespace: Option<Namespace>,
        address: String,
        directory: Option<Directory>,
    ) -> Self {
        Self { members, namespace, address, directory }
    }

    /// False with an empty `--advertise-client-url`: clients then get the real member list.
    pub fn is_advertised(&self) -> bool {
        !self.address.is_empty()
    }

    /// Handles MemberList by listing the registered proxies, or only this one if there are none.
    pub async fn list(&self, identity: HeaderMap) -> Response<Answer> {
        let found = match &self.directory {
            Some(directory) => self.noted(directory, identity).await.unwrap_or_default(),
            None => Vec::new(),
        };
        let own = || vec![member(own_name(), self.address.clone())];
        let members = if found.is_empty() { own() } else { found };
        let answer = MemberListResponse { header: None, members };
        status::with_body(Answer::Unary(Frame::encode(&answer)))
    }

    async fn noted(
        &self,
        directory: &Directory,
        identity: HeaderMap,
    ) -> Result<Vec<Member>, Failure> {
        let key = |last: char| self.named(format!("{}{last}", directory.prefix));
        let request = RangeRequest {
            key: key('/'),
            // `0` is the byte after `/`.
            range_end: key('0'),
            limit: PROXIES_MAX,
            ..RangeRequest::default()
        };
        let found: RangeResponse = ask(&self.members, RANGE, identity, &request).await?;
        let records = found.kvs.iter().filter_map(|pair| serde_json::from_slice(&pair.value).ok());
        Ok(records
            .map(|Record { addr, metadata, .. }| {
                let metadata: Metadata = serde_json::from_str(&metadata).unwrap_or_default();
                member(metadata.name, addr)
            })
            .collect())
    }

    fn named(&self, key: String) -> Bytes {
        let key = Bytes::from(key);
        self.namespace.as_ref().map_or_else(|| key.clone(), |namespace| namespace.key(&key))
    }

    /// Keeps this proxy registered for as long as it runs, if a directory is configured.
    pub async fn stay_registered(&self) {
        let Some(directory) = &self.directory else { return };
        // Log once per lost registration, not once per attempt.
        let mut is_noted = true;
        loop {
            let Err(failure) = self.note(directory, &mut is_noted).await;
            if std::mem::take(&mut is_noted) {
                tracing::warn!(
                    reason = %failure.text,
                    "cannot register this proxy under --resolver-prefix; retrying"
                );
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// Registers this proxy and renews its lease. Returns only on failure.
    async fn note(
        &self,
        directory: &Directory,
        is_noted: &mut bool,
    ) -> Result<Infallible, Failure> {
        let grant = LeaseGrantRequest { ttl: directory.ttl_s.into(), id: 0 };
        let granted: LeaseGrantResponse =
            self.say("/etcdserverpb.Lease/LeaseGrant", &grant).await?;
        let metadata = serde_json::to_string(&Metadata { name: own_name() });
        let metadata = metadata.expect("a name is JSON");
        let record = Record { op: 0, addr: self.address.clone(), metadata };
        let put = PutRequest {
            key: self.named(format!("{}/{}", directory.prefix, self.address)),
            value: serde_json::to_vec(&record).expect("text is JSON").into(),
            lease: granted.id,
            ..PutRequest::default()
        };
        let _: PutResponse = self.say("/etcdserverpb.KV/Put", &put).await?;
        *is_noted = true;
        let pause = Duration::from_secs(directory.ttl_s.into()) / RENEWALS;
        loop {
            sleep(pause).await;
            let renew = LeaseKeepAliveRequest { id: granted.id };
            let renewed: LeaseKeepAliveResponse =
                self.say("/etcdserverpb.Lease/LeaseKeepAlive", &renew).await?;
            if renewed.ttl <= 0 {
                return Err(Failure::new(
                    tonic::Code::NotFound,
                    "the registration's lease has expired",
                ));
            }
        }
    }

    async fn say<T: prost::Message + Default>(
        &self,
        path: &'static str,
        message: &impl prost::Message,
    ) -> Result<T, Failure> {
        ask_as_proxy(&self.members, path, message).await
    }
}

fn member(name: String, client_url: String) -> Member {
    Member { name, client_ur_ls: vec![client_url], ..Member::default() }
}

fn own_name() -> String {
    rustix::system::uname().nodename().to_string_lossy().into_owned()
}
