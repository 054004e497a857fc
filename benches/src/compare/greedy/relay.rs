//! Gives the modest client its own source address, by which a server without authentication identifies a caller.
//!
//! The relay runs on the client's thread, so it adds no thread wake-up to a call.

use std::net::{Ipv4Addr, SocketAddr};

use anyhow::Result;
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::task::spawn_local;

const SOURCE: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);

/// Returns an endpoint whose connections reach `endpoint` from [`SOURCE`]. The relay stops with the `LocalSet`.
///
/// # Errors
/// When `endpoint` is not an IP address and port, or no port is free.
pub async fn start(endpoint: &str) -> Result<String> {
    let member: SocketAddr = endpoint.parse()?;
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await?;
    let address = listener.local_addr()?;
    spawn_local(async move {
        while let Ok((near, _)) = listener.accept().await {
            // After an error, the client sees its connection close.
            spawn_local(forward(near, member));
        }
    });
    Ok(address.to_string())
}

async fn forward(mut near: TcpStream, member: SocketAddr) -> std::io::Result<()> {
    let socket = TcpSocket::new_v4()?;
    socket.bind(SocketAddr::from((SOURCE, 0)))?;
    let mut far = socket.connect(member).await?;
    near.set_nodelay(true)?;
    far.set_nodelay(true)?;
    tokio::io::copy_bidirectional(&mut near, &mut far).await.map(drop)
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    #[test]
    fn bytes_arrive_from_the_other_source_address() {
        let test = async {
            let server = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let endpoint = start(&server.local_addr().unwrap().to_string()).await.unwrap();
            let mut near = TcpStream::connect(endpoint).await.unwrap();
            let (mut far, source) = server.accept().await.unwrap();
            assert_eq!(source.ip(), SOURCE);
            near.write_u8(7).await.unwrap();
            assert_eq!(far.read_u8().await.unwrap(), 7);
        };
        client::block_on(test).unwrap();
    }
}
