//! Scripted scenarios that check the responses a client receives, one line per response.

use api::etcdserverpb::WatchCreateRequest;

use super::client::Client;
use super::model::{Edit, Model};
use crate::watch::{Hub, Limits};

/// A store with one client whose hub is always fed at once.
struct Scene {
    model: Model,
    hub: Hub,
    client: Client,
}

impl Scene {
    fn new(limits: Limits) -> Self {
        let mut hub = Hub::new(limits, 1);
        let client = Client::open(&mut hub);
        Self { model: Model::new(), hub, client }
    }

    fn write(&mut self, edits: &[Edit]) {
        let rows = self.model.write(edits, false);
        self.hub.feed(&rows);
    }

    fn put(&mut self, key: u8, value: &[u8]) {
        self.write(&[(key, Some(value.to_vec()))]);
    }

    fn create(&mut self, request: WatchCreateRequest) {
        self.client.create(&mut self.hub, &self.model, request);
    }

    fn bookmark(&mut self) {
        self.hub.request_bookmark(self.client.stream, self.model.current);
    }

    fn catch_up(&mut self) {
        while let Some(turn) = self.hub.plan(self.model.compacted) {
            let replay = turn.read(&self.model).unwrap();
            self.hub.replay(replay, self.model.compacted);
        }
    }

    /// Everything sent since the last call, one line per response.
    fn sent(&mut self) -> Vec<String> {
        while self.client.read(&mut self.hub, &self.model, usize::MAX) {}
        self.client.responses.drain(..).map(|response| line(&response)).collect()
    }
}

/// Formats a response as "id @revision contents".
fn line(response: &api::etcdserverpb::WatchResponse) -> String {
    let mut line = format!("{} @{}", response.watch_id, response.header.unwrap().revision);
    for (set, word) in [
        (response.created, " created"),
        (response.canceled, " canceled"),
        (response.fragment, " +"),
    ] {
        line.push_str(if set { word } else { "" });
    }
    if response.compact_revision != 0 {
        line.push_str(&format!(" compacted={}", response.compact_revision));
    }
    if !response.cancel_reason.is_empty() {
        line.push_str(&format!(" ({})", response.cancel_reason));
    }
    for event in &response.events {
        let kv = event.kv.as_ref().unwrap();
        let sign = if event.r#type == 0 { "=" } else { "-" };
        line.push_str(&format!(" {}{sign}{}", char::from(kv.key[0]), kv.mod_revision));
    }
    line
}

fn all_keys() -> WatchCreateRequest {
    WatchCreateRequest { range_end: vec![0].into(), ..Default::default() }
}

fn from(start_revision: i64) -> WatchCreateRequest {
    WatchCreateRequest { start_revision, ..all_keys() }
}

fn with_id(watch_id: i64) -> WatchCreateRequest {
    WatchCreateRequest { watch_id, ..all_keys() }
}

fn cold_limits() -> Limits {
    Limits { recent_bytes_max: 0, ..Limits::default() }
}

#[test]
fn a_catch_up_turn_loads_a_bounded_amount_of_previous_values() {
    let mut scene = Scene::new(Limits { catch_up_bytes_max: 5000, ..cold_limits() });
    for key in *b"abcd" {
        scene.put(key, &[0; 10_000]);
    }
    scene.write(&[(b'a', None), (b'b', None)]);
    scene.write(&[(b'c', None)]);
    scene.write(&[(b'd', None)]);
    scene.create(WatchCreateRequest { prev_kv: true, ..from(6) });
    assert_eq!(scene.sent(), ["0 @8 created"]);
    for expected in [" a-6 b-6", " c-7", " d-8"] {
        let replay = scene.hub.plan(0).unwrap().read(&scene.model).unwrap();
        scene.hub.replay(replay, 0);
        let sent = scene.sent();
        assert!(sent.len() == 1 && sent[0].ends_with(expected), "{sent:?}");
    }
    assert!(scene.hub.plan(0).is_none());
}

#[test]
fn watch_ids_start_at_zero_and_skip_ids_in_use() {
    let mut scene = Scene::new(Limits::default());
    for request in [all_keys(), with_id(1), all_keys(), with_id(1), with_id(7)] {
        scene.create(request);
    }
    assert_eq!(
        scene.sent(),
        [
            "0 @1 created",
            "1 @1 created",
            "2 @1 created",
            "-1 @1 created canceled (mvcc: duplicate watch ID provided on the WatchStream)",
            "7 @1 created",
        ]
    );
}

