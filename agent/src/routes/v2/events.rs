//! The response body of a v2 watch: one event, or a stream of events.

use futures::stream;
use http_body::Frame as BodyFrame;
use http_body_util::StreamBody;
use tonic::Status;

use crate::services::v2::{Watching, event_json};
use transport::rpc::frame::Frame;
use transport::rpc::response_body::Frames;

/// A line of JSON for each event. The next one is looked for when the client has taken the last.
pub fn body(watching: Watching, goes_on: bool) -> Frames {
    let events = stream::unfold(Some(watching), move |watching| async move {
        let mut watching = watching?;
        let event = watching.event().await?;
        let line = Frame::plain(event_json(&event).await?);
        let next = if goes_on { watching.after(&event) } else { None };
        Some((Ok::<_, Status>(BodyFrame::data(line)), next))
    });
    Box::pin(StreamBody::new(events))
}
