//! Reverse lookup that returns every name of an address. `getnameinfo` returns only one.

use std::net::IpAddr;

use simple_dns::rdata::RData;
use simple_dns::{Packet, TYPE};

use super::{Answer, ResolverConfig, ask_all};

const HOSTS_PATH: &str = "/etc/hosts";
const HOSTS_BYTES_MAX: u64 = 4 << 20;

/// Returns the names of `address` in the hosts file or, if there are none, its PTR records. Empty
/// when the lookup fails. The caller bounds the time.
pub async fn names_of(address: IpAddr) -> Vec<String> {
    let read_files = move || {
        let hosts = bounded::read_file(HOSTS_PATH, HOSTS_BYTES_MAX).unwrap_or_default();
        (in_hosts(&String::from_utf8_lossy(&hosts), address), ResolverConfig::of_system())
    };
    match tokio::task::spawn_blocking(read_files).await {
        Ok((names, config)) if names.is_empty() => in_dns(&config, address).await,
        Ok((names, _)) => names,
        Err(_) => Vec::new(),
    }
}

fn in_hosts(hosts: &str, address: IpAddr) -> Vec<String> {
    let names = hosts.lines().filter_map(|line| {
        let mut words = line.split('#').next()?.split_whitespace();
        (words.next()?.parse() == Ok(address)).then_some(words)
    });
    names.flatten().map(str::to_owned).collect()
}

async fn in_dns(config: &ResolverConfig, address: IpAddr) -> Vec<String> {
    match ask_all(config, &reverse_name(address), TYPE::PTR).await {
        Ok(Answer::Names(names)) => names,
        _ => Vec::new(),
    }
}

/// The owner name of an address's PTR records (RFC 1035, section 3.5; RFC 3596, section 2.5).
fn reverse_name(address: IpAddr) -> String {
    match address {
        IpAddr::V4(address) => {
            let [a, b, c, d] = address.octets();
            format!("{d}.{c}.{b}.{a}.in-addr.arpa")
        }
        IpAddr::V6(address) => {
            let bytes = address.octets().into_iter().rev();
            let nibbles = bytes.map(|byte| format!("{:x}.{:x}.", byte & 0xf, byte >> 4));
            nibbles.chain(["ip6.arpa".to_owned()]).collect()
        }
    }
}

/// The targets of the PTR records in a response.
pub(super) fn targets(response: &Packet<'_>) -> Vec<String> {
    let targets = response.answers.iter().filter_map(|record| match &record.rdata {
        RData::PTR(target) => Some(target.0.to_string()),
        _ => None,
    });
    targets.collect()
}

#[cfg(test)]
mod tests {
    use simple_dns::rdata::PTR;
    use simple_dns::{CLASS, Name, ResourceRecord};
    use tokio::net::UdpSocket;

    use super::*;

    #[test]
    fn every_line_and_alias_of_the_hosts_file_counts() {
        let hosts = "10.0.0.1 a a.example # b\n10.0.0.11 c\n#10.0.0.1 d\n\n10.0.0.1\te";
        assert_eq!(in_hosts(hosts, [10, 0, 0, 1].into()), ["a", "a.example", "e"]);
    }

    #[test]
    fn an_ipv6_address_is_reversed_by_nibbles() {
        let name = reverse_name("2001:db8::1f".parse().expect("an address"));
        assert_eq!(name, format!("f.1.{}8.b.d.0.1.0.0.2.ip6.arpa", "0.".repeat(22)));
    }

    #[tokio::test]
    async fn every_ptr_record_is_returned() {
        let socket = UdpSocket::bind("127.0.0.1:0").await.expect("a port");
        let servers = vec![socket.local_addr().expect("bound")];
        let config = ResolverConfig { servers, ..ResolverConfig::parse("") };
        let serving = async {
            let mut bytes = [0; 512];
            let (length, from) = socket.recv_from(&mut bytes).await.expect("a query");
            let query = Packet::parse(&bytes[..length]).expect("a query");
            let question = &query.questions[0];
            assert_eq!(question.qname.to_string(), "4.3.2.10.in-addr.arpa");
            assert_eq!(question.qtype, TYPE::PTR.into());
            let mut response = Packet::new_reply(query.id());
            for target in ["a.one.test", "a.two.test"] {
                let data = RData::PTR(PTR(Name::new(target).expect("a name")));
                response.answers.push(ResourceRecord::new(
                    question.qname.clone(),
                    CLASS::IN,
                    60,
                    data,
                ));
            }
            let response = response.build_bytes_vec().expect("a packet");
            socket.send_to(&response, from).await.expect("sent");
        };
        let (names, ()) = tokio::join!(in_dns(&config, [10, 2, 3, 4].into()), serving);
        assert_eq!(names, ["a.one.test", "a.two.test"]);
    }
}
