//! Probes the health of members over TLS.

use std::io::{self, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use tls::BlockingClient;

use super::credentials::RedactedString;

/// Timeout for connecting to a member, and for its response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Overall deadline. A hanging DNS lookup or a member that sends byte by byte can exceed [`RESPONSE_TIMEOUT`].
const PROBE_MAX: Duration = Duration::from_secs(6);

/// Maximum number of response bytes that are read.
const RESPONSE_BYTES_MAX: u64 = 16 * 1024;

/// The members to probe and the TLS credentials to use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberProbe {
    /// Trusted CA certificates, PEM.
    pub trust: String,
    /// The client certificate and its intermediates, PEM.
    pub chain: String,
    /// The client certificate's private key.
    pub key: RedactedString,
    /// Client URLs of the members, all `https://`.
    pub urls: Vec<String>,
}

/// Probes all members concurrently, and returns each one's `/health` response or error, in order. Threads that miss the
/// deadline are abandoned.
///
/// # Errors
///
/// When the certificates are unusable.
pub fn probe(probe: &MemberProbe) -> Result<Vec<Result<String, String>>, tls::Error> {
    probe_within(probe, PROBE_MAX)
}

fn probe_within(
    probe: &MemberProbe,
    limit: Duration,
) -> Result<Vec<Result<String, String>>, tls::Error> {
    let client = BlockingClient::from_pem(&probe.trust, &probe.chain, &probe.key.0)?;
    let client = Arc::new(client);
    let deadline = Instant::now() + limit;
    let (sender, answered) = mpsc::channel();
    for (place, url) in probe.urls.iter().cloned().enumerate() {
        let (sender, client) = (sender.clone(), client.clone());
        std::thread::spawn(move || {
            let answer = health(&client, &url).map_err(|error| error.to_string());
            // The receiver is gone after the deadline.
            let _ = sender.send((place, answer));
        });
    }
    drop(sender);
    let mut answers = vec![Err("did not respond in time".to_owned()); probe.urls.len()];
    let left = || deadline.saturating_duration_since(Instant::now());
    while let Ok((place, answer)) = answered.recv_timeout(left()) {
        answers[place] = answer;
    }
    Ok(answers)
}

/// Requests `/health` from the member at client URL `url`.
fn health(client: &BlockingClient, url: &str) -> io::Result<String> {
    let unreachable = || io::Error::new(io::ErrorKind::InvalidInput, "not an https:// URL");
    let place = url.strip_prefix("https://").and_then(|rest| rest.split('/').next());
    let place = place.ok_or_else(unreachable)?;
    let (host, _) = place.rsplit_once(':').ok_or_else(unreachable)?;
    let host = host.trim_start_matches('[').trim_end_matches(']');
    let address = place.to_socket_addrs()?.next().ok_or_else(unreachable)?;
    let deadline = Instant::now() + RESPONSE_TIMEOUT;
    let socket = TcpStream::connect_timeout(&address, RESPONSE_TIMEOUT)?;
    let left = deadline.saturating_duration_since(Instant::now()).max(Duration::from_millis(1));
    socket.set_read_timeout(Some(left))?;
    socket.set_write_timeout(Some(left))?;
    let mut stream = client.connect(host, socket)?;
    write!(stream, "GET /health HTTP/1.1\r\nhost: {place}\r\nconnection: close\r\n\r\n")?;
    let mut answer = Vec::new();
    let ended = stream.take(RESPONSE_BYTES_MAX).read_to_end(&mut answer);
    match answer.is_empty() {
        true => ended.and_then(|_| Err(io::ErrorKind::UnexpectedEof.into())),
        // A partial response received before the timeout is enough.
        false => Ok(String::from_utf8_lossy(&answer).into_owned()),
    }
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use tls::make::{Authority, Usage, Validity, new_key, signing_request};

    use super::*;

    /// A probe with a certificate from a CA that both sides trust.
    fn asked(urls: Vec<String>) -> MemberProbe {
        let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
        let validity = Validity::days(now.unwrap().as_secs().cast_signed(), 2);
        let authority = Authority::new("a", validity).unwrap();
        let key = new_key().unwrap();
        let request = signing_request(&key, "one", &["127.0.0.1".to_owned()]).unwrap();
        let chain = authority.sign(&request, Usage::Both, validity).unwrap();
        MemberProbe {
            trust: authority.cert_pem().to_owned(),
            chain,
            key: RedactedString(key),
            urls,
        }
    }

    /// Responds to a handshake with a maximum-size record, byte by byte until stopped, so that no single read times
    /// out.
    fn send_byte_by_byte(listener: &TcpListener, stop: &mpsc::Receiver<()>) {
        let (mut socket, _) = listener.accept().unwrap();
        let record = [&[22, 3, 3, 0x40, 0][..], &[0; 0x4000]].concat();
        for byte in record {
            let told = stop.recv_timeout(Duration::from_millis(5));
            if told != Err(mpsc::RecvTimeoutError::Timeout) || socket.write_all(&[byte]).is_err() {
                return;
            }
        }
    }

    #[test]
    fn slow_member_is_abandoned_at_the_overall_deadline() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let slow = format!("https://{}", listener.local_addr().unwrap());
        let (stop, stopped) = mpsc::channel();
        let slow_member = std::thread::spawn(move || send_byte_by_byte(&listener, &stopped));
        let asked = asked(vec!["x".into(), slow, "y".into()]);
        let outcome = probe_within(&asked, Duration::from_secs(2));
        assert!(!slow_member.is_finished(), "the probe waited for the slow member");
        stop.send(()).unwrap();
        slow_member.join().unwrap();
        let Ok(answers) = outcome else { panic!("the probe did not run") };
        let errors: Vec<String> = answers.into_iter().map(Result::unwrap_err).collect();
        let unreachable = "not an https:// URL";
        assert_eq!(errors, [unreachable, "did not respond in time", unreachable]);
    }

    #[test]
    fn member_that_does_not_respond_over_tls_does_not_delay_the_others() {
        // Connections complete in the listen backlog and get no response.
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let closed = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let silent_url = format!("https://{}", silent.local_addr().unwrap());
        let urls = vec![silent_url.clone(), silent_url, format!("https://{closed}"), "x".into()];
        let asked = asked(urls);
        let Ok(answers) = probe(&asked) else { panic!("the probe did not run") };
        assert_eq!(answers.len(), 4);
        assert!(answers.iter().all(Result::is_err), "{answers:?}");
        let bad = MemberProbe { trust: "x".into(), ..asked };
        assert!(probe(&bad).is_err());
    }
}
