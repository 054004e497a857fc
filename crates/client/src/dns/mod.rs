//! SRV record lookup, for finding the members of a cluster by domain, and reverse lookup.
//!
//! The C library has no safe interface for SRV records. simple-dns encodes and decodes the packets, and this module
//! queries the name servers of `/etc/resolv.conf` with that file's search list, as Go's resolver does for etcd.
//! Decision 0021 says why this is not a resolver library.

mod error;
mod resolver_config;
mod reverse;

use std::net::{Ipv4Addr, SocketAddr};

use simple_dns::rdata::RData;
use simple_dns::{CLASS, Name, Packet, PacketFlag, Question, RCODE, TYPE};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UdpSocket;
use tokio::time::timeout;

pub use error::{LookupError, NoClientUrls, QueryError, ResolveError};
use resolver_config::ResolverConfig;
pub use reverse::names_of;

/// Largest UDP response; a longer one is fetched over TCP.
const PACKET_BYTES_MAX: usize = 4096;

/// Bits of the third byte of a DNS header (RFC 1035, section 4.1.1).
const RESPONSE_BIT: u8 = 0x80;
const TRUNCATED_BIT: u8 = 0x02;

/// One SRV record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Service {
    /// The target host name, without the trailing dot.
    pub host: String,
    /// The target port.
    pub port: u16,
    /// Lower ones come first.
    priority: u16,
}

/// The records of `_service._tcp.domain`, by priority. The search list applies unless `domain` ends with a dot.
///
/// # Errors
/// One line that says why there are none.
pub async fn services(service: &str, domain: &str) -> Result<Vec<Service>, LookupError> {
    let name = format!("_{service}._tcp.{}", domain.trim_start_matches('.'));
    search(&ResolverConfig::of_system(), &name).await
}

/// Discovers client URLs from the SRV records `_etcd-client-ssl._tcp` and, if `accepts_plain`, `_etcd-client._tcp`.
/// `name` is a suffix for the service name and may be empty.
///
/// # Errors
/// One line that says why there are none.
pub async fn client_urls(
    domain: &str,
    name: &str,
    accepts_plain: bool,
) -> Result<Vec<String>, NoClientUrls> {
    let suffix = if name.is_empty() { String::new() } else { format!("-{name}") };
    let mut urls = Vec::new();
    let mut lookups = Vec::new();
    for (scheme, service) in [("https", "etcd-client-ssl"), ("http", "etcd-client")] {
        if scheme == "http" && !accepts_plain {
            continue;
        }
        match services(&format!("{service}{suffix}"), domain).await {
            Ok(found) => urls
                .extend(found.into_iter().map(|at| format!("{scheme}://{}:{}", at.host, at.port))),
            Err(error) => lookups.push(error),
        }
    }
    if urls.is_empty() { Err(NoClientUrls { lookups, accepts_plain }) } else { Ok(urls) }
}

/// Returns the records of the first candidate name that has any.
async fn search(config: &ResolverConfig, name: &str) -> Result<Vec<Service>, LookupError> {
    let mut reason = ResolveError::NoSuchName;
    let mut failure = None;
    let candidates = config.candidates(name);
    for candidate in &candidates {
        match ask_all(config, candidate, TYPE::SRV).await {
            Ok(Answer::Records(records)) => return Ok(records),
            Ok(Answer::Unavailable) => {
                return Err(LookupError::Unavailable { name: candidate.clone() });
            }
            Ok(Answer::Names(_)) => {}
            Ok(Answer::NoSuchName) => reason = ResolveError::NoSuchName,
            Ok(Answer::NoRecords) => reason = ResolveError::NoRecords,
            Err(why) => failure = failure.or(Some(why)),
        }
    }
    Err(LookupError::NotFound { candidates, cause: failure.unwrap_or(reason) })
}

/// Queries the name servers in turn until one gives a definite response.
async fn ask_all(config: &ResolverConfig, name: &str, kind: TYPE) -> Result<Answer, ResolveError> {
    let mut last = ResolveError::NoServer;
    for server in config.servers.iter().cycle().take(config.servers.len() * config.attempts) {
        match timeout(config.timeout, ask(*server, name, kind)).await {
            Ok(Ok(answer)) => return Ok(answer),
            Ok(Err(cause)) => last = ResolveError::Query { server: *server, cause },
            Err(_) => last = ResolveError::TimedOut { server: *server },
        }
    }
    Err(last)
}

/// A definite response of a name server.
#[derive(Debug, PartialEq, Eq)]
enum Answer {
    Records(Vec<Service>),
    /// The targets of PTR records.
    Names(Vec<String>),
    /// Every record has the target `.`: the domain does not offer the service (RFC 2782).
    Unavailable,
    NoSuchName,
    NoRecords,
}