#[test]
fn an_empty_range_and_a_negative_start_are_refused_in_the_created_response() {
    let mut scene = Scene::new(Limits::default());
    scene.create(WatchCreateRequest {
        range_end: b"a"[..].into(),
        key: b"b"[..].into(),
        ..all_keys()
    });
    scene.create(from(-1));
    scene.create(all_keys());
    assert_eq!(
        scene.sent(),
        [
            "-1 @1 created canceled (mvcc: watcher range is empty)",
            "-1 @1 created canceled (etcdserver: mvcc: required revision has been compacted)",
            "0 @1 created",
        ]
    );
}

#[test]
fn live_events_are_filtered_and_delivered_in_whole_revisions() {
    let mut scene = Scene::new(Limits::default());
    scene.create(all_keys());
    scene.create(WatchCreateRequest { filters: vec![0], ..all_keys() });
    scene.create(WatchCreateRequest { key: b"b"[..].into(), ..Default::default() });
    scene.write(&[(b'a', Some(vec![])), (b'b', Some(vec![]))]);
    scene.write(&[(b'a', None), (b'c', Some(vec![]))]);
    assert_eq!(
        scene.sent(),
        [
            "0 @1 created",
            "1 @1 created",
            "2 @1 created",
            "0 @3 a=2 b=2 a-3 c=3",
            "1 @3 a-3",
            "2 @2 b=2",
        ]
    );
}

/// Regression test: when a transaction puts a key and then deletes an open-ended range, the deletion's `prev_kv` was
/// the value just put, whereas etcd reads it at the preceding revision. The test client checks every `prev_kv`.
#[test]
fn a_deletion_in_the_revision_of_its_put_has_the_previous_value_of_the_revision_before() {
    for limits in [Limits::default(), cold_limits()] {
        let mut scene = Scene::new(limits);
        scene.create(WatchCreateRequest { prev_kv: true, ..all_keys() });
        scene.put(b'a', b"old");
        let new = || Some(b"new".to_vec());
        scene.write(&[(b'a', new()), (b'b', new()), (b'a', None), (b'b', None)]);
        scene.catch_up();
        assert_eq!(scene.sent(), ["0 @1 created", "0 @3 a=2 a=3 b=3 a-3 b-3"]);
        scene.create(WatchCreateRequest { prev_kv: true, ..from(3) });
        scene.catch_up();
        assert_eq!(scene.sent(), ["1 @3 created", "1 @3 a=3 b=3 a-3 b-3"]);
    }
}

#[test]
fn a_cancel_is_answered_and_an_unknown_one_is_not() {
    let mut scene = Scene::new(Limits::default());
    scene.create(all_keys());
    scene.put(b'a', b"");
    scene.hub.cancel(scene.client.stream, 5, scene.model.current);
    scene.hub.cancel(scene.client.stream, 0, scene.model.current);
    scene.put(b'a', b"");
    assert_eq!(scene.sent(), ["0 @1 created", "0 @2 a=2", "0 @2 canceled"]);
    assert!(scene.hub.is_idle());
}

#[test]
fn past_events_replay_identically_from_history_and_memory() {
    for limits in [Limits::default(), cold_limits()] {
        let mut scene = Scene::new(limits);
        for key in *b"aba" {
            scene.put(key, b"");
        }
        scene.create(WatchCreateRequest { prev_kv: true, ..from(3) });
        assert_eq!(scene.hub.counters().slow_watchers(), 1);
        scene.catch_up();
        assert_eq!(scene.hub.counters().slow_watchers(), 0);
        scene.put(b'c', b"");
        assert_eq!(scene.sent(), ["0 @4 created", "0 @5 b=3 a=4 c=5"]);
    }
}

