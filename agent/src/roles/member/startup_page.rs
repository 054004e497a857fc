//! Serves the status page while the client ports are not open yet, as during a bootstrap. On the metrics ports it
//! also serves `/metrics`. A member that waits for an operator refuses its other clients.

use std::sync::Arc;

use http::header::CONNECTION;
use http::{HeaderValue, Request, Response, StatusCode};
use hyper::body::Incoming;
use tokio::sync::watch;

use super::{readiness, root_password, settings};
use crate::config::Config;
use crate::member::identify::http_rules::HttpRules;
use crate::member::lifecycle::{Lifecycle, State};
use crate::roles::bind;
use crate::routes::http::public_text::public_text;
use crate::routes::http::{metrics, reply, status};
use transport::early::EarlyServer;
use transport::listener::{Acceptor, Listener, Port, Service};
use transport::rpc::caller::Connection;
use transport::rpc::response_body::Answer;
use transport::threads::ConnectionThreads;

/// How a request for the page begins.
const STATUS_REQUEST: &[u8] = b"GET /status";

/// How a scrape begins.
const METRICS_REQUEST: &[u8] = b"GET /metrics";

/// The kinds of operator waits that keep the client ports of a started member closed. A quarantine reports `join`.
const CLOSING_WAITS: [&str; 3] = ["join", readiness::NO_DATA, root_password::WAIT];

/// Returns the listeners, which answer requests for the page until they are run. All other requests wait, unless the
/// member has a [`refusal`].
///
/// # Errors
/// As [`ConnectionThreads::start`].
pub(super) fn serve(
    listeners: Vec<(Port, Listener)>,
    config: &Config,
    lifecycle: &Arc<Lifecycle>,
) -> std::io::Result<Vec<(Port, Listener)>> {
    let (stop, stopped) = watch::channel(false);
    let page = StartupPage {
        lifecycle: lifecycle.clone(),
        rules: Arc::new(settings::web(config)),
        _stop: Arc::new(stop),
    };
    let acceptor =
        Acceptor::new(page, bind::http2(config), stopped, Arc::new(ConnectionThreads::start(0)?));
    let early = EarlyServer::new(acceptor, &[STATUS_REQUEST]);
    let early_metrics = early.for_requests(&[STATUS_REQUEST, METRICS_REQUEST]);
    let lifecycle = lifecycle.clone();
    let early = early.refusing(Arc::new(move || refusal(&lifecycle)));
    let serve_early = |(port, listener)| match port {
        Port::Grpc => (port, early.for_requests(&[]).serve(listener, port)),
        // The probes answer there.
        Port::Metrics if config.join.is_some() => (port, listener),
        Port::Metrics => (port, early_metrics.serve(listener, port)),
        _ => (port, early.serve(listener, port)),
    };
    Ok(listeners.into_iter().map(serve_early).collect())
}

/// Why clients should not wait for this member; `None` while it is merely starting.
fn refusal(lifecycle: &Lifecycle) -> Option<String> {
    let is_joining = lifecycle.stage().state == State::Joining;
    let mut waits = lifecycle.waits().list().into_iter();
    let wait = waits.find(|wait| is_joining || CLOSING_WAITS.contains(&wait.kind))?;
    Some(format!("member {} is waiting: {}", lifecycle.name(), public_text(&wait.message)))
}

#[derive(Clone)]
struct StartupPage {
    lifecycle: Arc<Lifecycle>,
    rules: Arc<HttpRules>,
    /// Never used: each connection ends after one response, and dropping the sender would end it before.
    _stop: Arc<watch::Sender<bool>>,
}

impl Service for StartupPage {
    async fn answer(
        self,
        port: Port,
        connection: Arc<Connection>,
        request: Request<Incoming>,
    ) -> Response<Answer> {
        let checks_host = port != Port::Metrics && !connection.is_secure;
        let mut response = if checks_host && self.rules.access.foreign_host(&request).is_some() {
            reply::error(
                StatusCode::MISDIRECTED_REQUEST,
                "this host name is not in --host-whitelist",
            )
        } else if status::is_asked(request.uri().path()) {
            status::starting(&self.lifecycle)
        } else if port == Port::Metrics && request.uri().path() == "/metrics" {
            metrics::waiting_page(&self.lifecycle)
        } else {
            reply::not_found()
        };
        // The client's next request must reach the member.
        response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        response
    }
}
