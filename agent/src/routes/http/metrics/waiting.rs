//! The page of a process that does not serve clients: it is joining, starting, a standby, refused, or has left.

use std::fmt;

use http::{Response, StatusCode};
use prometheus_client::collector::Collector;
use prometheus_client::encoding::DescriptorEncoder;
use transport::rpc::response_body::Answer;

use super::certificates::CertificateCollector;
use super::member::{HAS_LEADER, HAS_LEADER_HELP, WAITS, WAITS_HELP};
use super::process::ProcessCollector;
use crate::member::lifecycle::{Lifecycle, State};
use crate::metrics::gauge;
use crate::routes::http::reply;

/// The response to `/metrics` before the member answers by itself. A member in quarantine runs, and has all its metrics.
pub fn waiting_page(lifecycle: &Lifecycle) -> Response<Answer> {
    let text = match lifecycle.member() {
        Some(member) => super::render(&member, false),
        None => super::encode(collectors(lifecycle), false),
    };
    reply::with(StatusCode::OK, "text/plain; version=0.0.4; charset=utf-8", text)
}

fn collectors(lifecycle: &Lifecycle) -> Vec<Box<dyn Collector>> {
    let (state, waits) = (lifecycle.stage().state, lifecycle.waits().list().len());
    let mut collectors: Vec<Box<dyn Collector>> =
        vec![Box::new(WaitingCollector { state, waits }), Box::new(ProcessCollector)];
    if let Some(certificates) = lifecycle.certificates() {
        collectors.push(Box::new(CertificateCollector(certificates.clone())));
    }
    collectors
}

#[derive(Debug)]
struct WaitingCollector {
    state: State,
    /// The number of conditions that need an operator.
    waits: usize,
}

impl Collector for WaitingCollector {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        gauge(&mut encoder, WAITS, WAITS_HELP, self.waits as f64)?;
        // The gauge makes etcd's stock alert fire although the scrape succeeds. A standby or an idle process is no
        // member and needs nobody, so it must not raise that alert.
        let is_no_member = matches!(self.state, State::Joining | State::Left);
        if is_no_member && self.waits == 0 {
            return Ok(());
        }
        gauge(&mut encoder, HAS_LEADER, HAS_LEADER_HELP, 0.0)
    }
}