/// etcd #20221: a bookmark below a watcher's start revision would make the client resume too early.
#[test]
fn a_watch_on_a_future_revision_gets_neither_events_nor_bookmarks_before_it() {
    let mut scene = Scene::new(Limits::default());
    scene.create(WatchCreateRequest { progress_notify: true, ..from(4) });
    scene.put(b'a', b"");
    scene.bookmark();
    scene.hub.tick(scene.client.stream);
    assert_eq!(scene.sent(), ["0 @1 created"]);
    scene.put(b'a', b"");
    scene.put(b'a', b"");
    assert_eq!(scene.sent(), ["0 @4 a=4", "-1 @4"]);
}

#[test]
fn a_compacted_start_is_created_and_then_canceled_without_a_revision() {
    let mut scene = Scene::new(Limits::default());
    for _ in 0..4 {
        scene.put(b'a', b"");
    }
    scene.model.compacted = 4;
    scene.create(from(3));
    scene.create(from(4));
    scene.catch_up();
    assert_eq!(
        scene.sent(),
        ["0 @5 created", "0 @0 canceled compacted=4", "1 @5 created", "1 @5 a=4 a=5"]
    );
}

/// etcd #18089, #19179: the deletion at the compacted revision itself is still history.
#[test]
fn a_delete_at_the_compacted_revision_is_replayed() {
    let mut scene = Scene::new(cold_limits());
    scene.put(b'a', b"");
    scene.write(&[(b'a', None)]);
    scene.model.compacted = 3;
    scene.create(from(3));
    scene.catch_up();
    assert_eq!(scene.sent(), ["0 @3 created", "0 @3 a-3"]);
}

/// The stream's outbox holds one small revision; the client does not read.
#[test]
fn a_slow_watcher_costs_no_memory_and_compaction_overtakes_it() {
    let tight = Limits { stream_bytes_max: 30, recent_bytes_max: 0, ..Limits::default() };
    let mut scene = Scene::new(tight);
    scene.create(all_keys());
    scene.sent();
    scene.put(b'a', b"");
    for _ in 0..1000 {
        scene.put(b'b', &[0; 100]);
        scene.catch_up();
    }
    let counters = scene.hub.counters().clone();
    assert_eq!((counters.slow_watchers(), counters.pending_events()), (1, 1));
    scene.model.compacted = 500;
    assert_eq!(scene.sent(), ["0 @2 a=2"]);
    scene.catch_up();
    assert_eq!(scene.sent(), ["0 @0 canceled compacted=500"]);
    assert_eq!((counters.slow_watchers(), counters.watchers()), (0, 0));
}

#[test]
fn watcher_far_behind_does_not_delay_one_slightly_behind() {
    let limits = Limits { catch_up_revisions_max: 4, ..cold_limits() };
    let mut scene = Scene::new(limits);
    for _ in 0..100 {
        scene.put(b'a', b"");
    }
    scene.create(from(2));
    scene.create(from(100));
    for _ in 0..2 {
        let turn = scene.hub.plan(0).unwrap();
        let replay = turn.read(&scene.model).unwrap();
        scene.hub.replay(replay, 0);
    }
    assert_eq!(
        scene.sent(),
        ["0 @101 created", "1 @101 created", "0 @5 a=2 a=3 a=4 a=5", "1 @101 a=100 a=101"]
    );
    scene.catch_up();
    assert_eq!(scene.hub.counters().slow_watchers(), 0);
}

/// etcd #15220, #17507, #17529: the bookmark waits for the slowest watcher of the stream.
#[test]
fn a_bookmark_for_the_stream_waits_until_all_its_watchers_are_synced() {
    let mut scene = Scene::new(Limits::default());
    scene.put(b'a', b"");
    scene.create(from(2));
    scene.create(all_keys());
    scene.bookmark();
    scene.put(b'a', b"");
    assert_eq!(scene.sent(), ["0 @2 created", "1 @2 created", "1 @3 a=3"]);
    scene.catch_up();
    assert_eq!(scene.sent(), ["0 @3 a=2 a=3", "-1 @3"]);
}

#[test]
fn bookmark_requested_after_a_write_waits_until_the_hub_has_the_write() {
    let mut scene = Scene::new(Limits::default());
    scene.create(all_keys());
    let rows = scene.model.write(&[(b'a', Some(vec![]))], false);
    scene.bookmark();
    assert_eq!(scene.sent(), ["0 @1 created"]);
    scene.hub.feed(&rows);
    assert_eq!(scene.sent(), ["0 @2 a=2", "-1 @2"]);
}

