//! The rows of the case: which fault hits which member.

use std::fmt;
use std::time::Duration;

/// A fault that recurs begins this often.
pub const RECURRENCE_PERIOD: Duration = Duration::from_secs(15);

/// The row of a fault that recurs lasts this many times `--fault-seconds`.
const RECURRING_LENGTH_FACTOR: u32 = 3;

const VALUE_BYTES: usize = 256;

/// A value that fills two packets and part of a third.
const LARGE_VALUE_BYTES: usize = 4000;

/// One of a member's two disks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Disk {
    /// Holds `--wal-dir`.
    Log,
    /// Holds `--data-dir`.
    Database,
}

impl Disk {
    /// The name of the mount point, and part of a row's name.
    pub fn name(self) -> &'static str {
        match self {
            Self::Log => "log",
            Self::Database => "database",
        }
    }
}

/// A fault that lasts or recurs until the row ends. Network faults affect only the traffic between members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Every write to the disk blocks.
    HungDisk(Disk),
    /// The disk completes writes only once per second.
    SlowDisk(Disk),
    /// The disk has no free space.
    FullDisk(Disk),
    /// Connections to the member's peer port lose all packets. The connections that the member opens work.
    NoInbound,
    /// The connections that the member opens lose all packets.
    NoOutbound,
    /// All packets to and from the member are lost.
    CutOff,
    /// The member's link has less bandwidth than the writes need.
    SlowLink,
    /// A firewall forgets the member's open connections, and drops their packets. New connections work.
    DeadConnections,
    /// Firewalls between all members forget idle connections, and the client has just been idle.
    IdleFirewall,
    /// The member's process is stopped most of the time.
    LittleCpu,
    /// The block device below both disks pauses again and again, as a SAN or a cloud volume does.
    PausingVolume,
    /// All packets between all members are lost for some seconds, again and again.
    BlinkingNetwork,
    /// The member's link loses the packets of full size, as after a wrong MTU. Small packets pass.
    MtuBlackHole,
    /// The member's link loses packets at random.
    LossyLink,
}

impl Fault {
    /// How long the clients make calls during the fault.
    pub fn length(self, fault_seconds: u64) -> Duration {
        let length = Duration::from_secs(fault_seconds);
        if self.recurs() { length * RECURRING_LENGTH_FACTOR } else { length }
    }

    /// How often the fault begins within `length`.
    pub fn episodes(self, length: Duration) -> u32 {
        if self.recurs() { length.div_duration_f64(RECURRENCE_PERIOD).ceil() as u32 } else { 1 }
    }

    /// The size of each put's value.
    pub fn value_bytes(self) -> usize {
        if self == Self::MtuBlackHole { LARGE_VALUE_BYTES } else { VALUE_BYTES }
    }

    /// Whether the puts of the client with all endpoints have limits of their own, on failures and pauses. These limits
    /// assume a fault that takes effect once, at a known time: not again later, and not packet by packet.
    pub fn has_put_limits(self) -> bool {
        !self.recurs() && !matches!(self, Self::MtuBlackHole | Self::LossyLink)
    }

    fn recurs(self) -> bool {
        matches!(self, Self::PausingVolume | Self::BlinkingNetwork)
    }
}

/// The faulty member's role when the fault begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Follower,
    Leader,
}

/// One line of the table. It displays as its name in `--faults`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Row {
    /// What goes wrong.
    pub fault: Fault,
    /// The member that has the fault, and whose health is reported.
    pub role: Role,
}

/// The rows whose names contain one of `patterns`, or all rows if there is no pattern.
pub fn selected(patterns: &[String]) -> Vec<Row> {
    let is_selected = |row: &Row| {
        patterns.is_empty() || patterns.iter().any(|pattern| row.to_string().contains(pattern))
    };
    all().into_iter().filter(is_selected).collect()
}

fn all() -> Vec<Row> {
    let mut faults = Vec::new();
    for disk_fault in [Fault::HungDisk, Fault::SlowDisk, Fault::FullDisk] {
        faults.extend([Disk::Log, Disk::Database].map(disk_fault));
    }
    faults.extend([Fault::NoInbound, Fault::NoOutbound, Fault::CutOff, Fault::SlowLink]);
    faults.extend([Fault::LittleCpu, Fault::DeadConnections]);
    faults.extend([Fault::MtuBlackHole, Fault::LossyLink, Fault::PausingVolume]);
    let mut rows = Vec::new();
    for fault in faults {
        rows.extend([Role::Follower, Role::Leader].map(|role| Row { fault, role }));
    }
    rows.push(Row { fault: Fault::BlinkingNetwork, role: Role::Leader });
    rows.push(Row { fault: Fault::IdleFirewall, role: Role::Follower });
    rows
}

impl fmt::Display for Row {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.fault {
            Fault::HungDisk(disk) => write!(out, "hung-{}", disk.name()),
            Fault::SlowDisk(disk) => write!(out, "slow-{}", disk.name()),
            Fault::FullDisk(disk) => write!(out, "full-{}", disk.name()),
            Fault::NoInbound => out.write_str("no-inbound"),
            Fault::NoOutbound => out.write_str("no-outbound"),
            Fault::CutOff => out.write_str("cut-off"),
            Fault::SlowLink => out.write_str("slow-link"),
            Fault::DeadConnections => out.write_str("dead-connections"),
            Fault::IdleFirewall => out.write_str("idle-firewall"),
            Fault::LittleCpu => out.write_str("little-cpu"),
            Fault::PausingVolume => out.write_str("pausing-volume"),
            Fault::BlinkingNetwork => out.write_str("blinking-network"),
            Fault::MtuBlackHole => out.write_str("mtu-black-hole"),
            Fault::LossyLink => out.write_str("lossy-link"),
        }?;
        match self.role {
            Role::Follower => out.write_str("-follower"),
            Role::Leader => out.write_str("-leader"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_name_selects_only_its_row() {
        for row in selected(&[]) {
            assert_eq!(selected(&[row.to_string()]), [row]);
        }
    }

    #[test]
    fn parts_of_names_select_several_rows() {
        let rows = selected(&["cut-off-l".to_owned(), "hung-log".to_owned()]);
        let names: Vec<_> = rows.iter().map(Row::to_string).collect();
        assert_eq!(names, ["hung-log-follower", "hung-log-leader", "cut-off-leader"]);
    }
}
