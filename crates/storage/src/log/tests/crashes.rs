//! Power cuts, kills and failing disks.

use super::*;
use crate::faulty_files::Unsynced;

/// What the log must hold after some of the calls.
#[derive(Clone, Debug, Default, PartialEq)]
struct Model {
    vote: Option<Bytes>,
    purged: Option<LogPosition>,
    entries: Vec<LogRecord>,
}

enum Call {
    Append(Vec<LogRecord>),
    Vote(&'static [u8]),
    TruncateAfter(LogPosition),
    Purge(LogPosition),
}

/// Rolls over segments, truncates over a segment's border, purges and recycles.
fn script() -> Vec<Call> {
    let mut calls = vec![Call::Vote(b"first"), Call::Append(records(1, 0..3, 100))];
    calls.extend((3..30).map(|index| Call::Append(records(1, index..index + 1, 200))));
    calls.push(Call::Append(records(1, 30..60, 90)));
    calls.push(Call::Vote(b"second"));
    calls.push(Call::TruncateAfter(at(1, 20)));
    calls.push(Call::Append(records(2, 21..40, 150)));
    calls.push(Call::Purge(at(1, 18)));
    calls.extend((40..60).map(|index| Call::Append(records(2, index..index + 1, 300))));
    calls.push(Call::Purge(at(2, 50)));
    calls.push(Call::Append(vec![record(2, 60, 9_000)]));
    calls.push(Call::Append(records(2, 61..70, 10)));
    calls
}

impl Model {
    /// The states that the call passes through; the last one is its full effect.
    fn after(&self, call: &Call) -> Vec<Self> {
        let mut model = self.clone();
        match call {
            Call::Append(records) => {
                let step = |record: &LogRecord| {
                    model.entries.push(record.clone());
                    model.clone()
                };
                return records.iter().map(step).collect();
            }
            Call::Vote(vote) => model.vote = Some(Bytes::from_static(vote)),
            Call::TruncateAfter(keep) => {
                model.entries.retain(|record| record.position.index <= keep.index);
            }
            Call::Purge(upto) => {
                model.entries.retain(|record| record.position.index > upto.index);
                model.purged = Some(*upto);
            }
        }
        vec![model]
    }