async fn ask(server: SocketAddr, name: &str, kind: TYPE) -> Result<Answer, QueryError> {
    let id = rand::random();
    let question = question(id, name, kind).map_err(QueryError::Encode)?;
    let any: SocketAddr = match server {
        SocketAddr::V4(_) => (Ipv4Addr::UNSPECIFIED, 0).into(),
        SocketAddr::V6(_) => (std::net::Ipv6Addr::UNSPECIFIED, 0).into(),
    };
    let socket = UdpSocket::bind(any).await?;
    socket.connect(server).await?;
    socket.send(&question).await?;
    let mut packet = vec![0; PACKET_BYTES_MAX];
    loop {
        let length = socket.recv(&mut packet).await?;
        if length == PACKET_BYTES_MAX {
            // The socket may have dropped the rest.
            break;
        }
        match read(id, &packet[..length])? {
            Some(ParsedResponse::Whole(answer)) => return Ok(answer),
            Some(ParsedResponse::Cut) => break,
            // A stray packet, such as the response to an abandoned query.
            None => {}
        }
    }
    let packet = query_tcp(server, &question).await?;
    match read(id, &packet)? {
        Some(ParsedResponse::Whole(answer)) => Ok(answer),
        _ => Err(QueryError::Mismatch),
    }
}

/// Sends the query over TCP, where each packet is prefixed with its length.
async fn query_tcp(server: SocketAddr, question: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut stream = transport::tcp::connect(server).await?;
    let length = u16::try_from(question.len()).map_err(std::io::Error::other)?;
    stream.write_all(&[&length.to_be_bytes(), question].concat()).await?;
    let mut packet = vec![0; usize::from(stream.read_u16().await?)];
    stream.read_exact(&mut packet).await?;
    Ok(packet)
}

fn question(id: u16, name: &str, kind: TYPE) -> simple_dns::Result<Vec<u8>> {
    let mut packet = Packet::new_query(id);
    packet.set_flags(PacketFlag::RECURSION_DESIRED);
    let name = Name::new(name)?;
    packet.questions.push(Question::new(name, kind.into(), CLASS::IN.into(), false));
    packet.build_bytes_vec()
}

#[derive(Debug, PartialEq, Eq)]
enum ParsedResponse {
    Whole(Answer),
    /// The response is truncated.
    Cut,
}

fn read(id: u16, packet: &[u8]) -> Result<Option<ParsedResponse>, QueryError> {
    // The header comes first: a server may truncate a response in the middle of a record.
    let [high, low, flags, ..] = *packet else { return Ok(None) };
    if u16::from_be_bytes([high, low]) != id || flags & RESPONSE_BIT == 0 {
        return Ok(None);
    }
    if flags & TRUNCATED_BIT != 0 {
        return Ok(Some(ParsedResponse::Cut));
    }
    let packet = Packet::parse(packet).map_err(QueryError::Malformed)?;
    match packet.rcode() {
        RCODE::NoError => {}
        RCODE::NameError => return Ok(Some(ParsedResponse::Whole(Answer::NoSuchName))),
        other => return Err(QueryError::ResponseCode(other)),
    }
    let records = packet.answers.iter().filter_map(|record| match &record.rdata {
        RData::SRV(record) => Some(Service {
            host: record.target.to_string().trim_end_matches('.').to_owned(),
            port: record.port,
            priority: record.priority,
        }),
        _ => None,
    });
    let mut records: Vec<Service> = records.collect();
    if records.is_empty() {
        let names = reverse::targets(&packet);
        return Ok(Some(ParsedResponse::Whole(if names.is_empty() {
            Answer::NoRecords
        } else {
            Answer::Names(names)
        })));
    }
    records.retain(|record| !record.host.is_empty());
    records.sort_by_key(|record| record.priority);
    Ok(Some(ParsedResponse::Whole(if records.is_empty() {
        Answer::Unavailable
    } else {
        Answer::Records(records)
    })))
}

#[cfg(test)]
mod tests {
    use simple_dns::ResourceRecord;
    use simple_dns::rdata::SRV;
    use tokio::net::TcpListener;

    use super::*;

    const NAME: &str = "_etcd-server._tcp.example.com";