#[test]
fn a_stream_without_watchers_gets_no_bookmark() {
    let mut scene = Scene::new(Limits::default());
    scene.bookmark();
    scene.create(all_keys());
    scene.put(b'a', b"");
    assert_eq!(scene.sent(), ["0 @1 created", "0 @2 a=2"]);
}

#[test]
fn progress_is_notified_only_after_a_quiet_interval() {
    let mut scene = Scene::new(Limits::default());
    scene.create(WatchCreateRequest { progress_notify: true, ..all_keys() });
    scene.create(all_keys());
    scene.hub.tick(scene.client.stream);
    assert_eq!(scene.sent(), ["0 @1 created", "1 @1 created", "0 @1"]);
    scene.put(b'a', b"");
    scene.hub.tick(scene.client.stream);
    assert_eq!(scene.sent(), ["0 @2 a=2", "1 @2 a=2"]);
    scene.hub.tick(scene.client.stream);
    assert_eq!(scene.sent(), ["0 @2"]);
}

#[test]
fn revoked_watcher_gets_no_progress_beyond_its_dropped_events() {
    let mut scene = Scene::new(Limits::default());
    scene.create(WatchCreateRequest { progress_notify: true, ..all_keys() });
    assert_eq!(scene.sent(), ["0 @1 created"]);
    let stream = scene.client.stream;
    scene.put(b'a', b"");
    scene.bookmark();
    (0..2).for_each(|_| scene.hub.tick(stream));
    let revoked = scene.hub.revoke(stream, |_, _| Some("denied".to_owned()), 2);
    scene.client.delivery.mute(revoked);
    assert_eq!(scene.sent(), ["0 @1 canceled (denied)"]);
}

/// Regression test: every response of a catch-up had the newest revision, so a client that resumed from the first
/// header lost the events of the others.
#[test]
fn headers_of_a_catch_up_claim_only_what_was_delivered() {
    let mut scene = Scene::new(Limits { catch_up_revisions_max: 2, ..Limits::default() });
    b"ababab".iter().for_each(|key| scene.put(*key, b""));
    scene.create(WatchCreateRequest { key: "a".into(), start_revision: 2, ..Default::default() });
    assert_eq!(scene.sent(), ["0 @7 created"]);
    for expected in ["0 @3 a=2", "0 @5 a=4"] {
        let replay = scene.hub.plan(0).unwrap().read(&scene.model).unwrap();
        scene.hub.replay(replay, 0);
        assert_eq!(scene.sent(), [expected]);
    }
    scene.hub.cancel(scene.client.stream, 0, scene.model.current);
    assert_eq!(scene.sent(), ["0 @5 canceled"]);
}

#[test]
fn large_revision_is_split_for_watchers_that_request_fragments() {
    let limits = Limits { fragment_bytes_max: 100, response_bytes_max: 10, ..Limits::default() };
    let mut scene = Scene::new(limits);
    scene.create(WatchCreateRequest { fragment: true, ..all_keys() });
    scene.create(all_keys());
    let edits: Vec<Edit> = (b'a'..=b'd').map(|key| (key, Some(vec![0; 15]))).collect();
    scene.write(&edits);
    assert_eq!(
        scene.sent(),
        [
            "0 @1 created",
            "1 @1 created",
            "0 @2 + a=2",
            "0 @2 + b=2",
            "0 @2 + c=2",
            "0 @2 d=2",
            "1 @2 a=2 b=2 c=2 d=2",
        ]
    );
}

#[test]
fn large_revision_is_encoded_only_as_it_is_read() {
    let mut scene = Scene::new(Limits { fragment_bytes_max: 100, ..Limits::default() });
    scene.create(all_keys());
    assert_eq!(scene.sent(), ["0 @1 created"]);
    let edits: Vec<Edit> = (b'a'..=b'd').map(|key| (key, Some(vec![0; 1000]))).collect();
    scene.write(&edits);
    assert!(scene.client.read(&mut scene.hub, &scene.model, 1500));
    assert_eq!(scene.client.partial.len(), 1500);
    assert_eq!(scene.sent(), ["0 @2 a=2 b=2 c=2 d=2"]);
}

