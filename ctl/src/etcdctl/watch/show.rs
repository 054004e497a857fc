//! Prints watch responses.

use std::ffi::OsString;
use std::io;

use api::etcdserverpb::WatchResponse;
use api::mvccpb::Event;
use api::schema::{ETCDSERVERPB_RESPONSEHEADER, MVCCPB_EVENT};

use crate::model::failure::Failure;
use crate::model::quote::quoted;
use crate::output::{
    Format, Pairs, Printer, complain, event_fields, event_type, header_fields, json_of,
};
use crate::process::exec;
use crate::session::watcher::reason;

/// Prints a response, and runs `program` for each of its events.
pub async fn show(
    printer: &mut Printer,
    response: &WatchResponse,
    program: &[OsString],
) -> Result<(), Failure> {
    if response.canceled {
        complain(&format!("watch was canceled ({})", reason(response)))?;
    } else if response.events.is_empty() {
        let revision = response.header.as_ref().map_or(0, |header| header.revision);
        printer.line(&format!("progress notify: {revision}"))?;
    }
    print(printer, response)?;
    printer.flush()?;
    if program.is_empty() {
        return Ok(());
    }
    for event in &response.events {
        run(program, response, event).await?;
    }
    Ok(())
}

fn print(printer: &mut Printer, response: &WatchResponse) -> io::Result<()> {
    match printer.format {
        Format::Json => printer.line(&json(response)),
        // The watch ID is internal to client and member, so it is not printed.
        Format::Protobuf => {
            let (watch_id, cancel_reason) = (0, String::new());
            printer.protobuf(&WatchResponse { watch_id, cancel_reason, ..response.clone() })
        }
        Format::Fields => {
            header_fields(printer.out(), response.header.as_ref())?;
            event_fields(printer.out(), &response.events)
        }
        Format::Simple | Format::Table => {
            let pairs = Pairs { hex: printer.hex, ..Pairs::default() };
            response.events.iter().try_for_each(|event| {
                printer.line(event_type(event))?;
                pairs.write(printer.out(), &event.prev_kv)?;
                pairs.write(printer.out(), &event.kv)
            })
        }
    }
}

/// Formats the response like the type in etcd's Go client, which has no JSON tags and so uses Go's field names.
fn json(response: &WatchResponse) -> String {
    let header = response.header.unwrap_or_default();
    let header = json_of(&ETCDSERVERPB_RESPONSEHEADER, &header);
    let events: Vec<_> =
        response.events.iter().map(|event| json_of(&MVCCPB_EVENT, event)).collect();
    let WatchResponse { compact_revision, canceled, created, .. } = response;
    format!(
        r#"{{"Header":{header},"Events":[{}],"CompactRevision":{compact_revision},"Canceled":{canceled},"Created":{created}}}"#,
        events.join(",")
    )
}

async fn run(program: &[OsString], response: &WatchResponse, event: &Event) -> Result<(), Failure> {
    let pair = event.kv.clone().unwrap_or_default();
    let revision = response.header.as_ref().map_or(0, |header| header.revision);
    let variables = [
        ("ETCD_WATCH_REVISION", revision.to_string()),
        ("ETCD_WATCH_EVENT_TYPE", quoted(event_type(event))),
        ("ETCD_WATCH_KEY", quoted(&pair.key)),
        ("ETCD_WATCH_VALUE", quoted(&pair.value)),
    ]
    .map(|(name, value)| (name, OsString::from(value)));
    exec(program, &variables).await.map_err(|failure| {
        let words: Vec<String> =
            program.iter().map(|word| quoted(word.as_encoded_bytes())).collect();
        let _ = complain(&format!("command [{}] error ({failure})", words.join(" ")));
        Failure::AlreadyReported
    })
}