    fn answer(question: &[u8], hosts: &[(&'static str, u16)]) -> Vec<u8> {
        let question = Packet::parse(question).expect("a question");
        let mut answer = Packet::new_reply(question.id());
        for (host, priority) in hosts {
            let target = Name::new(host).expect("a name");
            let record = SRV { priority: *priority, weight: 0, port: 2380, target };
            let name = Name::new(NAME).expect("a name");
            answer.answers.push(ResourceRecord::new(name, CLASS::IN, 60, RData::SRV(record)));
        }
        answer.build_bytes_vec().expect("a packet")
    }

    fn hosts(found: Result<Vec<Service>, LookupError>) -> Vec<String> {
        found.expect("records").into_iter().map(|service| service.host).collect()
    }

    fn config(servers: &[SocketAddr], settings: &str) -> ResolverConfig {
        ResolverConfig { servers: servers.to_vec(), ..ResolverConfig::parse(settings) }
    }

    #[tokio::test]
    async fn the_search_list_completes_a_short_domain_past_a_failing_suffix() {
        let socket = UdpSocket::bind("127.0.0.1:0").await.expect("a port");
        let settings = "search broken.test empty.test com\noptions ndots:5";
        let config = config(&[socket.local_addr().expect("bound")], settings);
        let serving = async {
            let mut packet = vec![0; PACKET_BYTES_MAX];
            while let Ok((length, from)) = socket.recv_from(&mut packet).await {
                let query = &packet[..length];
                let name = Packet::parse(query).expect("a query").questions[0].qname.to_string();
                let hosts: &[_] = if name == NAME { &[("a.example.com", 0)] } else { &[] };
                let mut response = answer(query, hosts);
                if name.ends_with("broken.test") {
                    response[3] |= u16::from(RCODE::ServerFailure) as u8;
                }
                socket.send_to(&response, from).await.expect("sent");
            }
        };
        tokio::select! {
            found = search(&config, "_etcd-server._tcp.example") => {
                assert_eq!(hosts(found), ["a.example.com"]);
            }
            () = serving => panic!("the socket failed"),
        }
    }

    #[test]
    fn srv_target_dot_is_not_an_endpoint() {
        let query = question(7, NAME, TYPE::SRV).expect("a packet");
        let unavailable = read(7, &answer(&query, &[(".", 0)]));
        assert_eq!(
            unavailable.expect("a response"),
            Some(ParsedResponse::Whole(Answer::Unavailable))
        );
        let one = Service { host: "a".to_owned(), port: 2380, priority: 0 };
        let mixed = read(7, &answer(&query, &[(".", 0), ("a", 0)]));
        assert_eq!(
            mixed.expect("a response"),
            Some(ParsedResponse::Whole(Answer::Records(vec![one])))
        );
    }

    #[tokio::test]
    async fn records_are_sorted_by_priority_and_an_unresponsive_server_is_skipped() {
        let socket = UdpSocket::bind("127.0.0.1:0").await.expect("a port");
        let closed = UdpSocket::bind("127.0.0.1:0").await.expect("a port");
        let servers = [closed, socket].map(|socket| (socket.local_addr().expect("bound"), socket));
        let [(gone, closed), (server, socket)] = servers;
        drop(closed);
        let asked = config(&[gone, server], "");
        let serving = async {
            let mut packet = vec![0; PACKET_BYTES_MAX];
            let (length, from) = socket.recv_from(&mut packet).await.expect("a question");
            let answer = answer(&packet[..length], &[("b.example.com", 2), ("a.example.com", 1)]);
            // A response to a different query is ignored.
            let mut stray = answer.clone();
            stray[0] ^= 1;
            socket.send_to(&stray, from).await.expect("the response is sent");
            socket.send_to(&answer, from).await.expect("the response is sent");
        };
        let (found, ()) = tokio::join!(search(&asked, NAME), serving);
        assert_eq!(hosts(found), ["a.example.com", "b.example.com"]);
    }

    /// Binds TCP and UDP to the same port. A free TCP port may already be in use for UDP.
    async fn on_one_port() -> (TcpListener, UdpSocket) {
        for _ in 0..100 {
            let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
            if let Ok(socket) = UdpSocket::bind(listener.local_addr().expect("bound")).await {
                return (listener, socket);
            }
        }
        panic!("no port is free for both TCP and UDP");
    }

    #[tokio::test]
    async fn truncated_response_is_retried_over_tcp() {
        let (listener, socket) = on_one_port().await;
        let asked = config(&[listener.local_addr().expect("bound")], "");
        let serving = async {
            let mut packet = vec![0; PACKET_BYTES_MAX];
            let (length, from) = socket.recv_from(&mut packet).await.expect("a question");
            let mut cut = answer(&packet[..length], &[("a.example.com", 0)]);
            cut.truncate(cut.len() - 5);
            cut[2] |= TRUNCATED_BIT;
            socket.send_to(&cut, from).await.expect("the response is sent");
            let (mut stream, _) = listener.accept().await.expect("the client retries over TCP");
            let mut question = vec![0; usize::from(stream.read_u16().await.expect("a length"))];
            stream.read_exact(&mut question).await.expect("the query");
            let answer = answer(&question, &[("a.example.com", 0)]);
            let length = u16::try_from(answer.len()).expect("short").to_be_bytes();
            stream.write_all(&[&length[..], &answer].concat()).await.expect("the response is sent");
        };
        let (found, ()) = tokio::join!(search(&asked, NAME), serving);
        assert_eq!(hosts(found), ["a.example.com"]);
    }

    #[test]
    fn empty_response_is_final() {
        let question = question(7, NAME, TYPE::SRV).expect("a packet");
        let none = read(7, &answer(&question, &[]));
        assert_eq!(none.expect("a response"), Some(ParsedResponse::Whole(Answer::NoRecords)));
    }
}
