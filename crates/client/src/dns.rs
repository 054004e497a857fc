//! SRV records: where a domain says that its members are.
//!
//! The C library has no call for them that could be used here; packets are read and written by simple-dns,
//! and what is left is to ask the servers of `/etc/resolv.conf`.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

use simple_dns::rdata::RData;
use simple_dns::{CLASS, Name, Packet, PacketFlag, Question, RCODE, TYPE};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UdpSocket};
use tokio::time::timeout;

const SETTINGS: &str = "/etc/resolv.conf";

const PORT: u16 = 53;

/// Servers that are asked, as the C library has it.
const SERVERS_MAX: usize = 3;

/// Times that each is asked, and how long it may take each time.
const ATTEMPTS: usize = 2;
const ANSWER_MAX: Duration = Duration::from_secs(5);

/// A longer answer comes over TCP.
const PACKET_BYTES_MAX: usize = 4096;

/// One record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Service {
    /// A name, without the point at its end.
    pub host: String,
    /// Its port.
    pub port: u16,
    /// Lower ones come first.
    priority: u16,
}

/// The records of `_service._tcp.domain`, in their order.
///
/// # Errors
/// One line that says why there are none.
pub async fn services(service: &str, domain: &str) -> Result<Vec<Service>, String> {
    let settings = std::fs::read_to_string(SETTINGS).unwrap_or_default();
    ask_all(&servers(&settings), &format!("_{service}._tcp.{}", domain.trim_matches('.'))).await
}

/// The URLs for clients that a domain names: `_etcd-client-ssl._tcp`, and where members without TLS are accepted
/// `_etcd-client._tcp` too. `name` is what the service's name ends with; may be empty.
///
/// # Errors
/// One line that says why there are none.
pub async fn client_urls(
    domain: &str,
    name: &str,
    accepts_plain: bool,
) -> Result<Vec<String>, String> {
    let suffix = if name.is_empty() { String::new() } else { format!("-{name}") };
    let mut urls = Vec::new();
    let mut reasons = Vec::new();
    for (scheme, service) in [("https", "etcd-client-ssl"), ("http", "etcd-client")] {
        if scheme == "http" && !accepts_plain {
            reasons.push("without TLS only with --insecure-discovery".to_owned());
            continue;
        }
        match services(&format!("{service}{suffix}"), domain).await {
            Ok(found) => urls
                .extend(found.into_iter().map(|at| format!("{scheme}://{}:{}", at.host, at.port))),
            Err(reason) => reasons.push(reason),
        }
    }
    if urls.is_empty() { Err(reasons.join("; ")) } else { Ok(urls) }
}

fn servers(settings: &str) -> Vec<SocketAddr> {
    let address = |line: &str| {
        let mut words = line.split_whitespace();
        let address = words.next().filter(|word| *word == "nameserver").and(words.next())?;
        // An address of one network card ends with its name, which has no meaning elsewhere.
        address.split('%').next()?.parse().ok()
    };
    let mut found: Vec<IpAddr> = settings.lines().filter_map(address).take(SERVERS_MAX).collect();
    if found.is_empty() {
        found.push(Ipv4Addr::LOCALHOST.into());
    }
    found.into_iter().map(|address| (address, PORT).into()).collect()
}

async fn ask_all(servers: &[SocketAddr], name: &str) -> Result<Vec<Service>, String> {
    let mut last = "no server to ask".to_owned();
    for server in servers.iter().cycle().take(servers.len() * ATTEMPTS) {
        match timeout(ANSWER_MAX, ask(*server, name)).await {
            Ok(Ok(Answer::Records(records))) => return Ok(records),
            Ok(Ok(Answer::None(reason))) => return Err(format!("{name}: {reason}")),
            Ok(Err(error)) => last = format!("{server}: {error}"),
            Err(_) => last = format!("{server} does not answer"),
        }
    }
    Err(format!("{name}: {last}"))
}

