//! Copies bytes between two TCP connections.

use std::io;

use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::net::tcp::{ReadHalf, WriteHalf};
use tokio::sync::Semaphore;

/// The most bytes of one read. A large buffer saves system calls, but a slow receiver keeps it, so their number is limited.
const LARGE_BUFFER_BYTES: usize = 256 << 10;
const SMALL_BUFFER_BYTES: usize = 8 << 10;
static LARGE_BUFFERS: Semaphore = Semaphore::const_new(128);

/// Copies in both directions until both sides have closed, or one fails.
pub(super) async fn relay(one: &mut TcpStream, other: &mut TcpStream) -> io::Result<()> {
    let ((from_one, to_one), (from_other, to_other)) = (one.split(), other.split());
    tokio::try_join!(copy(from_one, to_other), copy(from_other, to_one)).map(drop)
}

/// Unlike tokio's `copy`, holds no buffer while the connection is idle.
async fn copy(from: ReadHalf<'_>, mut to: WriteHalf<'_>) -> io::Result<()> {
    loop {
        from.readable().await?;
        let large = LARGE_BUFFERS.try_acquire();
        let mut buffer =
            Vec::with_capacity(if large.is_ok() { LARGE_BUFFER_BYTES } else { SMALL_BUFFER_BYTES });
        match from.try_read_buf(&mut buffer) {
            Ok(0) => return to.shutdown().await,
            Ok(_) => to.write_all(&buffer).await?,
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
            Err(error) => return Err(error),
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::AsyncReadExt;
    use tokio::net::TcpListener;

    use super::*;

    async fn connected() -> (TcpStream, TcpStream) {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let near = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        (near, listener.accept().await.unwrap().0)
    }

    #[tokio::test]
    async fn long_response_follows_a_request_whose_sender_has_closed_its_direction() {
        let ((mut client, mut front), (mut back, mut member)) =
            (connected().await, connected().await);
        let response: Vec<u8> =
            (0..5 * LARGE_BUFFER_BYTES + 1).map(|at| (at % 251) as u8).collect();
        let ask = async {
            client.write_all(b"request").await.unwrap();
            client.shutdown().await.unwrap();
            let mut received = Vec::new();
            client.read_to_end(&mut received).await.unwrap();
            received
        };
        let answer = async {
            let mut request = Vec::new();
            member.read_to_end(&mut request).await.unwrap();
            member.write_all(&response).await.unwrap();
            member.shutdown().await.unwrap();
            request
        };
        let (relayed, received, request) = tokio::join!(relay(&mut front, &mut back), ask, answer);
        relayed.unwrap();
        assert_eq!(request, b"request");
        assert!(received == response);
    }
}
