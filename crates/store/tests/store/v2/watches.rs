//! Long polls: responses and their timing as recorded from etcd 3.4.23, plus races and snapshots.

use std::collections::HashMap;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::thread::Thread;

use quorate_store::v2::{Event, Hub, Index, Path, Request, UnixNanos, Wait, Write, json};
use quorate_store::{Change, Op, Reply, Store};

use super::test_tree::{BEGIN, EXPIRY_PAUSE_MS, Line, OWN_WRITES, status, without_times};
use crate::common::member::Member;

/// A member whose hub is notified of every write.
struct Etcd {
    member: Member,
    hub: Arc<Hub>,
    now: UnixNanos,
    waits: HashMap<String, Wait>,
}

/// Returns the response if it is ready.
fn poll(wait: &mut Wait) -> Option<String> {
    match Pin::new(wait).poll(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(answer) => Some(match answer {
            Ok(event) => json::event(&event).trim_end().to_owned(),
            Err(error) => json::error(&error).trim_end().to_owned(),
        }),
        Poll::Pending => None,
    }
}

impl Etcd {
    fn new() -> Self {
        let (member, hub) = (Member::new(u64::MAX), Arc::default());
        let mut etcd = Self { member, hub, now: BEGIN, waits: HashMap::new() };
        OWN_WRITES.iter().for_each(|write| drop(etcd.ask(write)));
        etcd
    }

    fn index(&self) -> Index {
        self.member.store.read(|store| store.v2().index())
    }

    fn write(&mut self, write: Write) -> Reply {
        let reply = self.member.apply(Op::V2(Request { at: self.now, write })).unwrap();
        for change in self.member.changes.drain(..) {
            if let Change::V2(applied) = change {
                self.hub.applied(&applied);
            }
        }
        reply
    }

    fn ask(&mut self, text: &str) -> String {
        self.now.0 += 1_000_000;
        let write = Line::parse(text).write(self.now).unwrap();
        match self.write(write) {
            Reply::V2(Ok(event)) => {
                format!("{} {} {}", status(&event), self.index(), json::event(&event).trim_end())
            }
            other => panic!("{text}: {other:?}"),
        }
    }

    fn wait(&self, path: &str, recursive: bool, since: Option<u64>) -> Wait {
        let path = Path::parse(path).unwrap();
        self.hub.wait(&self.member.store, &path, recursive, since.map(Index)).unwrap()
    }

    fn watch(&mut self, text: &str) -> String {
        let (name, request) = text.split_once(' ').unwrap();
        let request = format!("GET {request}");
        let line = Line::parse(&request);
        let since = line.number("waitIndex");
        let wait = self.wait(line.path.as_str(), line.has("recursive"), since);
        let index = wait.index();
        self.waits.insert(name.to_owned(), wait);
        format!("200 {index}")
    }

    fn pause(&mut self, seconds: &str) {
        for _ in 0..(seconds.parse::<f64>().unwrap() * 1000.0) as i64 / EXPIRY_PAUSE_MS {
            self.now.0 += EXPIRY_PAUSE_MS * 1_000_000;
            self.write(Write::Expire(u32::MAX));
        }
    }
}

#[test]
fn long_polls_are_answered_when_etcd_answers_them() {
    let mut etcd = Etcd::new();
    let script = include_str!("recorded/watches.txt");
    let mut lines = script.lines().filter(|line| !line.starts_with('#')).peekable();
    while let Some(line) = lines.next() {
        let mut recorded = Vec::new();
        while let Some(answer) = lines.next_if(|next| next.starts_with("= ")) {
            recorded.push(answer[2..].to_owned());
        }
        let answered = match line.split_once(' ').unwrap() {
            ("watch", watch) => vec![etcd.watch(watch)],
            ("got", name) => match poll(etcd.waits.get_mut(name).unwrap()) {
                Some(event) => vec![without_times(&event), "end".to_owned()],
                None => vec!["open".to_owned()],
            },
            ("pause", seconds) => {
                etcd.pause(seconds);
                Vec::new()
            }
            _ => vec![without_times(&etcd.ask(line))],
        };
        assert_eq!(answered, recorded, "{line}");
    }
}

