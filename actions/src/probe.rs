//! Direct health probes. A unit whose member is not the raft leader may have no other way to learn whether the other
//! members are alive.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::{Duration, Instant};

use hooks::Unit;
use hooks::certificates::credentials::{CredentialStore, MEMBER};
use hooks::certificates::member_probe::{MemberProbe, probe};

/// Timeout for one member's response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Maximum number of response bytes that are read.
const RESPONSE_BYTES_MAX: u64 = 16 * 1024;

/// Probes the members at the client URLs `urls` concurrently. Any response counts as alive, because during an alarm
/// every member reports itself unhealthy. `None` for a member that cannot be probed from this unit.
pub(crate) fn probe_members(unit: &Unit, urls: &[String]) -> Vec<Option<bool>> {
    let (plain, secure) = std::thread::scope(|scope| {
        let secure = scope.spawn(|| over_tls(unit, urls));
        let asked: Vec<_> = urls.iter().map(|url| scope.spawn(|| over_plaintext(url))).collect();
        let answers: Vec<_> = asked
            .into_iter()
            .map(|asked| asked.join().expect("a probe thread does not panic"))
            .collect();
        (answers, secure.join().expect("a probe thread does not panic"))
    });
    let of = |(url, plain): (&String, Option<bool>)| plain.or_else(|| secure.get(url).copied());
    urls.iter().zip(plain).map(of).collect()
}

/// Probes with the certificate of this unit's member.
fn over_tls(unit: &Unit, urls: &[String]) -> BTreeMap<String, bool> {
    let urls: Vec<String> =
        urls.iter().filter(|url| url.starts_with("https://")).cloned().collect();
    let store = CredentialStore::read(&unit.paths.credential_store()).unwrap_or_default();
    let Some(active) = store.active(MEMBER).filter(|_| !urls.is_empty()) else {
        return BTreeMap::new();
    };
    let members = MemberProbe {
        trust: store.trust.concat(),
        chain: active.chain(),
        key: active.key.clone(),
        urls: urls.clone(),
    };
    let answers = probe(&members).unwrap_or_default();
    let is_there = |answer: Result<String, String>| answer.is_ok_and(|answer| is_answer(&answer));
    urls.into_iter().zip(answers.into_iter().map(is_there)).collect()
}

fn over_plaintext(url: &str) -> Option<bool> {
    let address = url.strip_prefix("http://")?.split('/').next()?;
    Some(ask(address).is_ok_and(|answer| is_answer(&answer)))
}

fn is_answer(answer: &str) -> bool {
    answer.contains("\"health\":")
}

fn ask(address: &str) -> std::io::Result<String> {
    let deadline = Instant::now() + RESPONSE_TIMEOUT;
    let late = || std::io::Error::from(std::io::ErrorKind::TimedOut);
    let place = address.to_socket_addrs()?.next().ok_or_else(late)?;
    let mut stream = TcpStream::connect_timeout(&place, RESPONSE_TIMEOUT)?;
    let left = deadline.saturating_duration_since(Instant::now());
    if left.is_zero() {
        return Err(late());
    }
    stream.set_read_timeout(Some(left))?;
    stream.set_write_timeout(Some(left))?;
    write!(stream, "GET /health HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\n\r\n")?;
    let mut answer = Vec::new();
    // A partial response received before the timeout is enough.
    let ended = stream.take(RESPONSE_BYTES_MAX).read_to_end(&mut answer);
    match answer.is_empty() {
        true => ended.and_then(|_| Err(late())),
        false => Ok(String::from_utf8_lossy(&answer).into_owned()),
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use super::*;

    #[test]
    fn member_with_any_health_response_is_reachable() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let alarm = "{\"health\":\"false\",\"reason\":\"ALARM NOSPACE\"}";
        for (body, expected) in [("{\"health\":\"true\"}", true), (alarm, true), ("no", false)] {
            std::thread::scope(|scope| {
                scope.spawn(|| {
                    let (mut stream, _) = listener.accept().unwrap();
                    // Read the whole request: closing a socket with unread data sends a TCP reset.
                    let mut asked = Vec::new();
                    while !asked.ends_with(b"\r\n\r\n") {
                        let mut byte = [0];
                        stream.read_exact(&mut byte).unwrap();
                        asked.push(byte[0]);
                    }
                    assert!(asked.starts_with(b"GET /health"));
                    write!(stream, "HTTP/1.1 200 OK\r\n\r\n{body}").unwrap();
                });
                assert_eq!(over_plaintext(&url), Some(expected));
            });
        }
        drop(listener);
        assert_eq!(over_plaintext(&url), Some(false));
        assert_eq!(over_plaintext("https://127.0.0.1:1"), None);
        assert_eq!(over_plaintext(""), None);
    }
}
