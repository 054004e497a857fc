//! The faults: what each does to the cluster, and how it ends.

mod bit_flip;
pub mod lasting;
pub mod recurring;
pub mod schedule;

use std::fs;
use std::time::Duration;

use crate::cluster::{Cluster, WITNESS_VOLUME};
use crate::damage::{Damage, LossKind};
use crate::machine::disk::Disks;
use crate::machine::image::Image;
use crate::machine::network::{MachineId, State};
use crate::server::{Role, Server};
use crate::{backup_store, operator};

const UNMOUNTED_VOLUME: &str = "unmounted";

/// The longest fsync that counts as harmless.
pub const HARMLESS_SYNC_MAX: Duration = Duration::from_millis(700);

type Machines = Vec<MachineId>;
type Directions = Vec<(MachineId, MachineId)>;

#[derive(Clone, Debug)]
pub enum Fault {
    /// No packets pass between the two groups.
    Partition(Machines, Machines),
    /// Packets from the first group to the second are dropped.
    OneWayPartition(Machines, Machines),
    /// No packets pass between any two servers. Clients still reach them.
    PeerNetworkDown,
    /// The machine's links to other servers drop large packets in both directions, as after a wrong MTU.
    MtuBlackHole(MachineId),
    /// The links between the two groups drop large packets.
    BlackHoleBetween(Machines, Machines),
    /// Every packet between the two groups is this late.
    Distance(Machines, Machines, Duration),
    Delay(MachineId, Duration),
    /// Every packet from the first machine to the second is this late.
    SlowLink(MachineId, MachineId, Duration),
    ResetConnections(MachineId),
    /// The machine's connections to other servers die silently. They fail only when the fault ends, so members cannot
    /// rely on TCP keepalive.
    DeadConnections(MachineId),
    /// Connections between servers die in the same way once they have been idle for this long.
    ForgetfulFirewall(Duration),
    DnsDown,
    WitnessDown,
    /// The witness's file is deleted.
    WitnessWiped,
    OrchestratorDown,
    BackupStoreDown,
    /// The newest backup is damaged.
    DamageBackup,
    Kill(Machines),
    /// SIGTERM.
    Stop(Machines),
    PowerCut(Machines),
    /// SIGSTOP: the monotonic clock keeps running.
    Pause(MachineId),
    /// The machine sleeps, and its monotonic clock stands still.
    Suspend(MachineId),
    /// The process runs for one tick in each period of this length, as under a CPU quota.
    LittleCpu(MachineId, Duration),
    /// The wall clock jumps by this many seconds, and back.
    ClockJump(MachineId, i64),
    SlowDisk(Machines, Disks, Duration),
    HungDisk(Machines, Disks),
    FullDisk(Machines, Disks),
    /// Every fsync fails.
    FailingDisk(MachineId),
    /// With `--wal-dir`, each machine loses either disk or both.
    WipeDisk(Machines),
    /// When the fault ends, the disk is reverted to its state at the beginning.
    RollBackDisk(MachineId),
    /// Copies of the disks are started on other machines.
    CopyDisk(Machines),
    /// Two members run with each other's disk.
    SwapDisks(MachineId, MachineId),
    FlipBit(MachineId),
    NewAddress(Machines),
    SwapAddresses(MachineId, MachineId),
    ScaleOut(usize),
    ScaleIn(Machines),
    MoveLeader(MachineId),
    /// An operator removes a member that is still wanted, with a request to the server `at`.
    RemoveMember {
        whom: MachineId,
        at: MachineId,
    },
}

/// Ends a fault.
pub type Repair = Box<dyn FnOnce(&mut Cluster, &mut Damage)>;

impl Fault {
    /// The name of the variant.
    pub fn kind(&self) -> String {
        format!("{self:?}").split(['(', ' ']).next().unwrap_or_default().to_owned()
    }

