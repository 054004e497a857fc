//! The connections that the kernel has completed and that a listener has not accepted yet, from `/proc/self/net/tcp`.
//!
//! Accepting them to learn their addresses would take a descriptor each, and at the connection limit there is none.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::net::{IpAddr, SocketAddr};

use crate::bind::BACKLOG;

/// How much of the kernel's table is read. A socket takes up to 180 bytes.
const TABLE_BYTES_MAX: u64 = 128 << 20;

/// TCP states, as the kernel's table prints them.
const ESTABLISHED: &str = "01";
const LISTEN: &str = "0A";

/// The accept queue of one listening socket.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct AcceptQueue {
    /// The clients that are still connected, in no particular order.
    pub(super) clients: Vec<SocketAddr>,
    /// Connections in the queue, including those that their clients have closed.
    pub(super) length: usize,
    /// Whether the kernel drops further connection attempts.
    pub(super) is_full: bool,
}

impl AcceptQueue {
    /// Reads the queue of the socket that listens on `listener`. Without `/proc` the queue counts as empty, and
    /// connections are served in order of arrival.
    pub(super) async fn of(listener: SocketAddr) -> Self {
        match host::task::spawn_blocking(move || Self::read(listener)).await {
            Ok(Ok(queue)) => queue,
            Ok(Err(error)) => {
                tracing::debug!(%error, %listener, "cannot read the accept queue");
                Self::default()
            }
            Err(_) => Self::default(),
        }
    }

    fn read(listener: SocketAddr) -> io::Result<Self> {
        let path = if listener.is_ipv4() { "/proc/self/net/tcp" } else { "/proc/self/net/tcp6" };
        let table = BufReader::new(File::open(path)?.take(TABLE_BYTES_MAX));
        Self::parse(table, listener, length_max())
    }

    fn parse(table: impl BufRead, listener: SocketAddr, length_max: usize) -> io::Result<Self> {
        let ip = listener.ip().to_canonical();
        let mut queue = Self::default();
        for line in table.lines() {
            let line = line?;
            let Some(socket) = TableRow::parse(&line) else { continue };
            if socket.local.port() != listener.port() {
                continue;
            }
            let is_own = socket.local.ip() == ip;
            if socket.state == LISTEN && is_own {
                queue.length = queue.length.max(socket.receive_queue);
            }
            if socket.state == ESTABLISHED && !socket.has_inode && (is_own || ip.is_unspecified()) {
                queue.clients.push(socket.remote);
            }
        }
        queue.is_full = queue.length >= length_max;
        Ok(queue)
    }
}

/// The kernel lowers a listener's backlog to `net.core.somaxconn`.
fn length_max() -> usize {
    let text = bounded::read_text("/proc/sys/net/core/somaxconn", 32).unwrap_or_default();
    text.trim().parse().unwrap_or(BACKLOG).min(BACKLOG) as usize
}

/// One socket of the kernel's table (Linux, `Documentation/networking/proc_net_tcp.rst`).
struct TableRow<'a> {
    local: SocketAddr,
    remote: SocketAddr,
    state: &'a str,
    /// For a listening socket, the length of its accept queue.
    receive_queue: usize,
    /// A connection gets its inode when it is accepted.
    has_inode: bool,
}

impl<'a> TableRow<'a> {
    /// `None` for the table's heading.
    fn parse(line: &'a str) -> Option<Self> {
        let mut columns = line.split_ascii_whitespace().skip(1);
        let local = parse_address(columns.next()?)?;
        let remote = parse_address(columns.next()?)?;
        let state = columns.next()?;
        let (_send_queue, receive_queue) = columns.next()?.split_once(':')?;
        let receive_queue = usize::from_str_radix(receive_queue, 16).ok()?;
        let has_inode = columns.nth(4)? != "0";
        Some(Self { local, remote, state, receive_queue, has_inode })
    }
}

/// An IP address is printed as hexadecimal 32-bit words in the host's byte order.
fn parse_address(text: &str) -> Option<SocketAddr> {
    let (words, port) = text.split_once(':')?;
    let mut bytes = [0; 16];
    for (index, word) in bytes.chunks_mut(4).take(words.len() / 8).enumerate() {
        let digits = words.get(8 * index..8 * (index + 1))?;
        word.copy_from_slice(&u32::from_str_radix(digits, 16).ok()?.to_ne_bytes());
    }
    let ip = match words.len() {
        8 => IpAddr::from([bytes[0], bytes[1], bytes[2], bytes[3]]),
        32 => IpAddr::from(bytes).to_canonical(),
        _ => return None,
    };
    Some(SocketAddr::new(ip, u16::from_str_radix(port, 16).ok()?))
}

#[cfg(test)]
#[cfg(target_endian = "little")]
mod tests {
    use super::*;

    /// A listener on `[::]:2379` with a waiting, an accepted and an abandoned IPv4 client and a waiting IPv6 client,
    /// and a client that waits at port 2380.
    const TABLE: &str = "\
  sl  local_address                         remote_address                        st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
   0: 00000000000000000000000000000000:094B 00000000000000000000000000000000:0000 0A 00000000:00000003 00:00000000 00000000     0        0 54430 3
   1: 0000000000000000FFFF00000100007F:094B 0000000000000000FFFF00004200007F:1001 01 00000000:00000000 00:00000000 00000000     0        0 0 1
   2: 0000000000000000FFFF00000100007F:094B 0000000000000000FFFF00004200007F:1002 01 00000000:00000000 00:00000000 00000000     0        0 54434 1
   3: 0000000000000000FFFF00000100007F:094B 0000000000000000FFFF00004200007F:1003 08 00000000:00000001 00:00000000 00000000     0        0 0 1
   4: 00000000000000000000000001000000:094B 00000000000000000000000001000000:1004 01 00000000:00000000 00:00000000 00000000     0        0 0 1
   5: 00000000000000000000000001000000:094C 00000000000000000000000001000000:1005 01 00000000:00000000 00:00000000 00000000     0        0 0 1
";

    fn queue(listener: &str, length_max: usize) -> AcceptQueue {
        AcceptQueue::parse(TABLE.as_bytes(), listener.parse().unwrap(), length_max).unwrap()
    }

    #[test]
    fn queue_has_the_unaccepted_clients_of_its_own_listener() {
        let clients = vec!["127.0.0.66:4097".parse().unwrap(), "[::1]:4100".parse().unwrap()];
        assert_eq!(queue("[::]:2379", 4), AcceptQueue { clients, length: 3, is_full: false });
        assert!(queue("[::]:2379", 3).is_full);
        assert_eq!(queue("[::2]:2379", 3), AcceptQueue::default());
    }
}
