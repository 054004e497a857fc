//! `endpoint health`

use std::io;
use std::time::{Duration, Instant};

use api::Error;
use api::etcdserverpb::alarm_request::AlarmAction;
use api::etcdserverpb::{AlarmMember, RangeRequest};
use client::CallError;
use client::redact::hide_passwords;
use futures::future::join_all;

use super::endpoints;
use crate::etcdctl::alarm;
use crate::model::failure::{Failure, bare, plain};
use crate::model::quote::quoted;
use crate::output::{Format, Printer, ROWS, complain, duration, field, json_text, table};
use crate::session::Session;
use crate::session::context::Context;
use crate::session::target::Target;

/// The result of one endpoint's health check.
struct Health {
    endpoint: String,
    /// The latency of the test read; `None` if no session could be opened.
    took: Option<Duration>,
    /// Why the endpoint is unhealthy: the detailed message, and etcd's exact text for scripts.
    error: Option<(String, String)>,
}

/// Checks all endpoints concurrently, and prints the results in the given order.
pub async fn run(context: &mut Context, cluster: bool) -> Result<(), Failure> {
    context.printer.takes(ROWS)?;
    let target = context.target().await?;
    let endpoints = endpoints(&target, cluster).await?;
    let found = join_all(endpoints.iter().map(|endpoint| check(&target, endpoint))).await;
    show(&mut context.printer, &found)?;
    context.printer.flush()?;
    if found.iter().any(|health| health.error.is_some()) {
        Err(Failure::Other("unhealthy cluster".to_owned()))
    } else {
        Ok(())
    }
}

async fn check(target: &Target, endpoint: &str) -> Health {
    let opened = target.at(endpoint).open().await;
    let endpoint = hide_passwords(endpoint).into_owned();
    let hidden = |text: String| hide_passwords(&text).into_owned();
    let session = match opened {
        Ok(session) => session,
        Err(failure) => {
            let text = hidden(failure.to_string());
            return Health { endpoint, took: None, error: Some((text.clone(), text)) };
        }
    };
    let started = Instant::now();
    // Any key will do: a linearizable read requires a quorum.
    let request = RangeRequest { key: "health".into(), ..RangeRequest::default() };
    let read = session.ask(&request).await;
    let took = Some(started.elapsed());
    let error = match read {
        Err(error) if !is_denied(&error) => Some((hidden(plain(&error)), hidden(bare(&error)))),
        _ => alarms(&session).await.map(|text| (text.clone(), text)),
    };
    Health { endpoint, took, error }
}

/// Whether the error is "permission denied", which also proves that there is a quorum.
fn is_denied(error: &CallError) -> bool {
    let text = Error::PermissionDenied.text();
    matches!(error, CallError::Status { message, .. } if message == text)
}

async fn alarms(session: &Session) -> Option<String> {
    match alarm::ask(session, AlarmAction::Get, AlarmMember::default()).await {
        Err(_) => Some("Unable to fetch the alarm list".to_owned()),
        Ok(answer) if answer.message.alarms.is_empty() => None,
        Ok(answer) => {
            let names =
                answer.message.alarms.iter().map(|found| format!("{} ", alarm::name(found)));
            Some(format!("Active Alarm(s): {}", names.collect::<String>()))
        }
    }
}

fn show(printer: &mut Printer, found: &[Health]) -> io::Result<()> {
    let error = |health: &Health| health.error.as_ref().map_or("", |(_, text)| text).to_owned();
    let took = |health: &Health| health.took.map(duration).unwrap_or_default();
    let good = |health: &Health| health.error.is_none().to_string();
    match printer.format {
        Format::Json => {
            let all = found.iter().map(|health| {
                let (endpoint, took) = (json_text(&health.endpoint), json_text(&took(health)));
                let error = health.error.as_ref().map(|_| json_text(&error(health)));
                let error = error.map_or(String::new(), |text| format!(",\"error\":{text}"));
                let good = good(health);
                format!(r#"{{"endpoint":{endpoint},"health":{good},"took":{took}{error}}}"#)
            });
            printer.line(&format!("[{}]", all.collect::<Vec<_>>().join(",")))
        }
        Format::Table => {
            let rows = found.iter().map(|health| {
                vec![health.endpoint.clone(), good(health), took(health), error(health)]
            });
            let titles = ["endpoint", "health", "took", "error"];
            table(printer.out(), &titles, &rows.collect::<Vec<_>>())
        }
        Format::Fields => found.iter().try_for_each(|health| {
            field(printer.out(), "Endpoint", quoted(&health.endpoint))?;
            field(printer.out(), "Health", good(health))?;
            field(printer.out(), "Took", took(health))?;
            field(printer.out(), "Error", error(health))?;
            printer.line("")
        }),
        Format::Simple | Format::Protobuf => found.iter().try_for_each(|health| {
            let endpoint = &health.endpoint;
            match &health.error {
                None => {
                    let text = "is healthy: successfully committed proposal: took =";
                    printer.line(&format!("{endpoint} {text} {}", took(health)))
                }
                Some((why, _)) => {
                    complain(&format!("{endpoint} is unhealthy: failed to commit proposal: {why}"))
                }
            }
        }),
    }
}
