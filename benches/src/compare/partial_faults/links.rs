//! Faults of the peer network.
//!
//! Packets are dropped where they arrive. A sender's own firewall would report the drop to its TCP stack.

use std::path::Path;
use std::time::Duration;

use anyhow::Result;

use super::host::Guard;
use super::lab::{Lab, MemberHost, PEER_PORT};

/// The time without a packet after which [`forget_idle_connections`] forgets a connection.
pub const FIREWALL_IDLE_MAX: Duration = Duration::from_secs(5);

/// Each direction of a slow link. The values alone need 72 kbit/s per follower.
const SLOW_LINK: &str = "tbf rate 64kbit burst 4kb latency 1s";

/// The links' MTU is 1500 bytes.
const LARGE_PACKETS: &str = "meta length > 1400";

/// Matches 30% of the packets.
const RANDOM_PACKETS: &str = "numgen random mod 100 < 30";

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
    drop_both_ways(lab, faulty, "")
}

/// Drops the large packets between `faulty` and the other members.
pub fn drop_large_packets(lab: &Lab, faulty: &MemberHost) -> Result<()> {
    drop_both_ways(lab, faulty, LARGE_PACKETS)
}

/// Drops a share of the packets between `faulty` and the other members.
pub fn drop_random_packets(lab: &Lab, faulty: &MemberHost) -> Result<()> {
    drop_both_ways(lab, faulty, RANDOM_PACKETS)
}

/// Makes new connections send packets no larger than the MTU. A veth link otherwise carries up to 64 KiB as one packet.
pub fn disable_segmentation_offload(member: &MemberHost) -> Result<()> {
    member.host.script("ip link set peer gso_max_segs 1")
}

/// Drops all packets between all members until the guards are dropped.
pub fn cut_all(lab: &Lab) -> Result<Vec<Guard>> {
    let (cut, restore) = (drop_command(""), "nft flush table ip fault");
    lab.members.iter().map(|member| member.host.guard(Path::new("/"), &cut, restore)).collect()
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
    drop_both_ways(lab, faulty, UNTRACKED)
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

fn drop_both_ways(lab: &Lab, member: &MemberHost, condition: &str) -> Result<()> {
    drop_at(member, condition)?;
    drop_from(lab, member, condition)
}

fn drop_from(lab: &Lab, sender: &MemberHost, condition: &str) -> Result<()> {
    let condition = format!("ip saddr {} {condition}", sender.peer_ip());
    let mut receivers = lab.members.iter().filter(|member| member.number != sender.number);
    receivers.try_for_each(|receiver| drop_at(receiver, &condition))
}

fn drop_at(receiver: &MemberHost, condition: &str) -> Result<()> {
    receiver.host.script(&drop_command(condition))
}

fn drop_command(condition: &str) -> String {
    format!(
        "nft 'add table ip fault
              add chain ip fault input {{ type filter hook input priority 0; }}
              add rule ip fault input iifname peer {condition} drop'"
    )
}