/// What a server says for certain.
#[derive(Debug, PartialEq, Eq)]
enum Answer {
    Records(Vec<Service>),
    None(&'static str),
}

async fn ask(server: SocketAddr, name: &str) -> Result<Answer, String> {
    let text = |error: std::io::Error| error.to_string();
    let id = rand::random();
    let question = question(id, name).map_err(|error| error.to_string())?;
    let any: SocketAddr = match server {
        SocketAddr::V4(_) => (Ipv4Addr::UNSPECIFIED, 0).into(),
        SocketAddr::V6(_) => (std::net::Ipv6Addr::UNSPECIFIED, 0).into(),
    };
    let socket = UdpSocket::bind(any).await.map_err(text)?;
    socket.connect(server).await.map_err(text)?;
    socket.send(&question).await.map_err(text)?;
    let mut packet = vec![0; PACKET_BYTES_MAX];
    loop {
        let length = socket.recv(&mut packet).await.map_err(text)?;
        match read(id, &packet[..length])? {
            Some(Reading::Whole(answer)) => return Ok(answer),
            Some(Reading::Cut) => break,
            // Of another question, which somebody has given up.
            None => {}
        }
    }
    let packet = ask_at_length(server, &question).await.map_err(text)?;
    match read(id, &packet)? {
        Some(Reading::Whole(answer)) => Ok(answer),
        _ => Err("an answer to something else".to_owned()),
    }
}

/// Over TCP each packet follows its length.
async fn ask_at_length(server: SocketAddr, question: &[u8]) -> std::io::Result<Vec<u8>> {
    let mut stream = TcpStream::connect(server).await?;
    let length = u16::try_from(question.len()).map_err(std::io::Error::other)?;
    stream.write_all(&[&length.to_be_bytes(), question].concat()).await?;
    let mut packet = vec![0; usize::from(stream.read_u16().await?)];
    stream.read_exact(&mut packet).await?;
    Ok(packet)
}

fn question(id: u16, name: &str) -> simple_dns::Result<Vec<u8>> {
    let mut packet = Packet::new_query(id);
    packet.set_flags(PacketFlag::RECURSION_DESIRED);
    let name = Name::new(name)?;
    packet.questions.push(Question::new(name, TYPE::SRV.into(), CLASS::IN.into(), false));
    packet.build_bytes_vec()
}

#[derive(Debug, PartialEq, Eq)]
enum Reading {
    Whole(Answer),
    /// There is more than fits.
    Cut,
}

fn read(id: u16, packet: &[u8]) -> Result<Option<Reading>, String> {
    let packet = Packet::parse(packet).map_err(|error| format!("a broken answer: {error}"))?;
    if packet.id() != id || !packet.has_flags(PacketFlag::RESPONSE) {
        return Ok(None);
    }
    if packet.has_flags(PacketFlag::TRUNCATION) {
        return Ok(Some(Reading::Cut));
    }
    match packet.rcode() {
        RCODE::NoError => {}
        RCODE::NameError => return Ok(Some(Reading::Whole(Answer::None("there is no such name")))),
        other => return Err(format!("it answers {other:?}")),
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
    records.sort_by_key(|record| record.priority);
    Ok(Some(Reading::Whole(match records.is_empty() {
        true => Answer::None("it has no SRV records"),
        false => Answer::Records(records),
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

    fn hosts(found: Result<Vec<Service>, String>) -> Vec<String> {
        found.expect("records").into_iter().map(|service| service.host).collect()
    }

    #[test]
    fn servers_are_read_as_the_system_writes_them() {
        let text = "# local\nsearch example.com\nnameserver 10.0.0.2\nnameserver fe80::1%eth0\n";
        let expected = ["10.0.0.2:53", "[fe80::1]:53"].map(|text| text.parse().expect("it is one"));
        assert_eq!(servers(text), expected);
        assert_eq!(servers(""), ["127.0.0.1:53".parse().expect("it is one")]);
    }

    #[tokio::test]
    async fn records_come_in_the_order_of_their_priority_and_a_silent_server_is_passed_over() {
        let socket = UdpSocket::bind("127.0.0.1:0").await.expect("a port");
        let closed = UdpSocket::bind("127.0.0.1:0").await.expect("a port");
        let servers = [closed, socket].map(|socket| (socket.local_addr().expect("bound"), socket));
        let [(gone, closed), (server, socket)] = servers;
        drop(closed);
        let asked = [gone, server];
        let serving = async {
            let mut packet = vec![0; PACKET_BYTES_MAX];
            let (length, from) = socket.recv_from(&mut packet).await.expect("a question");
            let answer = answer(&packet[..length], &[("b.example.com", 2), ("a.example.com", 1)]);
            // What is not for this question is passed over.
            let mut stray = answer.clone();
            stray[0] ^= 1;
            socket.send_to(&stray, from).await.expect("it goes");
            socket.send_to(&answer, from).await.expect("it goes");
        };
        let (found, ()) = tokio::join!(ask_all(&asked, NAME), serving);
        assert_eq!(hosts(found), ["a.example.com", "b.example.com"]);
    }

    /// The number of a free TCP port may be taken for UDP.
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
    async fn an_answer_that_is_cut_off_is_asked_for_again_over_tcp() {
        let (listener, socket) = on_one_port().await;
        let asked = [listener.local_addr().expect("bound")];
        let serving = async {
            let mut packet = vec![0; PACKET_BYTES_MAX];
            let (length, from) = socket.recv_from(&mut packet).await.expect("a question");
            let mut cut = answer(&packet[..length], &[]);
            cut[2] |= 2;
            socket.send_to(&cut, from).await.expect("it goes");
            let (mut stream, _) = listener.accept().await.expect("it comes again");
            let mut question = vec![0; usize::from(stream.read_u16().await.expect("a length"))];
            stream.read_exact(&mut question).await.expect("the question");
            let answer = answer(&question, &[("a.example.com", 0)]);
            let length = u16::try_from(answer.len()).expect("short").to_be_bytes();
            stream.write_all(&[&length[..], &answer].concat()).await.expect("it goes");
        };
        let (found, ()) = tokio::join!(ask_all(&asked, NAME), serving);
        assert_eq!(hosts(found), ["a.example.com"]);
    }

    #[test]
    fn no_record_is_an_answer_too() {
        let question = question(7, NAME).expect("a packet");
        let none = read(7, &answer(&question, &[]));
        assert_eq!(none, Ok(Some(Reading::Whole(Answer::None("it has no SRV records")))));
    }
}
