//! Compares the tree's responses with those recorded from etcd 3.4.23.
//!
//! `PUT /a value=1` stands for `curl -X PUT 'http://127.0.0.1:2379/v2/keys/a?value=1'` on a new member with
//! `--enable-v2`. The next line has the status, `X-Etcd-Index` and the body, with `*` for timestamps; `open` marks a
//! watch that is still waiting.

use quorate_store::v2::{Error, ErrorCode, Index, Request, Write, json};

use super::test_tree::{EXPIRY_PAUSE_MS, OWN_WRITES, TestTree, without_times};

fn replay(script: &str) {
    let mut etcd = TestTree::new();
    for write in OWN_WRITES {
        etcd.answer(write);
    }
    let mut lines = script.lines().filter(|line| !line.starts_with('#'));
    while let Some(line) = lines.next() {
        if let Some(seconds) = line.strip_prefix("pause ") {
            pause(&mut etcd, seconds.parse().unwrap());
        } else if let Some(repeated) = line.strip_prefix("repeat ") {
            let (times, request) = repeated.split_once(' ').unwrap();
            (0..times.parse().unwrap()).for_each(|_: u32| drop(etcd.answer(request)));
        } else {
            let recorded = lines.next().unwrap().strip_prefix("= ").unwrap();
            assert_eq!(without_times(&etcd.answer(line)), recorded, "{line}");
        }
    }
}

fn pause(etcd: &mut TestTree, seconds: f64) {
    let mut left_ms = (seconds * 1000.0) as i64;
    while left_ms > 0 {
        etcd.later(left_ms.min(EXPIRY_PAUSE_MS));
        left_ms -= EXPIRY_PAUSE_MS;
        let write = Write::Expire(u32::MAX);
        etcd.tree.apply(&Request { at: etcd.now, write }).unwrap();
    }
}

/// Error responses built from a code and a cause match etcd's.
#[test]
fn error_texts_match_etcd() {
    let codes = [
        ErrorCode::PrevValueRequired,
        ErrorCode::TtlNotANumber,
        ErrorCode::IndexNotANumber,
        ErrorCode::InvalidField,
        ErrorCode::ValueOnRefresh,
        ErrorCode::TtlRequiredOnRefresh,
    ];
    let mut seen = Vec::new();
    let script = include_str!("recorded/refusals.txt");
    for recorded in script.lines().filter_map(|line| line.strip_prefix("= ")) {
        let is_it = |code: &&ErrorCode| recorded.contains(&format!(":{},", **code as u16));
        let code = *codes.iter().find(is_it).unwrap();
        let (_, cause) = recorded.split_once(r#""cause":""#).unwrap();
        let cause = cause.strip_suffix(r#"","index":0}"#).unwrap().replace('\\', "");
        let written = json::error(&Error::new(code, cause, Index(0)));
        assert_eq!(format!("{} 0 {}", code.http_status(), written.trim_end()), recorded);
        seen.push(code);
    }
    assert!(codes.iter().all(|code| seen.contains(code)));
}

#[test]
fn files_are_written_read_and_deleted() {
    replay(include_str!("recorded/files.txt"));
}

#[test]
fn directories_are_created_listed_and_deleted() {
    replay(include_str!("recorded/directories.txt"));
}

#[test]
fn conditional_writes_match_etcd() {
    replay(include_str!("recorded/conditions.txt"));
}

#[test]
fn nodes_expire_after_their_ttl() {
    replay(include_str!("recorded/ttl.txt"));
}

#[test]
fn in_order_keys_match_etcd() {
    replay(include_str!("recorded/in_order.txt"));
}

#[test]
fn watches_from_a_past_index_are_served_from_history() {
    replay(include_str!("recorded/history.txt"));
}
