//! Joins the fragments of a watch response, and checks them.

use api::etcdserverpb::WatchResponse;
use prost::Message;

use crate::machine::limits;
use crate::trace;

/// The fragments that have arrived on one stream.
#[derive(Default)]
pub struct Fragments(Option<WatchResponse>);

impl Fragments {
    /// Returns the whole response once its last fragment has arrived. `is_wanted` says whether the watcher has asked for
    /// fragments.
    pub fn join(
        &mut self,
        mut part: WatchResponse,
        is_wanted: bool,
    ) -> Result<Option<WatchResponse>, String> {
        if part.fragment && !is_wanted {
            return Err(format!("watcher {} has not asked for fragments", part.watch_id));
        }
        if is_wanted {
            check_size(&part)?;
        }
        if let Some(mut earlier) = self.0.take() {
            // The Go client has one buffer for a stream, and drops it if another response comes between two fragments.
            if part.watch_id != earlier.watch_id || part.events.is_empty() {
                return Err(format!("{part:?} follows the fragment {earlier:?}"));
            }
            earlier.events.append(&mut part.events);
            part.events = earlier.events;
            trace::count("client watch fragment");
        }
        if part.fragment {
            self.0 = Some(part);
            return Ok(None);
        }
        Ok(Some(part))
    }
}

/// A single event cannot be split.
fn check_size(part: &WatchResponse) -> Result<(), String> {
    let Some(bytes_max) = limits::chosen("watch fragment bytes") else { return Ok(()) };
    let bytes: usize = part.events.iter().map(Message::encoded_len).sum();
    if part.events.len() > 1 && bytes > bytes_max as usize {
        return Err(format!("{part:?} has {bytes} bytes of events, more than {bytes_max}"));
    }
    Ok(())
}
