//! The sandbox as a router, with a subnet for each pod.
//!
//! A partition is a rule between two subnets, so it outlasts a change of address. Packets vanish
//! without an answer. The test itself reaches every pod at all times.

use std::fs;
use std::io::Write;
use std::net::Ipv4Addr;
use std::process::{Command, Stdio};

/// Where pods reach a server that the test runs, on any port.
pub const HOST: Ipv4Addr = Ipv4Addr::new(10, 96, 0, 1);

/// The network namespace of one pod, and its link to the router.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Link(u8);

pub(super) fn prepare() {
    ip(&[], &format!("link set lo up\naddress add {HOST}/32 dev lo"));
    fs::write("/proc/sys/net/ipv4/ip_forward", "1").unwrap();
    // Reverse-path filtering would turn a one-way cut into a two-way cut.
    for interface in ["all", "default"] {
        fs::write(format!("/proc/sys/net/ipv4/conf/{interface}/rp_filter"), "0").unwrap();
    }
}

impl Link {
    pub fn create(number: usize) -> Self {
        let link = Self(number.try_into().expect("at most 256 pods in a case"));
        let (name, gateway) = (link.namespace(), link.address(1));
        let commands = format!(
            "netns add {name}\nlink add name {name} type veth peer name eth0 netns {name}\n\
             address add {gateway}/24 dev {name}\nlink set {name} up"
        );
        ip(&[], &commands);
        link
    }

    pub fn namespace(self) -> String {
        format!("pod{}", self.0)
    }

    pub fn address(self, host: u8) -> Ipv4Addr {
        Ipv4Addr::new(10, 244, self.0, host)
    }

    /// Makes this the pod's only address.
    pub fn attach(self, host: u8) {
        let (address, gateway) = (self.address(host), self.address(1));
        let commands = format!(
            "link set lo up\nlink set eth0 up\naddress flush dev eth0\n\
             address add {address}/24 dev eth0\nroute replace default via {gateway}"
        );
        ip(&["-netns", &self.namespace()], &commands);
    }

    pub fn detach(self) {
        ip(&["-netns", &self.namespace()], "address flush dev eth0");
    }
}

/// Adds (`add`) or removes (`del`) the rules that drop packets from the first of a pair to the second.
pub(super) fn rules(verb: &str, pairs: &[(Link, Link)]) {
    let rule = |(from, to): &(Link, Link)| {
        let (from, to) = (from.namespace(), to.address(0));
        format!("rule {verb} priority 100 iif {from} to {to}/24 blackhole")
    };
    ip(&[], &pairs.iter().map(rule).collect::<Vec<_>>().join("\n"));
}

fn ip(options: &[&str], commands: &str) {
    let mut command = Command::new("ip");
    let mut ip = command.args(options).args(["-batch", "-"]).stdin(Stdio::piped()).spawn().unwrap();
    writeln!(ip.stdin.take().unwrap(), "{commands}").unwrap();
    assert!(ip.wait().unwrap().success(), "ip: {commands}");
}
