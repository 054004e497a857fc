//! The log's behaviour without crashes or damage.

use super::*;

#[test]
fn entries_votes_and_positions_are_found_after_a_restart() {
    let fs = Faulty::default();
    let (log, state) = open(&fs);
    assert_eq!(state, LogState::default());
    append(&log, records(1, 0..5, 100)).unwrap();
    log.save_committed(at(1, 3));
    wait(|done| log.save_vote(Bytes::from_static(b"me"), done)).unwrap();
    log.close();

    let (log, state) = open(&fs);
    let expected = LogState {
        vote: Some(Bytes::from_static(b"me")),
        committed: Some(at(1, 3)),
        purged: None,
        last: Some(at(1, 4)),
    };
    assert_eq!(state, expected);
    assert_eq!(all(&log), records(1, 0..5, 100));
}

#[test]
fn entries_are_readable_before_they_are_synced() {
    let fs = Faulty::default();
    let (log, _) = open(&fs);
    // Block the log's thread in the first callback until the entries have been read.
    let (go, wait_for_go) = mpsc::channel::<()>();
    log.save_vote(Bytes::new(), Box::new(move |_| wait_for_go.recv().expect("go")));
    log.append(records(1, 0..3, 10), Box::new(|_| ()));
    assert_eq!(all(&log), records(1, 0..3, 10));
    go.send(()).unwrap();
}

#[test]
fn callbacks_run_in_call_order() {
    let (log, _) = open(&Faulty::default());
    let (sender, receiver) = mpsc::channel();
    for index in 0..200 {
        let sender = sender.clone();
        let done: Done = Box::new(move |outcome| {
            outcome.expect("written");
            sender.send(index).expect("the receiver is alive");
        });
        match index % 4 {
            0 => log.save_vote(Bytes::from_static(b"v"), done),
            _ => log.append(records(1, index * 2..index * 2 + 2, 20), done),
        }
        if index % 4 == 0 {
            // Keep the indices consecutive over the vote.
            log.append(records(1, index * 2..index * 2 + 2, 20), Box::new(|_| ()));
        }
    }
    let order: Vec<u64> =
        (0..200).map(|_| receiver.recv_timeout(DEADLINE).expect("in time")).collect();
    assert_eq!(order, (0..200).collect::<Vec<_>>());
}

#[test]
fn old_entries_leave_memory_and_are_read_from_disk() {
    let fs = Faulty::default();
    let options = LogOptions { tail_cache_bytes_max: 2_000, ..options() };
    let (log, _) = Log::open_in(Arc::new(fs), options).unwrap();
    for index in 0..300 {
        append(&log, records(1, index..index + 1, 150)).unwrap();
    }
    assert!(log.0.shared.view.read().tail_first().unwrap() > 200, "memory is bounded");
    assert_eq!(all(&log), records(1, 0..300, 150));
    for index in [0, 1, 17, 150, 298, 299] {
        assert_eq!(log.read(index, index + 1, 0).unwrap(), records(1, index..index + 1, 150));
        assert_eq!(log.position_of(index).unwrap(), Some(at(1, index)));
    }
    assert_eq!(log.position_of(300).unwrap(), None);
}

#[test]
fn a_log_whose_first_index_is_not_zero_is_read_from_its_first_entry() {
    let fs = Faulty::default();
    let options = LogOptions { tail_cache_bytes_max: 500, ..options() };
    let (log, _) = Log::open_in(Arc::new(fs.clone()), options.clone()).unwrap();
    log.append(records(1, 3..5, 50), Box::new(|_| ()));
    assert_eq!(all(&log), records(1, 3..5, 50), "read from memory");
    append(&log, records(1, 5..40, 50)).unwrap();
    assert_eq!(all(&log), records(1, 3..40, 50), "most of it from disk");
    log.close();
    let (log, _) = Log::open_in(Arc::new(fs), options).unwrap();
    assert_eq!(all(&log), records(1, 3..40, 50), "after a restart");
    assert_eq!(log.read(0, 3, u64::MAX).unwrap(), []);
}