/// Regression: every stream copied the whole value, and 600 watchers of 1 MB got the member killed.
#[test]
fn stream_copies_only_the_part_of_a_large_value_that_it_sends() {
    let mut scene = Scene::new(Limits::default());
    scene.create(all_keys());
    assert_eq!(scene.sent(), ["0 @1 created"]);
    scene.write(&[(b'a', Some(vec![7; 100_000]))]);
    for sent_bytes in [1000, 2000] {
        assert!(scene.client.read(&mut scene.hub, &scene.model, 1000));
        assert_eq!(scene.client.partial.len(), sent_bytes);
    }
    assert_eq!(scene.sent(), ["0 @2 a=2"]);
}

/// Four values of 1,000 bytes, and their deletion at revision 6, which only `prev_kv` makes too large to be loaded.
fn after_large_deletion() -> Scene {
    let mut scene = Scene::new(Limits { revision_bytes_max: 3000, ..Limits::default() });
    b"abcd".iter().for_each(|key| scene.put(*key, &[7; 1000]));
    let rows = scene.model.write(&b"abcd".map(|key| (key, None)), true);
    scene.hub.feed(&rows);
    scene
}

/// Regression test: a catch-up loaded all previous values of a revision, which got the member killed.
#[test]
fn large_revision_stays_in_the_history_until_the_client_reads_it() {
    let mut scene = after_large_deletion();
    scene.put(b'e', b"");
    let previous = WatchCreateRequest { prev_kv: true, ..from(6) };
    scene.create(previous.clone());
    scene.create(WatchCreateRequest { fragment: true, key: "c".into(), ..previous });
    scene.create(WatchCreateRequest { filters: vec![1], ..from(6) });
    scene.sent();
    scene.catch_up();
    assert!(scene.hub.counters().pending_bytes() < 1000);
    while scene.client.read(&mut scene.hub, &scene.model, 500) {
        assert!(scene.client.partial.len() < 4000);
    }
    assert_eq!(
        scene.sent(),
        ["0 @6 a-6 b-6 c-6 d-6", "0 @7 e=7", "1 @6 + c-6", "1 @6 d-6", "1 @7 e=7", "2 @7 e=7"]
    );
}

#[test]
fn compaction_in_the_middle_of_a_large_message_ends_the_stream() {
    for compacted in [6, 7] {
        let mut scene = after_large_deletion();
        scene.put(b'e', b"");
        scene.create(WatchCreateRequest { prev_kv: true, ..from(6) });
        scene.sent();
        scene.catch_up();
        while scene.client.partial.is_empty() {
            assert!(scene.client.read(&mut scene.hub, &scene.model, 500));
        }
        scene.model.compacted = compacted;
        assert_eq!(scene.sent(), Vec::<String>::new());
        assert!(scene.client.has_ended);
    }
}

#[test]
fn compaction_before_a_large_message_begins_affects_only_its_watcher() {
    for compacted in [6, 7] {
        let mut scene = after_large_deletion();
        scene.put(b'e', b"");
        scene.create(WatchCreateRequest { prev_kv: true, ..from(6) });
        scene.create(from(7));
        scene.sent();
        scene.catch_up();
        // Takes the run, and measures its first event.
        for _ in 0..2 {
            assert!(scene.client.read(&mut scene.hub, &scene.model, 500));
        }
        scene.model.compacted = compacted;
        assert_eq!(scene.sent(), ["1 @7 e=7", &format!("0 @0 canceled compacted={compacted}")]);
    }
}

#[test]
fn large_message_delays_the_removal_of_its_rows_until_it_is_sent() {
    let mut scene = after_large_deletion();
    scene.put(b'e', b"");
    scene.create(WatchCreateRequest { prev_kv: true, ..from(6) });
    scene.sent();
    scene.catch_up();
    scene.model.compact_around(&scene.hub, 7);
    assert_eq!(scene.model.removable, 5);
    assert_eq!(scene.hub.removable_revision(7, 6), 7, "an expired run delays nothing");
    assert_eq!(scene.sent(), ["0 @6 a-6 b-6 c-6 d-6", "0 @7 e=7"]);
    assert_eq!(scene.hub.removable_revision(7, 5), 7);
}

