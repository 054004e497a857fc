//! TCP and DNS between machines.
//!
//! Members draw conclusions from how a connection fails, so failures look as they do on Linux: only a machine that is
//! on and reachable refuses or resets a connection. A partition or a power cut causes silence, and segments are
//! retransmitted with exponential backoff.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::task::Waker;
use std::time::Duration;

use bytes::{Bytes, BytesMut};
use host::net::{SimulatedListener, SimulatedStream};
use parking_lot::{Mutex, MutexGuard};
use tokio::time::sleep;

use super::clock::{self, TICK};
use super::socket::{Listener, Stream};

/// Linux's shortest and longest retransmission timeouts.
const RETRANSMIT_MIN: Duration = Duration::from_millis(200);
const RETRANSMIT_MAX: Duration = Duration::from_secs(120);

/// How often a SYN is sent, with pauses that double from one second.
const SYN_ATTEMPTS: u32 = 7;

/// How long a lookup takes to fail while DNS is down.
const DNS_TIMEOUT: Duration = Duration::from_secs(5);

/// A member trusts only a refusal that has come from the kernel.
const ECONNREFUSED: i32 = 111;

/// The most data in a packet that passes an MTU black hole.
pub const SMALL_PACKET_BYTES_MAX: usize = 1400;

/// The number of a machine.
pub type MachineId = usize;

/// The clients' machine. Servers are numbered from 0.
pub const CLIENT_MACHINE: MachineId = MachineId::MAX;

/// The machine of the client whose address may have a rate limit.
pub const LIMITED_CLIENT_MACHINE: MachineId = MachineId::MAX - 1;

/// The network; cloning shares it.
#[derive(Clone, Default)]
pub struct Network(Arc<Mutex<State>>);

#[derive(Default)]
pub struct State {
    pub interfaces: BTreeMap<MachineId, Interface>,
    /// The directions in which packets are dropped. One may be listed several times.
    pub blocked: Vec<(MachineId, MachineId)>,
    /// The delay of every packet in one direction between two machines.
    pub link_delays: BTreeMap<(MachineId, MachineId), Duration>,
    /// A firewall between the servers forgets a connection that is idle for this long.
    pub firewall_idle_max: Option<Duration>,
    /// The directions in which large packets are dropped. One may be listed several times.
    pub mtu_black_holes: Vec<(MachineId, MachineId)>,
    /// The connections whose packets are dropped in both directions.
    dead: BTreeSet<u64>,
    pub names: BTreeMap<String, IpAddr>,
    pub is_dns_down: bool,
    /// The throughput of each connection in each direction; `None` for no limit.
    pub link_bytes_per_s: Option<u32>,
    /// Some reads and writes happen late.
    pub is_overloaded: bool,
    pub(super) listeners: BTreeMap<(MachineId, u16), Backlog>,
    /// The connecting end and the accepting end.
    pub(super) connections: BTreeMap<u64, [End; 2]>,
    /// The connections that have segments in flight.
    pub(super) sending: BTreeSet<u64>,
    connections_opened: u64,
    /// What servers have written to each other. The simulation empties this list in every tick.
    pub written: Vec<Written>,
}

/// The bytes of one write to a socket.
pub struct Written {
    pub connection: u64,
    /// 0 for the end that has connected.
    pub side: usize,
    pub machine: MachineId,
    pub bytes: Bytes,
}

/// A machine's attachment to the network.
pub struct Interface {
    pub ip: IpAddr,
    pub is_up: bool,
    /// The most by which a packet from or to the machine is delayed.
    pub delay: Duration,
}

/// The connections that a listener has not accepted yet.
#[derive(Default)]
pub(super) struct Backlog {
    pub connections: VecDeque<u64>,
    pub acceptor: Option<Waker>,
}