#[test]
fn read_is_bounded_by_bytes_but_returns_at_least_one_entry() {
    let options = LogOptions { tail_cache_bytes_max: 2_000, ..options() };
    let (log, _) = Log::open_in(Arc::new(Faulty::default()), options).unwrap();
    append(&log, records(1, 0..100, 100)).unwrap();
    append(&log, records(1, 100..101, 100)).unwrap();
    for from in [0, 50, 99] {
        assert_eq!(log.read(from, 101, 1).unwrap().len(), 1);
        assert_eq!(log.read(from, 101, 250).unwrap().len(), 2);
    }
    assert!(log.read(101, 200, 100).unwrap().is_empty());
}

#[test]
fn truncated_entries_are_replaced_by_new_ones() {
    let fs = Faulty::default();
    let options = LogOptions { tail_cache_bytes_max: 1_000, ..options() };
    let (log, _) = Log::open_in(Arc::new(fs.clone()), options.clone()).unwrap();
    append(&log, records(1, 0..60, 100)).unwrap();
    wait(|done| log.truncate_after(Some(at(1, 24)), done)).unwrap();
    assert_eq!(log.state().1, Some(at(1, 24)));
    append(&log, records(2, 25..40, 100)).unwrap();
    wait(|done| log.truncate_after(Some(at(2, 30)), done)).unwrap();
    append(&log, records(3, 31..70, 100)).unwrap();
    let expected = [records(1, 0..25, 100), records(2, 25..31, 100), records(3, 31..70, 100)];
    assert_eq!(all(&log), expected.concat());
    log.close();
    let (log, state) = Log::open_in(Arc::new(fs), options).unwrap();
    assert_eq!(state.last, Some(at(3, 69)));
    assert_eq!(all(&log), expected.concat());
}

#[test]
fn truncated_entries_leave_memory() {
    let (log, _) = open(&Faulty::default());
    append(&log, records(1, 0..10, 10)).unwrap();
    wait(|done| log.truncate_after(Some(at(1, 4)), done)).unwrap();
    append(&log, records(2, 5..8, 10)).unwrap();
    assert_eq!(all(&log), [records(1, 0..5, 10), records(2, 5..8, 10)].concat());
}

#[test]
fn purge_at_any_index_keeps_the_next_entry_on_disk() {
    let options = LogOptions { tail_cache_bytes_max: 0, ..options() };
    let (log, _) = Log::open_in(Arc::new(Faulty::default()), options).unwrap();
    append(&log, records(1, 0..80, 100)).unwrap();
    for upto in 0..79 {
        wait(|done| log.purge(at(1, upto), done)).unwrap();
        // Segments are dropped after the purge is acknowledged, and before the next write.
        wait(|done| log.save_vote(vec![1].into(), done)).unwrap();
        assert_eq!(all(&log), records(1, upto + 1..80, 100));
    }
}

#[test]
fn everything_can_be_truncated() {
    let fs = Faulty::default();
    let (log, _) = open(&fs);
    append(&log, records(1, 0..9, 10)).unwrap();
    wait(|done| log.truncate_after(None, done)).unwrap();
    assert_eq!((log.state().1, all(&log).len()), (None, 0));
    append(&log, records(2, 0..3, 10)).unwrap();
    log.close();
    assert_eq!(all(&open(&fs).0), records(2, 0..3, 10));
}

#[test]
fn purged_segments_are_recycled_and_their_stale_records_are_not_seen() {
    let fs = Faulty::default();
    let (log, _) = open(&fs);
    for round in 0..40 {
        let from = round * 20;
        append(&log, records(1, from..from + 20, 100)).unwrap();
        wait(|done| log.purge(at(1, from + 10), done)).unwrap();
        assert_eq!(all(&log), records(1, from + 11..from + 20, 100));
    }
    // `bytes_on_disk` omits the purged files that still wait for the spares' thread, and `close` does not wait for them.
    until("purged files are recycled or deleted", || fs.paths(".wal").len() <= 3);
    until("the spares are within their limit", || log.bytes_on_disk() <= 6 * SEGMENT_BYTES);
    log.close();
    let (log, state) = open(&fs);
    assert_eq!((state.purged, state.last), (Some(at(1, 790)), Some(at(1, 799))));
    assert_eq!(all(&log), records(1, 791..800, 100));
}