    fn found(log: &Log, state: &LogState) -> Self {
        Self { vote: state.vote.clone(), purged: state.purged, entries: all(log) }
    }
}

/// How the script's calls are submitted.
#[derive(Clone, Copy, PartialEq)]
enum SubmitMode {
    /// Each outcome is waited for: every call is a batch of its own.
    OneByOne,
    /// No outcome is awaited, so calls are batched arbitrarily.
    Together,
}

fn issue(log: &Log, call: &Call, done: Done) {
    match call {
        Call::Append(records) => log.append(records.clone(), done),
        Call::Vote(vote) => log.save_vote(Bytes::from_static(vote), done),
        Call::TruncateAfter(keep) => log.truncate_after(Some(*keep), done),
        Call::Purge(upto) => log.purge(*upto, done),
    }
}

/// Runs the script; returns how many calls were acknowledged.
fn run(fs: &Faulty, script: &[Call], way: SubmitMode) -> usize {
    let Ok((log, _)) = Log::open_in(Arc::new(fs.clone()), options()) else { return 0 };
    let (sender, receiver) = mpsc::channel();
    let mut outcomes = Vec::new();
    for call in script {
        let sender = sender.clone();
        issue(&log, call, Box::new(move |outcome| sender.send(outcome).expect("alive")));
        if way != SubmitMode::Together {
            outcomes.push(receiver.recv_timeout(DEADLINE).expect("in time"));
        }
    }
    log.close();
    drop(sender);
    outcomes.extend(receiver.iter());
    assert_eq!(outcomes.len(), script.len());
    let acknowledged = outcomes.iter().take_while(|outcome| outcome.is_ok()).count();
    assert!(
        outcomes[acknowledged..].iter().all(Result::is_err),
        "nothing succeeds after a failure"
    );
    acknowledged
}

/// Every state between the last acknowledged call and the end of the script is fine, no other.
fn assert_nothing_lost(fs: &Faulty, script: &[Call], acknowledged: usize, context: &str) {
    let mut model = Model::default();
    for call in &script[..acknowledged] {
        model = model.after(call).pop().expect("a state");
    }
    let (log, state) = Log::open_in(Arc::new(fs.clone()), options())
        .unwrap_or_else(|error| panic!("{context}: {error}"));
    let found = Model::found(&log, &state);
    let mut allowed = vec![model.clone()];
    for call in &script[acknowledged..] {
        let states = model.after(call);
        model = states.last().expect("a state").clone();
        allowed.extend(states);
    }
    assert!(allowed.contains(&found), "{context}: {acknowledged} acknowledged, found {state:?}");
    // The log accepts new writes, and its current state survives the next power failure.
    let next = state.last.map_or(0, |last| last.index + 1);
    append(&log, records(9, next..next + 5, 50))
        .unwrap_or_else(|error| panic!("{context}: {error}"));
    drop(log);
    let (log, after) = open(&fs.after_crash(Unsynced::Lost));
    assert_eq!(after.last, Some(at(9, next + 4)), "{context}");
    assert_eq!(all(&log).len(), found.entries.len() + 5, "{context}");
}

/// A file system that can write durably in one step, or one that cannot.
fn file_system(writes_durably: bool) -> Faulty {
    let fs = Faulty::default();
    if !writes_durably {
        fs.refuse_durable_writes();
    }
    fs
}

fn cut_the_power_at_every_step(way: SubmitMode, writes_durably: bool) {
    let script = script();
    let whole = file_system(writes_durably);
    assert_eq!(run(&whole, &script, way), script.len());
    let steps = whole.steps();
    assert!(steps > 20, "the script does something");
    for step in 1..=steps + 1 {
        let fs = file_system(writes_durably);
        fs.crash_at(step);
        let acknowledged = run(&fs, &script, way);
        let kinds = [Unsynced::Lost, Unsynced::Kept, Unsynced::Torn(step), Unsynced::Torn(!step)];
        for unsynced in kinds {
            let context = format!("off at step {step}, {unsynced:?}");
            assert_nothing_lost(&fs.after_crash(unsynced), &script, acknowledged, &context);
        }
    }
}

#[test]
fn a_power_cut_at_any_step_loses_nothing_acknowledged() {
    cut_the_power_at_every_step(SubmitMode::OneByOne, true);
}

#[test]
fn a_power_cut_during_large_batches_loses_nothing_acknowledged() {
    cut_the_power_at_every_step(SubmitMode::Together, true);
}

#[test]
fn power_cut_without_durable_writes_loses_nothing_acknowledged() {
    cut_the_power_at_every_step(SubmitMode::OneByOne, false);
}

#[test]
fn failed_sync_stops_the_log_although_the_disk_recovers() {
    let fs = Faulty::default();
    let (log, _) = open(&fs);
    append(&log, records(1, 0..2, 10)).unwrap();
    fs.fail_syncs(true);
    assert!(append(&log, records(1, 2..3, 10)).is_err());
    fs.fail_syncs(false);
    assert!(append(&log, records(1, 3..4, 10)).is_err());
    assert!(append(&log, records(1, 4..5, 10)).is_err());
    log.close();
    assert_eq!(open(&fs.after_crash(Unsynced::Lost)).1.last, Some(at(1, 1)));
}

#[test]
fn failed_sync_stops_the_log_permanently() {
    let fs = Faulty::default();
    let (log, _) = open(&fs);
    append(&log, records(1, 0..2, 10)).unwrap();
    fs.fail_syncs(true);
    assert!(append(&log, records(1, 2..3, 10)).is_err());
    fs.fail_syncs(false);
    assert!(append(&log, records(1, 3..4, 10)).is_err());
    assert!(wait(|done| log.save_vote(Bytes::from_static(b"late"), done)).is_err());
    log.close();
    assert_eq!(open(&fs.after_crash(Unsynced::Lost)).1.last, Some(at(1, 1)));
}

#[test]
fn restart_after_a_failed_sync_reports_only_what_is_on_disk() {
    let fs = file_system(false);
    let (log, _) = open(&fs);
    append(&log, records(1, 0..2, 10)).unwrap();
    fs.fail_syncs(true);
    assert!(append(&log, records(1, 2..3, 10)).is_err());
    log.close();

    let restarted = fs.after_crash(Unsynced::Kept);
    restarted.refuse_durable_writes();
    let (log, reported) = open(&restarted);
    log.close();
    assert_eq!(open(&restarted.after_crash(Unsynced::Lost)).1.last, reported.last);
}

#[test]
fn full_disk_is_reported_before_the_log_blocks_and_clears_automatically() {
    let fs = Faulty::default();
    let (log, _) = open(&fs);
    until("a spare is ready", || log.bytes_on_disk() == 2 * SEGMENT_BYTES);
    fs.set_free_space(Some(SEGMENT_BYTES / 2));
    assert!(log.has_room());
    // Roll over into the spare; the next spare cannot be created.
    append(&log, records(1, 0..10, 400)).unwrap();
    until("the full disk is reported", || !log.has_room());
    // In-flight writes still fit.
    append(&log, records(1, 10..11, 400)).unwrap();
    let (sender, receiver) = mpsc::channel();
    log.append(records(1, 11..30, 400), Box::new(move |outcome| sender.send(outcome).unwrap()));
    assert_eq!(all(&log).len(), 30, "reads are served");
    fs.set_free_space(None);
    receiver.recv_timeout(DEADLINE).expect("in time").expect("written");
    until("disk space is available again", || log.has_room());
    log.close();
    assert_eq!(all(&open(&fs).0), records(1, 0..30, 400));
}

#[test]
fn log_blocked_on_a_full_disk_can_be_closed() {
    let fs = Faulty::default();
    let (log, _) = open(&fs);
    fs.set_free_space(Some(0));
    let (sender, receiver) = mpsc::channel();
    log.append(records(1, 0..60, 400), Box::new(move |outcome| sender.send(outcome).unwrap()));
    until("the full disk is reported", || !log.has_room());
    log.close();
    assert!(receiver.recv_timeout(DEADLINE).expect("in time").is_err());
}

/// Regression test: the segment was sealed before the next one existed, and a restart had no disk space to create
/// it.
#[test]
fn log_that_blocked_on_a_full_disk_reopens_on_it() {
    let fs = Faulty::default();
    let (log, _) = open(&fs);
    until("a spare is ready", || log.bytes_on_disk() == 2 * SEGMENT_BYTES);
    append(&log, records(1, 0..5, 400)).unwrap();
    fs.set_free_space(Some(0));
    log.append(records(1, 5..60, 400), Box::new(drop));
    until("the full disk is reported", || !log.has_room());
    let killed = fs.after_crash(Unsynced::Kept);
    killed.set_free_space(Some(0));
    let (reopened, state) = open(&killed);
    assert!(state.last >= Some(at(1, 4)), "{:?}", state.last);
    killed.set_free_space(None);
    let next = state.last.expect("entries").index + 1;
    append(&reopened, records(1, next..next + 40, 400)).unwrap();
    assert_eq!(all(&reopened), records(1, 0..next + 40, 400));
    log.close();
}

#[test]
fn full_copy_on_write_disk_blocks_no_caller_and_loses_nothing() {
    for has_direct_writes in [true, false] {
        let fs = Faulty::default();
        if !has_direct_writes {
            fs.refuse_durable_writes();
        }
        let (log, _) = open(&fs);
        until("a spare is ready", || log.bytes_on_disk() == 2 * SEGMENT_BYTES);
        fs.fill_at_writeback(true);
        let (sender, receiver) = mpsc::channel();
        for index in 0..2 {
            let sender = sender.clone();
            let done: Done =
                Box::new(move |outcome| sender.send((index, outcome.is_ok())).unwrap());
            log.append(records(1, index..index + 1, 100), done);
        }
        until("the spare is released", || log.bytes_on_disk() == SEGMENT_BYTES);
        assert!(!log.has_room() && receiver.try_recv().is_err());
        assert_eq!(all(&log).len(), 2, "reads are served");
        fs.fill_at_writeback(false);
        for index in 0..2 {
            assert_eq!(receiver.recv_timeout(DEADLINE), Ok((index, true)));
        }
        until("disk space is available again", || log.has_room());
        assert_eq!(all(&open(&fs.after_crash(Unsynced::Lost)).0), records(1, 0..2, 100));

        fs.fill_at_writeback(true);
        log.append(
            records(1, 2..3, 100),
            Box::new(move |it| sender.send((2, it.is_ok())).unwrap()),
        );
        log.close();
        assert_eq!(receiver.recv_timeout(DEADLINE), Ok((2, false)));
    }
}