    /// The machines whose processes are down while the fault lasts.
    pub fn stopped_machines(&self) -> Machines {
        match self {
            Self::Kill(ids) | Self::PowerCut(ids) | Self::WipeDisk(ids) | Self::NewAddress(ids) => {
                ids.clone()
            }
            Self::SwapAddresses(one, other) => vec![*one, *other],
            _ => Vec::new(),
        }
    }

    /// Whether the cluster must accept writes while the fault lasts. Some of these act only when they begin.
    pub fn is_harmless(&self) -> bool {
        use Fault::*;
        match self {
            SlowDisk(_, _, by) => *by <= HARMLESS_SYNC_MAX,
            ClockJump(..) | WitnessDown | OrchestratorDown | ResetConnections(_)
            | MoveLeader(_) | BackupStoreDown | DamageBackup => true,
            _ => false,
        }
    }

    /// Whether a member's response to another member may be late or lost, although both run and no partition divides them.
    pub fn delays_responses(&self) -> bool {
        use Fault::*;
        matches!(
            self,
            Delay(..)
                | SlowLink(..)
                | MtuBlackHole(_)
                | BlackHoleBetween(..)
                | Distance(..)
                | DeadConnections(_)
                | ForgetfulFirewall(_)
                | LittleCpu(..)
        )
    }

    /// Whether the fault only keeps processes from running.
    pub fn is_outage(&self) -> bool {
        use Fault::*;
        matches!(self, Kill(_) | Stop(_) | PowerCut(_) | Pause(_) | Suspend(_))
    }

    /// Whether the fault keeps exactly one process from running.
    pub fn is_single_outage(&self) -> bool {
        use Fault::*;
        match self {
            Kill(ids) | Stop(ids) | PowerCut(ids) => ids.len() == 1,
            other => other.is_outage(),
        }
    }

