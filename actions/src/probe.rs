//! Direct health probes. A unit whose member is not the raft leader may have no other way to learn whether the other
//! members are alive.

use std::time::Duration;

use hooks::Unit;
use hooks::certificates::credentials::{CredentialStore, MEMBER};
use reqwest::redirect::Policy;
use reqwest::{Certificate, Client, Identity};

/// Timeout of one probe, from the DNS lookup to the end of the response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(4);

/// Reading stops once this many bytes of a response have arrived.
const RESPONSE_BYTES_MAX: usize = 16 * 1024;

/// Probes the members at the client URLs `urls` concurrently. Any response counts as alive, because during an alarm
/// every member reports itself unhealthy. `None` for a member that cannot be probed from this unit.
pub(crate) fn probe_members(unit: &Unit, urls: &[String]) -> Vec<Option<bool>> {
    let store = CredentialStore::read(&unit.paths.credential_store()).unwrap_or_default();
    probe_all(&store, urls, RESPONSE_TIMEOUT).unwrap_or_else(|| vec![None; urls.len()])
}

fn probe_all(
    store: &CredentialStore,
    urls: &[String],
    timeout: Duration,
) -> Option<Vec<Option<bool>>> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
    let client = client(store, timeout).ok()?;
    let has_tls = store.active(MEMBER).is_some();
    let start = |url: &String| {
        let is_usable = url.starts_with("http://") || has_tls && url.starts_with("https://");
        is_usable.then(|| runtime.spawn(responds(client.clone(), format!("{url}/health"))))
    };
    let probes: Vec<_> = urls.iter().map(start).collect();
    let answers = probes.into_iter().map(|probe| runtime.block_on(probe?).ok()).collect();
    // A DNS lookup that hangs must not delay the action.
    runtime.shutdown_background();
    Some(answers)
}

/// A client that trusts only the application's CAs and presents the certificate of this unit's member.
fn client(store: &CredentialStore, timeout: Duration) -> reqwest::Result<Client> {
    tls::install_provider();
    let trusted = Certificate::from_pem_bundle(store.trust.concat().as_bytes())?;
    let mut builder = Client::builder()
        .no_proxy()
        .redirect(Policy::none())
        .timeout(timeout)
        .tls_certs_only(trusted);
    if let Some(active) = store.active(MEMBER) {
        let pem = format!("{}\n{}", active.chain(), active.key.0);
        builder = builder.identity(Identity::from_pem(pem.as_bytes())?);
    }
    builder.build()
}

async fn responds(client: Client, url: String) -> bool {
    let Ok(mut response) = client.get(url).send().await else { return false };
    let mut body = Vec::new();
    while body.len() < RESPONSE_BYTES_MAX
        && let Ok(Some(chunk)) = response.chunk().await
    {
        body.extend_from_slice(&chunk);
    }
    String::from_utf8_lossy(&body).contains("\"health\":")
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::net::TcpListener;

    use super::*;

    fn over_plaintext(url: &str) -> Option<bool> {
        probe_all(&CredentialStore::default(), &[url.to_owned()], RESPONSE_TIMEOUT).unwrap()[0]
    }

    #[test]
    fn member_that_never_responds_is_unreachable_at_the_timeout() {
        // The connection completes in the listen backlog and gets no response.
        let silent = TcpListener::bind("127.0.0.1:0").unwrap();
        let urls = [format!("http://{}", silent.local_addr().unwrap())];
        let answers = probe_all(&CredentialStore::default(), &urls, Duration::from_millis(50));
        assert_eq!(answers, Some(vec![Some(false)]));
    }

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
        assert_eq!(over_plaintext(&url.replace("http", "https")), None);
        assert_eq!(over_plaintext(""), None);
    }
}