#[test]
fn purge_beyond_the_end_leaves_an_empty_log_that_continues_there() {
    let fs = Faulty::default();
    let (log, _) = open(&fs);
    append(&log, records(1, 0..5, 10)).unwrap();
    wait(|done| log.purge(at(3, 100), done)).unwrap();
    assert_eq!(log.state(), (Some(at(3, 100)), Some(at(3, 100))));
    assert_eq!(log.position_of(100).unwrap(), Some(at(3, 100)));
    append(&log, records(3, 101..103, 10)).unwrap();
    log.close();
    let (log, state) = open(&fs);
    assert_eq!((state.purged, state.last), (Some(at(3, 100)), Some(at(3, 102))));
    assert_eq!(all(&log), records(3, 101..103, 10));
}

#[test]
fn entry_longer_than_a_segment_gets_its_own_segment() {
    let fs = Faulty::default();
    let (log, _) = open(&fs);
    let long = 3 * SEGMENT_BYTES as usize;
    append(&log, vec![record(1, 0, 10), record(1, 1, long), record(1, 2, 10)]).unwrap();
    append(&log, vec![record(1, 3, long), record(1, 4, long)]).unwrap();
    log.close();
    let (log, _) = open(&fs);
    let lengths: Vec<_> = all(&log).iter().map(|record| record.payload.len()).collect();
    assert_eq!(lengths, [10, long, 10, long, long]);
}

#[test]
fn oversized_entry_is_rejected_and_the_log_stays_usable() {
    let (log, _) = open(&Faulty::default());
    append(&log, records(1, 0..1, 10)).unwrap();
    let error = append(&log, vec![record(1, 1, ENTRY_BYTES_MAX + 1)]).unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::InvalidInput);
    append(&log, records(1, 1..2, 10)).unwrap();
    assert_eq!(all(&log).len(), 2);
}

#[test]
fn calls_after_close_fail() {
    let (log, _) = open(&Faulty::default());
    log.close();
    let error = append(&log, records(1, 0..1, 1)).unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::BrokenPipe);
}

#[test]
fn empty_log_starts_small_and_grows_with_its_entries() {
    let directory = tempfile::tempdir().unwrap();
    let (log, _) = Log::open(LogOptions::new(directory.path())).unwrap();
    until("a spare is ready", || log.bytes_on_disk() == 2 * FIRST_SEGMENT_BYTES);
    log.append(records(1, 0..4_000, 300), Box::new(|_| ()));
    until("the next one is ready", || log.bytes_on_disk() == 3 * FIRST_SEGMENT_BYTES);
    log.close();
    let (log, state) = Log::open(LogOptions::new(directory.path())).unwrap();
    assert_eq!(state.last, Some(at(1, 3_999)));
    assert_eq!(all(&log), records(1, 0..4_000, 300));
}

#[test]
fn continuously_purged_log_cycles_through_a_few_short_files() {
    let (log, _) = Log::open_in(Arc::new(Faulty::default()), LogOptions::new("/log")).unwrap();
    for index in 0..100 {
        append(&log, vec![record(1, index, 300_000)]).unwrap();
        wait(|done| log.purge(at(1, index), done)).unwrap();
        assert!(log.bytes_on_disk() <= 4 * FIRST_SEGMENT_BYTES, "at {index}");
    }
}