/// One end of a connection.
pub(super) struct End {
    pub machine: MachineId,
    pub address: SocketAddr,
    /// A process holds the socket.
    pub is_open: bool,
    pub is_reset: bool,
    pub has_sent_fin: bool,
    pub has_received_fin: bool,
    pub received: BytesMut,
    /// Segments in flight, each with the earliest time of its arrival.
    pub sent: VecDeque<(Duration, Segment)>,
    pub reader: Option<Waker>,
    pub writer: Option<Waker>,
    retransmit_after: Duration,
    /// When a link with limited throughput has transmitted the data in flight.
    busy_until: Duration,
    /// When the connection was opened, or a segment from this end last arrived.
    active_at: Duration,
}

pub(super) enum Segment {
    Data(BytesMut),
    Fin,
    Reset,
}

impl Network {
    pub fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock()
    }

    pub fn listen(
        &self,
        machine: MachineId,
        address: SocketAddr,
    ) -> io::Result<Box<dyn SimulatedListener>> {
        let mut state = self.lock();
        if state.listeners.contains_key(&(machine, address.port())) {
            return Err(io::ErrorKind::AddrInUse.into());
        }
        state.listeners.insert((machine, address.port()), Backlog::default());
        Ok(Box::new(Listener { network: self.clone(), machine, address }))
    }

    pub async fn connect(
        self,
        machine: MachineId,
        remote: SocketAddr,
    ) -> io::Result<Box<dyn SimulatedStream>> {
        for attempt in 0..SYN_ATTEMPTS {
            let delay = self.lock().delay(machine, remote.ip());
            sleep(2 * (TICK + delay)).await;
            let answer = self.lock().handshake(machine, remote);
            match answer {
                Some(connection) => return Ok(Box::new(Stream::new(self, connection?, 0))),
                None => sleep(Duration::from_secs(1 << attempt)).await,
            }
        }
        Err(io::ErrorKind::TimedOut.into())
    }

    pub async fn look_up(self, name: String, port: u16) -> io::Result<Vec<SocketAddr>> {
        let is_down = self.lock().is_dns_down;
        sleep(if is_down { DNS_TIMEOUT } else { TICK }).await;
        let ip = self.lock().names.get(&name).copied().filter(|_| !is_down);
        let ip = ip.ok_or_else(|| io::Error::other("failed to lookup address information"))?;
        Ok(vec![SocketAddr::new(ip, port)])
    }
}

impl State {
    pub fn interface(&mut self, machine: MachineId) -> &mut Interface {
        self.interfaces.get_mut(&machine).expect("every machine has an interface")
    }

    /// Delivers the segments that are due, and passes the data among them to `observe`.
    pub fn deliver(&mut self, mut observe: impl FnMut(&[u8])) {
        for id in std::mem::take(&mut self.sending) {
            for side in 0..2 {
                while self.deliver_one(id, side, &mut observe) {}
            }
            if self
                .connections
                .get(&id)
                .is_some_and(|ends| ends.iter().any(|end| !end.sent.is_empty()))
            {
                self.sending.insert(id);
            }
        }
    }

    /// Resets all connections of a machine at both ends, as a firewall that has lost its state does.
    pub fn reset_connections(&mut self, machine: MachineId) {
        let affected = self
            .connections
            .values_mut()
            .filter(|ends| ends.iter().any(|end| end.machine == machine));
        affected.flatten().for_each(End::reset);
    }

    /// Drops all further packets of the connections between `machine` and other servers. New connections work.
    pub fn kill_connections(&mut self, machine: MachineId) {
        for (id, ends) in &self.connections {
            if is_between_servers(ends) && ends.iter().any(|end| end.machine == machine) {
                self.dead.insert(*id);
            }
        }
    }

    /// Fails the dead connections at both ends, as TCP keepalive does in the end.
    pub fn time_out_dead_connections(&mut self) {
        for id in std::mem::take(&mut self.dead) {
            self.connections.get_mut(&id).into_iter().flatten().for_each(End::reset);
        }
    }

    /// Takes a machine off the network. What it has not delivered yet is lost.
    pub fn power_off(&mut self, machine: MachineId) {
        self.interface(machine).is_up = false;
        let own = self.connections.values_mut().flatten().filter(|end| end.machine == machine);
        own.for_each(End::reset);
    }

