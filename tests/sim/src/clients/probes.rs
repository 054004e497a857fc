//! Sends every kind of health check to one member, together with a write and a read that show the truth.

use std::rc::Rc;
use std::time::Duration;

use anyhow::{Result, ensure};
use api::etcdserverpb::{PutRequest, RangeRequest};
use api::health::HealthCheckResponse;
use api::health::health_check_response::ServingStatus;
use prost::Message;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::grpc::{Connection, DEFAULT_WINDOW_BYTES};
use super::optional::auth;
use super::{MACHINE, Shared, keys};
use crate::machine::clock;
use crate::machine::network::MachineId;

/// A health check or a write that takes longer has failed.
pub const PROBE_TIMEOUT: Duration = Duration::from_secs(6);

/// How long `/livez` may take, also on a member that gets little CPU time.
const LIVENESS_TIMEOUT: Duration = Duration::from_secs(2);

/// A server, and a token that it has issued if authentication is enabled.
#[derive(Clone)]
pub struct Endpoint {
    pub server: MachineId,
    pub(super) token: Option<String>,
}

/// The outcomes of requests that were sent to one member at the same moment.
pub struct Responses {
    /// Each check that claims that a write would commit, by its name.
    pub readiness: [(&'static str, Result<()>); 4],
    pub liveness: Result<()>,
    pub write: Result<()>,
    /// The changes of users and roles that were acknowledged while the write was in flight, if the write timed out.
    pub auth_changes_until_timeout: Option<u64>,
    pub serializable_read: Result<()>,
}

impl Endpoint {
    pub(super) async fn log_in(shared: &Shared, server: MachineId) -> Result<Self> {
        Ok(Self { server, token: shared.connect_to(server).await?.token })
    }

    /// Each call has its own connection, so that one refusal does not fail the other calls.
    async fn call<R: Message + Default>(
        &self,
        shared: &Shared,
        method: &str,
        request: &impl Message,
    ) -> Result<R> {
        let (network, address) = (shared.network.clone(), shared.address_of(self.server));
        let mut connection = Connection::open_anonymously(
            network,
            MACHINE,
            self.server,
            address,
            DEFAULT_WINDOW_BYTES,
        )
        .await?;
        (connection.token, connection.request_timeout) = (self.token.clone(), PROBE_TIMEOUT);
        connection.unary(method, request).await
    }

    async fn read(&self, shared: &Shared, key: &'static str, serializable: bool) -> Result<()> {
        let request = RangeRequest { key: key.into(), serializable, ..RangeRequest::default() };
        self.call(shared, "KV/Range", &request).await
    }

    async fn check_grpc_health(&self, shared: &Shared) -> Result<()> {
        let response: HealthCheckResponse =
            self.call(shared, "grpc.health.v1.Health/Check", &()).await?;
        ensure!(response.status() == ServingStatus::Serving, "{:?}", response.status());
        Ok(())
    }

    /// Succeeds if the status is 200.
    async fn get(&self, shared: &Shared, path: &str, limit: Duration) -> Result<()> {
        let address = shared.address_of(self.server);
        let exchange = async {
            let mut stream = shared.network.clone().connect(MACHINE, address).await?;
            let request = format!("GET {path} HTTP/1.0\r\nhost: {address}\r\n\r\n");
            stream.write_all(request.as_bytes()).await?;
            let mut text = String::new();
            stream.read_to_string(&mut text).await?;
            anyhow::Ok(text)
        };
        let text = timeout(limit, exchange).await??;
        let (head, body) = text.split_once("\r\n\r\n").unwrap_or_default();
        ensure!(head.split(' ').nth(1) == Some("200"), "{body:?}");
        Ok(())
    }
}

/// Sends all requests at once.
pub async fn probe(shared: Rc<Shared>, endpoint: Endpoint) -> Responses {
    let put = async |request: &PutRequest| endpoint.call(&shared, "KV/Put", request).await;
    let timed_write = async {
        let (began_at, changes_before) = (clock::now(), auth::changes_acknowledged());
        let outcome = keys::put_new_key(&shared, put).await;
        let has_timed_out =
            outcome.is_err() && clock::now() - began_at + clock::TICK >= PROBE_TIMEOUT;
        (outcome, has_timed_out.then(|| auth::changes_acknowledged() - changes_before))
    };
    let (readyz, health, grpc_health, endpoint_health, liveness, write, serializable_read) = tokio::join!(
        endpoint.get(&shared, "/readyz", PROBE_TIMEOUT),
        endpoint.get(&shared, "/health", PROBE_TIMEOUT),
        endpoint.check_grpc_health(&shared),
        endpoint.read(&shared, "health", false),
        endpoint.get(&shared, "/livez", LIVENESS_TIMEOUT),
        timed_write,
        endpoint.read(&shared, "none", true),
    );
    let readiness = [
        ("/readyz", readyz),
        ("/health", health),
        ("gRPC health", grpc_health),
        ("endpoint health", endpoint_health),
    ];
    let (write, auth_changes_until_timeout) = write;
    Responses { readiness, liveness, write, auth_changes_until_timeout, serializable_read }
}