    pub fn inject(self, cluster: &mut Cluster, damage: &mut Damage) -> Repair {
        match self {
            Self::Partition(one, other) => block(cluster, both_ways(&one, &other)),
            Self::OneWayPartition(from, to) => block(cluster, pairs(&from, &to)),
            Self::PeerNetworkDown => {
                let servers: Machines = (0..cluster.servers.len()).collect();
                let mut links = pairs(&servers, &servers);
                links.retain(|(from, to)| from != to);
                block(cluster, links)
            }
            Self::MtuBlackHole(id) => {
                let others: Machines = (0..cluster.servers.len()).filter(|it| *it != id).collect();
                Self::BlackHoleBetween(vec![id], others).inject(cluster, damage)
            }
            Self::BlackHoleBetween(one, other) => {
                list(cluster, both_ways(&one, &other), |network| &mut network.mtu_black_holes)
            }
            Self::Distance(one, other, delay) => set(cluster, delay, move |it, delay| {
                let links = both_ways(&one, &other).into_iter();
                it.network.lock().link_delays.extend(links.map(|link| (link, delay)));
            }),
            Self::Delay(id, delay) => {
                set(cluster, delay, move |it, delay| it.network.lock().interface(id).delay = delay)
            }
            Self::ResetConnections(id) => {
                cluster.network.lock().reset_connections(id);
                nothing()
            }
            Self::SlowLink(from, to, delay) => set(cluster, delay, move |it, delay| {
                it.network.lock().link_delays.insert((from, to), delay);
            }),
            Self::DeadConnections(id) => {
                cluster.network.lock().kill_connections(id);
                Box::new(|cluster, _| cluster.network.lock().time_out_dead_connections())
            }
            Self::ForgetfulFirewall(idle_max) => {
                cluster.network.lock().firewall_idle_max = Some(idle_max);
                Box::new(|cluster, _| {
                    let mut network = cluster.network.lock();
                    network.firewall_idle_max = None;
                    network.time_out_dead_connections();
                })
            }
            Self::DnsDown => {
                set(cluster, true, |it, is_down| it.network.lock().is_dns_down = is_down)
            }
            Self::WitnessDown => set(cluster, true, |_, is_down| {
                let (from, to) = if is_down {
                    (WITNESS_VOLUME, UNMOUNTED_VOLUME)
                } else {
                    (UNMOUNTED_VOLUME, WITNESS_VOLUME)
                };
                // Fails only if an overlapping fault has done the same.
                let _ = fs::rename(from, to);
            }),
            Self::WitnessWiped => {
                Image::default().write_to(WITNESS_VOLUME.as_ref());
                fs::create_dir(WITNESS_VOLUME).expect("the simulator's directory is writable");
                nothing()
            }
            Self::OrchestratorDown => {
                set(cluster, true, |it, is_down| it.is_orchestrator_down = is_down)
            }
            Self::BackupStoreDown => {
                set(cluster, true, |_, is_down| backup_store::set_down(is_down))
            }
            Self::DamageBackup => {
                backup_store::damage_newest();
                nothing()
            }
            Self::Kill(ids) => outage(cluster, ids, Server::kill),
            Self::Stop(ids) => outage(cluster, ids, Server::terminate),
            Self::PowerCut(ids) => outage(cluster, ids, Server::cut_power),
            Self::Pause(id) => pause(cluster, id, 0),
            Self::Suspend(id) => pause(cluster, id, 1),
            Self::LittleCpu(id, period) => {
                set(cluster, Some(period), move |it, period| it.servers[id].cpu_period = period)
            }
            Self::ClockJump(id, seconds) => set(cluster, seconds, move |it, seconds| {
                it.servers[id].hardware.clock_error_s.set(seconds)
            }),
            Self::SlowDisk(ids, disks, by) => set(cluster, by, move |it, by| {
                ids.iter().for_each(|id| it.servers[*id].hardware.disk.set_slowness(disks, by))
            }),
            Self::HungDisk(ids, disks) => set(cluster, true, move |it, is_hung| {
                ids.iter().for_each(|id| it.servers[*id].hardware.disk.set_hung(disks, is_hung))
            }),
            Self::FullDisk(ids, disks) => set(cluster, true, move |it, is_full| {
                ids.iter().for_each(|id| it.servers[*id].hardware.disk.set_full(disks, is_full))
            }),
            Self::FailingDisk(id) => {
                set(cluster, true, move |it, fails| it.servers[id].hardware.disk.set_failing(fails))
            }
            Self::WipeDisk(ids) => {
                ids.iter().for_each(|id| damage.lose(*id, LossKind::Destroyed));
                outage(cluster, ids, Server::wipe_a_disk)
            }
            Self::RollBackDisk(id) => {
                let (image, revision) = (cluster.servers[id].image(), damage.durable.of(id));
                Box::new(move |cluster, damage| {
                    damage.lose(id, LossKind::Silent);
                    damage.durable.set(id, Some(revision));
                    cluster.servers[id].replace_disk(&image);
                })
            }
            Self::CopyDisk(ids) => copy(cluster, damage, &ids),
            Self::SwapDisks(one, other) => {
                set(cluster, (), move |it, ()| it.swap_disks(one, other))
            }
            Self::FlipBit(id) => {
                let (revision, loss) =
                    (damage.durable.of(id), bit_flip::flip(&mut cluster.servers[id]));
                damage.lose(id, loss);
                damage.durable.set(id, (loss == LossKind::Silent).then_some(revision));
                outage(cluster, vec![id], Server::kill)
            }
            Self::NewAddress(ids) => {
                let addresses = ids.iter().map(|_| cluster.unused_address()).collect();
                readdress(cluster, damage, ids, addresses)
            }
            Self::SwapAddresses(one, other) => {
                let addresses = vec![cluster.ip(other), cluster.ip(one)];
                readdress(cluster, damage, vec![one, other], addresses)
            }
            Self::ScaleOut(count) => {
                (0..count).for_each(|_| _ = cluster.add_member());
                nothing()
            }
            Self::ScaleIn(ids) => {
                operator::scale_in(cluster, &ids);
                nothing()
            }
            Self::MoveLeader(to) => {
                cluster.leader().into_iter().for_each(|id| {
                    operator::move_leader(&cluster.servers[id], &cluster.servers[to])
                });
                nothing()
            }
            Self::RemoveMember { whom, at } => {
                damage.lose(whom, LossKind::Removed);
                operator::remove(&cluster.servers[at], &cluster.servers[whom]);
                nothing()
            }
        }
    }
}