    /// Closes the sockets that a dead process has left open.
    pub fn close_all(&mut self, machine: MachineId) {
        self.listeners.retain(|(owner, _), _| *owner != machine);
        let own = |(id, ends): (&u64, &[End; 2])| {
            [0, 1].map(|side| (ends[side].machine == machine).then_some((*id, side)))
        };
        let own: Vec<_> = self.connections.iter().flat_map(own).flatten().collect();
        own.into_iter().for_each(|(id, side)| self.close(id, side));
    }

    /// Whether a process still holds either end of the connection.
    pub fn is_open(&self, connection: u64) -> bool {
        self.connections.contains_key(&connection)
    }

    pub(super) fn send(&mut self, id: u64, side: usize, segment: Segment) {
        let ends = &self.connections[&id];
        if let Segment::Data(bytes) = &segment
            && is_between_servers(ends)
        {
            let (machine, bytes) = (ends[side].machine, Bytes::copy_from_slice(bytes));
            self.written.push(Written { connection: id, side, machine, bytes });
        }
        let mut due = clock::now() + self.delay(ends[side].machine, ends[1 - side].address.ip());
        let bytes_per_s = self.link_bytes_per_s;
        let End { sent, busy_until, .. } = &mut self.ends(id)[side];
        if let (Some(bytes_per_s), Segment::Data(bytes)) = (bytes_per_s, &segment) {
            *busy_until = clock::now().max(*busy_until)
                + Duration::from_secs(bytes.len() as u64) / bytes_per_s;
            // Delivery at the end of this tick takes one tick already.
            due = due.max(busy_until.saturating_sub(TICK));
        }
        match (sent.back_mut(), segment) {
            (Some((at, Segment::Data(last))), Segment::Data(more)) if *at >= due => {
                last.unsplit(more)
            }
            (_, segment) => sent.push_back((due, segment)),
        }
        self.sending.insert(id);
    }

    /// Closes a socket as `close(2)` does: with unread data, by a reset.
    pub(super) fn close(&mut self, id: u64, side: usize) {
        let Some([first, second]) = self.connections.get_mut(&id) else { return };
        let (own, other) = if side == 0 { (first, second) } else { (second, first) };
        if !std::mem::take(&mut own.is_open) {
            return;
        }
        if !other.is_open {
            self.connections.remove(&id);
        } else if !own.is_reset {
            let last = if own.received.is_empty() { Segment::Fin } else { Segment::Reset };
            self.send(id, side, last);
        }
    }

    pub(super) fn ends(&mut self, id: u64) -> &mut [End; 2] {
        self.connections.get_mut(&id).expect("a connection exists while one end is open")
    }

    /// The machine that a packet from `from` to `ip` reaches.
    fn route(&self, from: MachineId, ip: IpAddr) -> Option<MachineId> {
        let (to, _) = self.interfaces.iter().find(|(_, it)| it.ip == ip && it.is_up)?;
        (!self.blocked.contains(&(from, *to))).then_some(*to)
    }

    fn delay(&self, from: MachineId, ip: IpAddr) -> Duration {
        let involved = self.interfaces.iter().filter(|(id, it)| **id == from || it.ip == ip);
        let most = involved.map(|(_, it)| it.delay).max().unwrap_or_default();
        let is_link =
            |(one, other): (MachineId, MachineId)| one == from && self.interfaces[&other].ip == ip;
        let link = self.link_delays.iter().find(|(link, _)| is_link(**link));
        let fixed = link.map_or(Duration::ZERO, |(_, delay)| *delay);
        if most.is_zero() { fixed } else { fixed + clock::seconds_between(0.0, most.as_secs_f64()) }
    }

    fn is_forgotten_by_firewall(&self, ends: &[End; 2]) -> bool {
        let idle = clock::now() - ends[0].active_at.max(ends[1].active_at);
        is_between_servers(ends) && self.firewall_idle_max.is_some_and(|idle_max| idle > idle_max)
    }

