//! The settings of `/etc/resolv.conf`, with the defaults and limits of resolv.conf(5).

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;

const PATH: &str = "/etc/resolv.conf";
const FILE_BYTES_MAX: u64 = 64 << 10;

const PORT: u16 = 53;

const SERVERS_MAX: usize = 3;
/// The maximum number of search domains, as in Kubernetes.
const SEARCH_DOMAINS_MAX: usize = 32;
const NDOTS_MAX: usize = 15;
const ATTEMPTS_MAX: usize = 5;
const TIMEOUT_S_MAX: usize = 30;

/// Which name servers are queried, and for which names.
#[derive(Debug, PartialEq, Eq)]
pub struct ResolverConfig {
    /// The name servers to query; at least one.
    pub servers: Vec<SocketAddr>,
    /// Suffixes for relative names, without a final dot.
    pub search: Vec<String>,
    /// A name with at least this many dots is tried as it is before the search list.
    pub ndots: usize,
    /// Queries sent to each server for one name.
    pub attempts: usize,
    /// Time allowed for each query.
    pub timeout: Duration,
}

impl ResolverConfig {
    /// The system's settings, or the defaults when the file cannot be read.
    pub fn of_system() -> Self {
        let bytes = bounded::read_file(PATH, FILE_BYTES_MAX).unwrap_or_default();
        Self::parse(&String::from_utf8_lossy(&bytes))
    }

    /// Reads the text of the file. Lines that are not understood are ignored, as the C library ignores them.
    pub fn parse(text: &str) -> Self {
        let (servers, search, timeout) = (Vec::new(), Vec::new(), Duration::from_secs(5));
        let mut config = Self { servers, search, ndots: 1, attempts: 2, timeout };
        for line in text.lines() {
            let mut words =
                line.split_whitespace().take_while(|word| !word.starts_with(['#', ';']));
            match words.next() {
                Some("nameserver") => config.servers.extend(words.next().and_then(server)),
                Some("search" | "domain") => {
                    let domains = words.map(|domain| domain.trim_matches('.').to_owned());
                    let domains = domains.filter(|domain| !domain.is_empty());
                    config.search = domains.take(SEARCH_DOMAINS_MAX).collect();
                }
                Some("options") => words.for_each(|option| config.set_option(option)),
                _ => {}
            }
        }
        config.servers.truncate(SERVERS_MAX);
        if config.servers.is_empty() {
            config.servers.push((Ipv4Addr::LOCALHOST, PORT).into());
        }
        config
    }

    /// The absolute names to try for `name`, in order.
    pub fn candidates(&self, name: &str) -> Vec<String> {
        if name.ends_with('.') {
            return vec![name.trim_end_matches('.').to_owned()];
        }
        let mut names: Vec<_> =
            self.search.iter().map(|domain| format!("{name}.{domain}")).collect();
        let is_first = name.matches('.').count() >= self.ndots;
        names.insert(if is_first { 0 } else { names.len() }, name.to_owned());
        names
    }

    fn set_option(&mut self, option: &str) {
        let Some((name, value)) = option.split_once(':') else { return };
        let Ok(value) = value.parse::<usize>() else { return };
        match name {
            "ndots" => self.ndots = value.min(NDOTS_MAX),
            "attempts" => self.attempts = value.clamp(1, ATTEMPTS_MAX),
            "timeout" => self.timeout = Duration::from_secs(value.clamp(1, TIMEOUT_S_MAX) as u64),
            _ => {}
        }
    }
}

/// The address of a name server, without the zone of a link-local IPv6 address.
fn server(address: &str) -> Option<SocketAddr> {
    let address: IpAddr = address.split('%').next()?.parse().ok()?;
    Some((address, PORT).into())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resolv_conf_servers_and_options_are_parsed() {
        let text = "# local\nnameserver 10.0.0.2\nnameserver fe80::1%eth0\noptions edns0 timeout:1 attempts:9";
        let config = ResolverConfig::parse(text);
        assert_eq!(config.servers, ["10.0.0.2:53", "[fe80::1]:53"].map(|it| it.parse().unwrap()));
        assert_eq!((config.timeout.as_secs(), config.attempts), (1, ATTEMPTS_MAX));
        assert_eq!(ResolverConfig::parse("").servers, ["127.0.0.1:53".parse().unwrap()]);
    }

    #[test]
    fn ndots_orders_the_candidates_and_a_final_dot_disables_the_search() {
        let config = ResolverConfig::parse("domain old\nsearch x. y . # z\noptions ndots:2");
        assert_eq!(config.candidates("a.b"), ["a.b.x", "a.b.y", "a.b"]);
        assert_eq!(config.candidates("a.b.c"), ["a.b.c", "a.b.c.x", "a.b.c.y"]);
        assert_eq!(config.candidates("a.b."), ["a.b"]);
    }
}
