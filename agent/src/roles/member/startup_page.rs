//! Serves the status page over plain HTTP while the client ports are not open yet, as during a bootstrap.

use std::sync::Arc;

use http::header::CONNECTION;
use http::{HeaderValue, Request, Response, StatusCode};
use hyper::body::Incoming;
use tokio::sync::watch;

use super::settings;
use crate::config::Config;
use crate::member::http_rules::HttpRules;
use crate::member::lifecycle::Lifecycle;
use crate::roles::bind;
use crate::routes::http::{reply, status};
use transport::early;
use transport::listener::{Acceptor, Listener, Port, Service};
use transport::rpc::caller::Connection;
use transport::rpc::response_body::Answer;
use transport::threads::ConnectionThreads;

/// How a request for the page begins.
const REQUEST_START: &[u8] = b"GET /status";

/// Returns the listeners, which answer requests for the page until they are run. All other requests wait as before.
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
    let serve_early = |(port, listener)| match port {
        Port::Grpc => (port, listener),
        // The probes answer there.
        Port::Metrics if config.join.is_some() => (port, listener),
        _ => (port, early::serve(listener, port, REQUEST_START, acceptor.clone())),
    };
    Ok(listeners.into_iter().map(serve_early).collect())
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
        _: Arc<Connection>,
        request: Request<Incoming>,
    ) -> Response<Answer> {
        let mut response =
            if port != Port::Metrics && self.rules.access.foreign_host(&request).is_some() {
                reply::error(
                    StatusCode::MISDIRECTED_REQUEST,
                    "this host name is not in --host-whitelist",
                )
            } else if status::is_asked(request.uri().path()) {
                status::starting(&self.lifecycle)
            } else {
                reply::not_found()
            };
        // The client's next request must reach the member.
        response.headers_mut().insert(CONNECTION, HeaderValue::from_static("close"));
        response
    }
}