#[test]
fn appends_complete_in_the_order_of_their_calls() {
    let fs = Faulty::default();
    let (log, _) = open(&fs);
    let (sender, receiver) = mpsc::channel();
    for index in 0..500 {
        let sender = sender.clone();
        let done: Done = Box::new(move |outcome| {
            outcome.expect("written");
            sender.send(index).expect("the receiver is alive");
        });
        log.append(records(1, index..index + 1, 30), done);
    }
    let order: Vec<u64> =
        (0..500).map(|_| receiver.recv_timeout(DEADLINE).expect("in time")).collect();
    assert_eq!(order, (0..500).collect::<Vec<_>>());
    log.close();
    assert_eq!(all(&open(&fs).0), records(1, 0..500, 30));
}

#[test]
fn oversized_entry_is_rejected() {
    let (log, _) = open(&Faulty::default());
    let long = vec![record(1, 0, ENTRY_BYTES_MAX + 1)];
    let error = wait(|done| log.append(long, done)).expect_err("too long");
    assert_eq!(error.kind(), io::ErrorKind::InvalidInput);
}

#[test]
fn segments_are_shorter_on_a_small_disk_and_low_space_is_reported() {
    const MIB: u64 = 1 << 20;
    let fs = Faulty::default();
    fs.set_free_space(Some(15 * MIB));
    let (sender, told) = mpsc::channel();
    let options = LogOptions {
        segment_bytes: 8 * MIB,
        on_short: Some(Arc::new(move || {
            // Later calls find the receiver gone.
            let _ = sender.send(());
        })),
        ..LogOptions::new("/log")
    };
    let (log, _) = Log::open_in(Arc::new(fs), options).unwrap();
    until("a spare is ready", || log.bytes_on_disk() == 2 * MIB);
    assert!(!log.is_low_on_space() && told.try_recv().is_err());
    append(&log, records(1, 0..10, 700_000)).unwrap();
    // Doubling the spare's size as usual would take more than a quarter of the free space.
    told.recv_timeout(DEADLINE).expect("in time");
    until("the next spare is ready", || log.bytes_on_disk() == 11 * MIB);
    assert!(log.is_low_on_space() && log.has_room());
}

#[test]
fn short_segments_are_reused_after_the_log_has_grown() {
    let fs = Faulty::default();
    let (log, _) = Log::open_in(Arc::new(fs.clone()), LogOptions::new("/log")).unwrap();
    append(&log, records(1, 0..200, 100_000)).unwrap();
    let purged = fs.paths(".wal").len() - 1;
    wait(|done| log.purge(at(1, 199), done)).unwrap();
    until("all of them being spares", || fs.paths(".spare").len() >= purged);
}

#[test]
fn long_write_is_padded_to_a_block_unless_no_record_fits_the_gap() {
    const BLOCK: u64 = host::files::BLOCK_BYTES as u64;
    let fs = Faulty::default();
    let options = || LogOptions { tail_cache_bytes_max: 0, ..LogOptions::new("/log") };
    let (log, _) = Log::open_in(Arc::new(fs.clone()), options()).unwrap();
    let mut written = Vec::new();
    // The payload, and what is left of the last block afterwards.
    for (bytes, gap) in [(5000, 0), (8112, 0), (8152, 0), (8120, 32), (5000, 0), (56, 4000)] {
        let entry = record(1, written.len() as u64, bytes);
        append(&log, vec![entry.clone()]).unwrap();
        written.push(entry);
        let end = log.0.shared.view.read().segments[&1].end;
        assert_eq!(end.next_multiple_of(BLOCK) - end, gap, "after {bytes}");
    }
    assert_eq!(all(&log), written);
    log.close();
    assert_eq!(all(&Log::open_in(Arc::new(fs), options()).unwrap().0), written);
}

#[test]
fn full_disk_is_retried_after_the_wanted_segment_size_shrinks() {
    let fs = Faulty::default();
    let (log, _) = open(&fs);
    let spares = &log.0.shared.spares;
    until("a spare is ready", || spares.bytes() > 0);
    fs.set_free_space(Some(0));
    spares.want(8 * SEGMENT_BYTES);
    until("the disk being full", || !log.has_room());
    spares.want(SEGMENT_BYTES);
    fs.set_free_space(None);
    until("disk space is available again", || log.has_room());
}