/// A client gets every event by watching again from the next index, however slow it is.
#[test]
fn rewatching_from_the_next_index_misses_and_repeats_nothing() {
    let mut etcd = Etcd::new();
    let mut since = etcd.index().next();
    etcd.ask("PUT /d/x value=1");
    let mut seen = Vec::new();
    for round in 0..50 {
        for _ in 0..round % 4 {
            etcd.ask("PUT /d/x value=1");
        }
        let mut wait = etcd.wait("/d", true, Some(since.0));
        if round % 3 == 0 {
            etcd.ask("DELETE /d recursive=true");
            etcd.ask("PUT /d/x value=2");
        }
        if let Poll::Ready(event) =
            Pin::new(&mut wait).poll(&mut Context::from_waker(Waker::noop()))
        {
            since = event.unwrap().index().next();
            seen.push(since.0 - 1);
        }
    }
    let first = OWN_WRITES.len() as u64 + 1;
    assert_eq!(seen, (first..first + seen.len() as u64).collect::<Vec<_>>());
    assert!(seen.len() > 30);
}

/// Blocks the calling thread until the event arrives.
fn block_on(mut wait: Wait) -> Arc<Event> {
    struct Unpark(Thread);
    impl Wake for Unpark {
        fn wake(self: Arc<Self>) {
            self.0.unpark();
        }
    }
    let waker = Waker::from(Arc::new(Unpark(std::thread::current())));
    loop {
        match Pin::new(&mut wait).poll(&mut Context::from_waker(&waker)) {
            Poll::Ready(event) => return event.unwrap(),
            Poll::Pending => std::thread::park(),
        }
    }
}

/// No event may be lost between checking the history and registering the waiter.
#[test]
fn nothing_is_missed_while_others_write() {
    const WRITES: u64 = 900;
    let mut etcd = Etcd::new();
    let begin = etcd.index().next();
    let (hub, store) = (etcd.hub.clone(), etcd.member.store.clone());
    let watching = std::thread::spawn(move || {
        (begin.0..begin.0 + WRITES).all(|index| {
            let wait = hub.wait(&store, &Path::root(), true, Some(Index(index))).unwrap();
            block_on(wait).index() == Index(index)
        })
    });
    (0..WRITES).for_each(|_| drop(etcd.ask("PUT /a value=1")));
    assert!(watching.join().unwrap());
}

#[test]
fn dropped_wait_is_unregistered() {
    let etcd = Etcd::new();
    let waits: Vec<Wait> = (0..1000).map(|_| etcd.wait("/a", true, None)).collect();
    assert_eq!(etcd.hub.waiting(), 1000);
    drop(waits);
    assert_eq!(etcd.hub.waiting(), 0);
}

#[test]
fn snapshot_resolves_waiters_from_its_history() {
    let (mut here, mut leader) = (Etcd::new(), Etcd::new());
    let mut missed = here.wait("/a", false, None);
    let mut open = here.wait("/b", false, Some(2_000));
    let mut cleared = here.wait("/b", false, None);
    (0..999).for_each(|_| drop(leader.ask("PUT /a value=1")));
    here.member.store.replace(restored(&leader));
    here.hub.replaced(&here.member.store);
    assert!(poll(&mut missed).unwrap().contains(r#""modifiedIndex":4,"#));
    assert_eq!((poll(&mut open), poll(&mut cleared)), (None, None));
    leader.ask("PUT /a value=2");
    leader.ask("PUT /a value=2");
    here.member.store.replace(restored(&leader));
    here.hub.replaced(&here.member.store);
    assert!(poll(&mut cleared).unwrap().contains("history has been cleared [5/4]"));
    assert_eq!(poll(&mut open), None);
    here.ask("PUT /a value=3");
    assert_eq!(poll(&mut open), None);
}

/// The store that a follower builds from the leader's snapshot rows.
fn restored(leader: &Etcd) -> Store {
    let mut loader = Store::loader(quorate_store::Options::default());
    leader.member.store.read(|store| {
        let tree = store.v2();
        // Events that have left the history return errors.
        let kept = (1..=tree.index().0)
            .filter_map(|index| tree.event_since(&Path::root(), true, Index(index)).ok()?);
        kept.for_each(|event| loader.v2_event(&event.to_bytes()).unwrap());
    });
    loader.finish()
}
