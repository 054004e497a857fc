//! A client that fails over to the next member when a request fails.

use std::time::Duration;

use model::Model;
use quorate_tests::{Client, pb};
use tokio::runtime::{Builder, Runtime};

use crate::fake::Fake;

/// Timeout of one attempt.
const TRY_MAX: Duration = Duration::from_secs(3);
/// Total time for which a request is retried.
const TRIES_MAX: Duration = Duration::from_secs(20);
/// Delay between attempts.
const PAUSE: Duration = Duration::from_millis(20);

/// A client that fails over to the next member when a request fails.
pub struct Store<'a> {
    members: Members<'a>,
    count: usize,
}

enum Members<'a> {
    Real(Runtime, Vec<Client>),
    Fake(&'a Model, &'a Fake, Vec<String>),
}

impl<'a> Store<'a> {
    /// A client of the members at these URLs.
    pub fn new(urls: &[String]) -> Self {
        let runtime = Builder::new_current_thread().enable_all().build().expect("a runtime");
        let client = |url: &String| {
            let _context = runtime.enter();
            Client::new(url).with_timeout(TRY_MAX)
        };
        let clients = urls.iter().map(client).collect();
        Self { members: Members::Real(runtime, clients), count: urls.len() }
    }

    /// A client of the fake members at these URLs.
    pub(super) fn simulated(model: &'a Model, fake: &'a Fake, urls: Vec<String>) -> Self {
        Self { count: urls.len(), members: Members::Fake(model, fake, urls) }
    }

    /// Writes a key and returns the revision. Panics if no member accepts the write within 20 s.
    pub fn put(&self, key: &str, value: &str) -> i64 {
        self.retried(&format!("put {key}"), 0..self.count, |member| match &self.members {
            Members::Real(runtime, clients) => {
                let request = pb::PutRequest {
                    key: key.to_owned().into(),
                    value: value.to_owned().into(),
                    ..Default::default()
                };
                let answer = runtime
                    .block_on(clients[member].put(request))
                    .map_err(|error| error.to_string())?;
                Ok(answer.header.map_or(0, |header| header.revision))
            }
            Members::Fake(_, fake, urls) => fake.world().put(&urls[member], "", "", key, value),
        })
    }

    /// A linearizable read. Panics when no member answers for 20 s.
    pub fn get(&self, key: &str) -> Option<String> {
        self.get_from(0..self.count, key)
    }

    /// Returns the result of a linearizable read on each member.
    pub fn get_everywhere(&self, key: &str) -> Vec<Option<String>> {
        (0..self.count).map(|member| self.get_from(member..member + 1, key)).collect()
    }

    fn get_from(&self, members: std::ops::Range<usize>, key: &str) -> Option<String> {
        self.retried(&format!("get {key}"), members, |member| match &self.members {
            Members::Real(runtime, clients) => {
                let request = pb::RangeRequest { key: key.to_owned().into(), ..Default::default() };
                let answer = runtime
                    .block_on(clients[member].range(request))
                    .map_err(|error| error.to_string())?;
                Ok(answer.kvs.first().map(|kv| String::from_utf8_lossy(&kv.value).into_owned()))
            }
            Members::Fake(_, fake, urls) => {
                Ok(fake.world().range(&urls[member], "", "")?.remove(key))
            }
        })
    }

    fn retried<T>(
        &self,
        what: &str,
        members: std::ops::Range<usize>,
        ask: impl Fn(usize) -> Result<T, String>,
    ) -> T {
        let created = std::time::Instant::now();
        let elapsed = || match self.members {
            Members::Real(..) => created.elapsed(),
            Members::Fake(model, ..) => model.elapsed(),
        };
        let until = elapsed() + TRIES_MAX;
        for member in members.cycle() {
            match ask(member) {
                Ok(value) => return value,
                Err(error) => assert!(
                    elapsed() < until,
                    "{what}: not within {} s: {error}",
                    TRIES_MAX.as_secs()
                ),
            }
            match self.members {
                Members::Real(..) => std::thread::sleep(PAUSE),
                Members::Fake(model, ..) => model.wait(PAUSE),
            }
        }
        panic!("{what}: the store has no members")
    }
}
