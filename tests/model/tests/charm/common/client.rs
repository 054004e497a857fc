//! A client that fails over to the next member when a request fails.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use model::Model;
use quorate_tests::{Client, pb};
use serde_json::json;
use tokio::runtime::{Builder, Runtime};

use crate::fake::Fake;
use crate::safety::gateway::Gateway;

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
    Tls(Vec<Gateway>),
    Fake(&'a Model, &'a Fake, Vec<Gateway>),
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
        Self::over_tls(Some((model, fake)), urls.into_iter().map(Gateway::anonymous).collect())
    }

    /// A client with certificates, of real members or of those of a `simulation`.
    pub fn over_tls(simulation: Option<(&'a Model, &'a Fake)>, gateways: Vec<Gateway>) -> Self {
        let count = gateways.len();
        match simulation {
            Some((model, fake)) => Self { members: Members::Fake(model, fake, gateways), count },
            None => Self { members: Members::Tls(gateways), count },
        }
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
            Members::Tls(gateways) => {
                let request =
                    json!({ "key": STANDARD.encode(key), "value": STANDARD.encode(value) });
                let answer = gateways[member].call("/v3/kv/put", &request)?;
                Ok(answer["header"]["revision"].as_str().unwrap().parse().unwrap())
            }
            Members::Fake(_, fake, gateways) => {
                let Gateway { url, trust, identity } = &gateways[member];
                fake.world().put(url, trust, identity, key, value)
            }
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
            Members::Tls(gateways) => {
                let answer = gateways[member]
                    .call("/v3/kv/range", &json!({ "key": STANDARD.encode(key) }))?;
                let decode = |value| String::from_utf8(STANDARD.decode(value).unwrap()).unwrap();
                Ok(answer["kvs"][0]["value"].as_str().map(decode))
            }
            Members::Fake(_, fake, gateways) => {
                let Gateway { url, trust, identity } = &gateways[member];
                Ok(fake.world().range(url, trust, identity)?.remove(key))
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
            Members::Real(..) | Members::Tls(_) => created.elapsed(),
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
                Members::Real(..) | Members::Tls(_) => std::thread::sleep(PAUSE),
                Members::Fake(model, ..) => model.wait(PAUSE),
            }
        }
        panic!("{what}: the store has no members")
    }
}
