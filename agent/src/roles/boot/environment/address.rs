//! Finds this container's externally reachable IP address in the kernel's network tables.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// The IPv4 address nearest to the default gateway, else the first global IPv6 address. Blocks.
pub fn own() -> Option<IpAddr> {
    let table = |name| std::fs::read_to_string(format!("/proc/net/{name}")).unwrap_or_default();
    let found = version_4(&table("fib_trie"), &table("route")).map(IpAddr::from);
    found.or_else(|| version_6(&table("if_inet6")).map(IpAddr::from))
}

fn version_4(trie: &str, routes: &str) -> Option<Ipv4Addr> {
    let gateway = gateway(routes).map_or(0, u32::from);
    // A leaf of the trie is an address on one line, and its routes on those that follow.
    let leaves = trie.split("|-- ").filter(|leaf| leaf.contains("/32 host LOCAL"));
    let local = leaves.filter_map(|leaf| leaf.lines().next()?.parse::<Ipv4Addr>().ok());
    let reachable = local.filter(|address| !address.is_loopback() && !address.is_link_local());
    reachable.min_by_key(|address| u32::from(*address) ^ gateway)
}

fn gateway(routes: &str) -> Option<Ipv4Addr> {
    routes.lines().find_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [_, "00000000", gateway, ..] => {
            Some(u32::from_str_radix(gateway, 16).ok()?.to_ne_bytes().into())
        }
        _ => None,
    })
}

fn version_6(addresses: &str) -> Option<Ipv6Addr> {
    const GLOBAL: &str = "00";
    addresses.lines().find_map(|line| match line.split_whitespace().collect::<Vec<_>>()[..] {
        [address, _, _, GLOBAL, ..] => u128::from_str_radix(address, 16).ok().map(Ipv6Addr::from),
        _ => None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_on_the_route_to_the_gateway_is_preferred() {
        let leaf = |address| format!("  |-- {address}\n     /32 host LOCAL\n");
        let trie = ["10.0.0.7", "127.0.0.1", "172.17.0.2"].map(leaf).concat()
            + "  |-- 172.17.0.0\n     /16 link UNICAST\n";
        let routes = format!("eth1\t00000000\t{:08X}\t0003\n", u32::from_ne_bytes([172, 17, 0, 1]));
        assert_eq!(version_4(&trie, &routes), Some(Ipv4Addr::new(172, 17, 0, 2)));
        assert_eq!(version_4(&trie, ""), Some(Ipv4Addr::new(10, 0, 0, 7)));
        assert_eq!(version_4(&leaf("127.0.0.1"), ""), None);
    }

    #[test]
    fn link_local_address_is_not_used_for_peers() {
        let table = "fe800000000000000000000000000001 02 40 20 80 eth0\n\
                     fd000000000000000000000000000005 02 40 00 80 eth0\n";
        assert_eq!(version_6(table).unwrap().to_string(), "fd00::5");
    }
}
