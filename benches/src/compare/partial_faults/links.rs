//! Faults of the peer network.
//!
//! Packets are dropped where they arrive. A sender's own firewall would report the drop to its TCP stack.

use std::time::Duration;

use anyhow::Result;

use super::lab::{Lab, MemberHost, PEER_PORT};

/// The time without a packet after which [`forget_idle_connections`] forgets a connection.
pub const FIREWALL_IDLE_MAX: Duration = Duration::from_secs(5);

/// Each direction of a slow link. The values alone need 41 kbit/s per follower.
const SLOW_LINK: &str = "tbf rate 64kbit burst 4kb latency 1s";

/// Makes connection tracking reject a connection whose handshake it has not seen.
const STRICT_TRACKING: &str = "echo 0 >/proc/sys/net/netfilter/nf_conntrack_tcp_loose";
const UNTRACKED: &str = "ct state invalid";

/// Drops the packets of the connections that the other members open to `faulty`.
pub fn block_inbound(faulty: &MemberHost) -> Result<()> {
    drop_at(faulty, &format!("tcp dport {PEER_PORT}"))
}

/// Drops the packets of the connections that `faulty` opens.
pub fn block_outbound(lab: &Lab, faulty: &MemberHost) -> Result<()> {
    drop_from(lab, faulty, &format!("tcp dport {PEER_PORT}"))
}

/// Drops all packets between `faulty` and the other members.
pub fn cut_off(lab: &Lab, faulty: &MemberHost) -> Result<()> {
    drop_at(faulty, "")?;
    drop_from(lab, faulty, "")
}

/// Limits the bandwidth of the link of `faulty`.
pub fn slow_down(lab: &Lab, faulty: &MemberHost) -> Result<()> {
    faulty.host.script(&format!("tc qdisc add dev peer root {SLOW_LINK}"))?;
    lab.switch.script(&format!("tc qdisc add dev peer{} root {SLOW_LINK}", faulty.number))
}

/// Drops the packets of the open connections of `faulty`. Tracking starts with the first rule that needs it, so these
/// connections are unknown to it.
pub fn kill_connections(lab: &Lab, faulty: &MemberHost) -> Result<()> {
    for member in &lab.members {
        member.host.script(STRICT_TRACKING)?;
    }
    drop_at(faulty, UNTRACKED)?;
    drop_from(lab, faulty, UNTRACKED)
}

/// From now on, drops the packets of a connection that has been idle for [`FIREWALL_IDLE_MAX`].
pub fn forget_idle_connections(member: &MemberHost) -> Result<()> {
    let idle_s = FIREWALL_IDLE_MAX.as_secs();
    member.host.script(&format!(
        "{STRICT_TRACKING}
         echo {idle_s} >/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_established"
    ))?;
    drop_at(member, UNTRACKED)
}

fn drop_from(lab: &Lab, sender: &MemberHost, condition: &str) -> Result<()> {
    let condition = format!("ip saddr {} {condition}", sender.peer_ip());
    let mut receivers = lab.members.iter().filter(|member| member.number != sender.number);
    receivers.try_for_each(|receiver| drop_at(receiver, &condition))
}

fn drop_at(receiver: &MemberHost, condition: &str) -> Result<()> {
    receiver.host.script(&format!(
        "nft 'add table ip fault
              add chain ip fault input {{ type filter hook input priority 0; }}
              add rule ip fault input iifname peer {condition} drop'"
    ))
}
