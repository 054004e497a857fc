//! Distance between the members: a TCP forwarder in front of each peer port delays both directions.

use std::io::{self, Read as _, Write as _};
use std::net::{Ipv4Addr, Shutdown, TcpListener, TcpStream};
use std::sync::{Arc, mpsc};
use std::thread;
use std::time::{Duration, Instant};

/// The most bytes of one read, and the reads in transit in each direction of a connection.
const CHUNK_BYTES: usize = 256 << 10;
const CHUNKS_MAX: usize = 1024;

/// Accepts connections until it is dropped. Open connections end with either of their processes.
pub struct Forwarder {
    listener: Arc<TcpListener>,
}

impl Forwarder {
    /// Forwards the loopback port `from` to `to`.
    ///
    /// # Errors
    /// When `from` is in use.
    pub fn start(from: u16, to: u16, round_trip: Duration) -> io::Result<Self> {
        let listener = Arc::new(TcpListener::bind((Ipv4Addr::LOCALHOST, from))?);
        let accepting = listener.clone();
        thread::spawn(move || {
            for near in accepting.incoming().map_while(Result::ok) {
                // If the member is down, its peer sees the connection close.
                let _ = TcpStream::connect((Ipv4Addr::LOCALHOST, to)).and_then(|far| {
                    forward(near.try_clone()?, far.try_clone()?, round_trip / 2)?;
                    forward(far, near, round_trip / 2)
                });
            }
        });
        Ok(Self { listener })
    }
}

impl Drop for Forwarder {
    fn drop(&mut self) {
        // Makes the blocked `accept` fail.
        let _ = rustix::net::shutdown(&*self.listener, rustix::net::Shutdown::Both);
    }
}

/// Uses threads, because tokio's timers round up to a millisecond.
fn forward(mut from: TcpStream, mut to: TcpStream, delay: Duration) -> io::Result<()> {
    to.set_nodelay(true)?;
    let (sender, in_transit) = mpsc::sync_channel(CHUNKS_MAX);
    thread::spawn(move || {
        let mut buffer = vec![0; CHUNK_BYTES];
        while let Ok(count @ 1..) = from.read(&mut buffer)
            && sender.send((Instant::now() + delay, buffer[..count].to_vec())).is_ok()
        {}
    });
    thread::spawn(move || {
        let _ = in_transit.iter().try_for_each(|(due, bytes): (Instant, Vec<u8>)| {
            thread::sleep(due.saturating_duration_since(Instant::now()));
            to.write_all(&bytes)
        });
        let _ = to.shutdown(Shutdown::Both);
    });
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bytes_return_unchanged_after_a_round_trip_and_a_close_is_passed_on() {
        let (server, round_trip) =
            (TcpListener::bind("127.0.0.1:0").unwrap(), Duration::from_millis(20));
        let forwarder =
            Forwarder::start(0, server.local_addr().unwrap().port(), round_trip).unwrap();
        let mut near = TcpStream::connect(forwarder.listener.local_addr().unwrap()).unwrap();
        let ((mut far, _), began) = (server.accept().unwrap(), Instant::now());
        let (mut request, mut response) = ([0; 4], Vec::new());
        near.write_all(b"ping").unwrap();
        far.read_exact(&mut request).unwrap();
        far.write_all(&request).unwrap();
        drop(far);
        near.read_to_end(&mut response).unwrap();
        assert_eq!(response, b"ping");
        assert!(began.elapsed() >= round_trip);
    }
}