    /// Whether an MTU black hole drops the next segment from `side`. All later data waits behind that segment.
    fn is_too_large(&self, ends: &[End; 2], side: usize) -> bool {
        let Some((_, Segment::Data(bytes))) = ends[side].sent.front() else { return false };
        let direction = (ends[side].machine, ends[1 - side].machine);
        bytes.len() > SMALL_PACKET_BYTES_MAX && self.mtu_black_holes.contains(&direction)
    }

    /// `None` if the SYN or its answer is lost.
    fn handshake(&mut self, from: MachineId, remote: SocketAddr) -> Option<io::Result<u64>> {
        let own_ip = self.interfaces[&from].ip;
        let to = self.route(from, remote.ip()).filter(|to| self.route(*to, own_ip).is_some())?;
        let Some(backlog) = self.listeners.get_mut(&(to, remote.port())) else {
            return Some(Err(io::Error::from_raw_os_error(ECONNREFUSED)));
        };
        self.connections_opened += 1;
        let id = self.connections_opened;
        backlog.connections.push_back(id);
        backlog.acceptor.take().into_iter().for_each(Waker::wake);
        let local = SocketAddr::new(own_ip, 32_768 + (id % 28_000) as u16);
        self.connections.insert(id, [End::new(from, local), End::new(to, remote)]);
        Some(Ok(id))
    }

    /// Returns whether a segment has arrived.
    fn deliver_one(&mut self, id: u64, side: usize, observe: &mut impl FnMut(&[u8])) -> bool {
        let Some(ends) = self.connections.get(&id) else { return false };
        if ends[side].sent.front().is_none_or(|(due, _)| *due > clock::now()) {
            return false;
        }
        let mut route = self.route(ends[side].machine, ends[1 - side].address.ip());
        if self.is_too_large(ends, side) {
            route = None;
        }
        if self.dead.contains(&id) || self.is_forgotten_by_firewall(ends) {
            self.dead.insert(id);
            route = None;
        }
        let [first, second] = self.ends(id);
        let (sender, receiver) = if side == 0 { (first, second) } else { (second, first) };
        let Some(reached) = route else {
            sender.sent[0].0 = clock::now() + sender.retransmit_after;
            sender.retransmit_after = (2 * sender.retransmit_after).min(RETRANSMIT_MAX);
            return false;
        };
        (sender.retransmit_after, sender.active_at) = (RETRANSMIT_MIN, clock::now());
        match sender.sent.pop_front().expect("checked above").1 {
            Segment::Reset => receiver.reset(),
            // The socket is gone, or another machine has taken over the address.
            Segment::Data(_) if !receiver.is_open || receiver.is_reset => {
                receiver.machine = reached;
                self.send(id, 1 - side, Segment::Reset);
            }
            Segment::Data(bytes) => {
                observe(&bytes);
                receiver.received.unsplit(bytes);
                receiver.wake();
            }
            Segment::Fin => {
                receiver.has_received_fin = true;
                receiver.wake();
            }
        }
        true
    }
}

fn is_between_servers(ends: &[End; 2]) -> bool {
    ends.iter().all(|end| !matches!(end.machine, CLIENT_MACHINE | LIMITED_CLIENT_MACHINE))
}

impl End {
    fn new(machine: MachineId, address: SocketAddr) -> Self {
        Self {
            machine,
            address,
            is_open: true,
            is_reset: false,
            has_sent_fin: false,
            has_received_fin: false,
            received: BytesMut::new(),
            sent: VecDeque::new(),
            reader: None,
            writer: None,
            retransmit_after: RETRANSMIT_MIN,
            busy_until: Duration::ZERO,
            active_at: clock::now(),
        }
    }

    /// The bytes of data in flight.
    pub fn sent_bytes(&self) -> usize {
        let length = |(_, segment): &(_, Segment)| match segment {
            Segment::Data(bytes) => bytes.len(),
            Segment::Fin | Segment::Reset => 0,
        };
        self.sent.iter().map(length).sum()
    }

    fn reset(&mut self) {
        self.is_reset = true;
        self.sent.clear();
        self.wake();
        self.writer.take().into_iter().for_each(Waker::wake);
    }

    fn wake(&mut self) {
        self.reader.take().into_iter().for_each(Waker::wake);
    }
}