/// Regression test: quota compaction followed a deletion at once, and the events came without their previous values.
#[test]
fn watcher_gets_previous_values_at_the_compact_revision_or_is_canceled() {
    for (is_expired, expected) in [(false, "0 @3 a-3"), (true, "0 @0 canceled compacted=3")] {
        let mut scene = Scene::new(Limits::default());
        scene.put(b'a', b"old");
        scene.create(WatchCreateRequest { prev_kv: true, ..all_keys() });
        scene.sent();
        let rows = scene.model.write(&[(b'a', None)], true);
        scene.model.compact_around(&scene.hub, 3);
        scene.hub.feed(&rows);
        assert_eq!((scene.model.removable, scene.hub.removable_revision(3, 2)), (2, 2));
        if is_expired {
            scene.model.removable = 3;
        }
        scene.catch_up();
        assert_eq!(scene.sent(), [expected]);
        assert_eq!(scene.hub.removable_revision(3, 2), 3);
    }
}

#[test]
fn watcher_created_at_the_compact_revision_goes_without_previous_values() {
    let mut scene = after_large_deletion();
    scene.model.compacted = 6;
    scene.create(WatchCreateRequest { prev_kv: true, ..from(6) });
    assert_eq!(scene.hub.removable_revision(6, 0), 6);
    scene.catch_up();
    assert_eq!(scene.sent(), ["0 @6 created", "0 @6 a-6 b-6 c-6 d-6"]);
}

#[test]
fn canceled_watcher_gets_no_large_revision_and_its_id_can_be_used_again() {
    let mut scene = after_large_deletion();
    scene.create(WatchCreateRequest { prev_kv: true, watch_id: 5, ..from(6) });
    scene.sent();
    scene.catch_up();
    scene.put(b'e', b"");
    scene.hub.cancel(scene.client.stream, 5, scene.model.current);
    scene.create(with_id(5));
    scene.put(b'f', b"");
    assert_eq!(scene.sent(), ["5 @5 canceled", "5 @7 created", "5 @8 f=8"]);
}

#[test]
fn revoked_watcher_gets_no_large_revision() {
    let mut scene = after_large_deletion();
    scene.create(WatchCreateRequest { prev_kv: true, ..from(6) });
    scene.sent();
    scene.catch_up();
    let revoked = scene.hub.revoke(scene.client.stream, |_, _| Some("denied".to_owned()), 6);
    scene.client.delivery.mute(revoked);
    assert_eq!(scene.sent(), ["0 @5 canceled (denied)"]);
}

#[test]
fn revisions_share_responses_up_to_the_limit_and_none_is_split() {
    let limits = Limits { response_bytes_max: 100, ..Limits::default() };
    let mut scene = Scene::new(limits);
    scene.create(all_keys());
    for _ in 0..3 {
        scene.write(&[(b'a', Some(vec![0; 10])), (b'b', Some(vec![0; 10]))]);
    }
    assert_eq!(scene.sent(), ["0 @1 created", "0 @3 a=2 b=2 a=3 b=3", "0 @4 a=4 b=4"]);
}

/// A snapshot replaces the store: what happened in between comes from history.
#[test]
fn synced_watchers_resume_after_a_snapshot() {
    let mut scene = Scene::new(Limits::default());
    scene.create(all_keys());
    scene.create(from(6));
    scene.put(b'a', b"");
    for key in *b"bc" {
        scene.model.write(&[(key, Some(vec![]))], false);
    }
    scene.hub.resync(scene.model.current);
    scene.put(b'd', b"");
    scene.catch_up();
    scene.put(b'e', b"");
    assert_eq!(
        scene.sent(),
        ["0 @1 created", "1 @1 created", "0 @6 a=2 b=3 c=4 d=5 e=6", "1 @6 e=6"]
    );
}

#[test]
fn a_snapshot_that_no_longer_has_the_history_cancels_the_watcher() {
    let mut scene = Scene::new(Limits::default());
    scene.create(all_keys());
    for key in *b"bc" {
        scene.model.write(&[(key, Some(vec![]))], false);
    }
    scene.model.compacted = 3;
    scene.hub.resync(scene.model.current);
    scene.catch_up();
    assert_eq!(scene.sent(), ["0 @1 created", "0 @0 canceled compacted=3"]);
}