fn nothing() -> Repair {
    Box::new(|_, _| ())
}

/// Applies `value` now, and the default value when the fault ends.
fn set<T: Default>(
    cluster: &mut Cluster,
    value: T,
    apply: impl Fn(&mut Cluster, T) + 'static,
) -> Repair {
    apply(cluster, value);
    Box::new(move |cluster, _| apply(cluster, T::default()))
}

fn pairs(from: &[MachineId], to: &[MachineId]) -> Directions {
    from.iter().flat_map(|from| to.iter().map(|to| (*from, *to))).collect()
}

fn both_ways(one: &[MachineId], other: &[MachineId]) -> Directions {
    [pairs(one, other), pairs(other, one)].concat()
}

fn block(cluster: &Cluster, directions: Directions) -> Repair {
    list(cluster, directions, |network| &mut network.blocked)
}

/// Adds `directions` to one of the network's lists until the fault ends.
fn list(
    cluster: &Cluster,
    directions: Directions,
    of: fn(&mut State) -> &mut Directions,
) -> Repair {
    of(&mut cluster.network.lock()).extend(&directions);
    Box::new(move |cluster, _| {
        let mut network = cluster.network.lock();
        let listed = of(&mut network);
        for direction in directions {
            listed.iter().position(|it| *it == direction).map(|at| listed.swap_remove(at));
        }
    })
}

/// Ends the processes with `end`, and keeps them from starting.
fn outage(cluster: &mut Cluster, ids: Machines, end: impl Fn(&mut Server)) -> Repair {
    for id in &ids {
        cluster.servers[*id].outages += 1;
        end(&mut cluster.servers[*id]);
        if cluster.setup.restarts_at_once {
            cluster.servers[*id].skip_restart_pause();
        }
    }
    Box::new(move |cluster, _| ids.iter().for_each(|id| cluster.servers[*id].outages -= 1))
}

fn pause(cluster: &mut Cluster, id: MachineId, suspensions: usize) -> Repair {
    cluster.servers[id].pauses += 1;
    cluster.servers[id].suspensions += suspensions;
    Box::new(move |cluster, _| {
        cluster.servers[id].pauses -= 1;
        cluster.servers[id].suspensions -= suspensions;
    })
}

fn copy(cluster: &mut Cluster, damage: &mut Damage, originals: &[MachineId]) -> Repair {
    let mut start = |original: &MachineId| {
        let (name, image) =
            (cluster.servers[*original].name.clone(), cluster.servers[*original].image());
        let id = cluster.add_server(format!("c{}", cluster.servers.len()), name, Role::Copy);
        cluster.servers[id].replace_disk(&image);
        damage.copied(id, *original);
        id
    };
    let copies: Machines = originals.iter().map(&mut start).collect();
    Box::new(move |cluster, _| copies.into_iter().for_each(|id| cluster.retire(id)))
}

fn readdress(
    cluster: &mut Cluster,
    damage: &mut Damage,
    ids: Machines,
    addresses: Vec<std::net::IpAddr>,
) -> Repair {
    let repair = outage(cluster, ids.clone(), Server::cut_power);
    ids.iter().zip(addresses).for_each(|(id, ip)| cluster.network.lock().interface(*id).ip = ip);
    cluster.publish_addresses();
    if !cluster.setup.uses_names {
        damage.moved();
    }
    repair
}
