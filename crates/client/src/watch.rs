//! The requests of a watch stream, and the revision at which a watch resumes after a disconnect.

use api::etcdserverpb::watch_request::RequestUnion;
use api::etcdserverpb::{WatchCreateRequest, WatchProgressRequest, WatchRequest, WatchResponse};
use bytes::Bytes;

use crate::encode;

/// The frame that creates a watch.
pub fn create_frame(request: WatchCreateRequest) -> Bytes {
    encode(&WatchRequest { request_union: Some(RequestUnion::CreateRequest(request)) })
}

/// The frame that requests a progress notification, which arrives as a response without events.
pub fn progress_frame() -> Bytes {
    let request = RequestUnion::ProgressRequest(WatchProgressRequest {});
    encode(&WatchRequest { request_union: Some(request) })
}

/// Moves `request.start_revision` past the revisions that `response` completes, so that sending `request` on a new
/// stream misses no event. Only the fragments of an incomplete response would be repeated.
pub fn advance(request: &mut WatchCreateRequest, response: &WatchResponse) {
    let delivered = match response.events.last().and_then(|event| event.kv.as_ref()) {
        Some(pair) => pair.mod_revision,
        // The header has the store's revision, and earlier events may still be undelivered.
        None if response.canceled => return,
        None if response.created && request.start_revision != 0 => return,
        // The creation of a watch at the current revision, or a progress notification.
        None => response.header.as_ref().map_or(0, |header| header.revision),
    };
    if delivered > 0 && !response.fragment {
        request.start_revision = request.start_revision.max(delivered + 1);
    }
}

#[cfg(test)]
mod tests {
    use api::etcdserverpb::ResponseHeader;
    use api::mvccpb::{Event, KeyValue};

    use super::*;

    #[test]
    fn a_watch_resumes_after_the_last_completely_delivered_revision() {
        let header = Some(ResponseHeader { revision: 9, ..Default::default() });
        let progress = WatchResponse { header, ..Default::default() };
        let kv = Some(KeyValue { mod_revision: 5, ..Default::default() });
        let events = vec![Event { kv, ..Default::default() }];
        let events = WatchResponse { events, ..progress.clone() };
        let fragment = WatchResponse { fragment: true, ..events.clone() };
        let created = WatchResponse { created: true, ..progress.clone() };
        let canceled = WatchResponse { canceled: true, ..progress.clone() };
        for (start_revision, response, expected) in [
            (0, &created, 10),
            (3, &created, 3),
            (3, &events, 6),
            (3, &fragment, 3),
            (3, &progress, 10),
            (20, &progress, 20),
            (3, &canceled, 3),
        ] {
            let mut request = WatchCreateRequest { start_revision, ..Default::default() };
            advance(&mut request, response);
            assert_eq!(request.start_revision, expected, "from {start_revision}: {response:?}");
        }
    }
}
