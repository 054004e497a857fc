//! The program of the bridge pod, which keeps clients' leases alive while the only member is replaced.
//!
//! While the member runs, the bridge forwards TCP, so the member sees its clients' certificates. While the member is
//! down, the bridge accepts gRPC itself: it confirms lease renewals and holds all other calls. No lease expires while
//! the only member is down, and the bridge repeats the confirmed renewals on the next member.
//!
//! - [`member`]: whether the member runs
//! - [`leases`]: the leases whose renewals are confirmed
//! - [`paused`]: a connection while the member is down
//! - [`credentials`]: the member's certificate and its users' password hashes

mod credentials;
mod leases;
mod member;
mod paused;

use std::convert::Infallible;
use std::net::SocketAddr;
use std::rc::Rc;
use std::time::Duration;

use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use transport::tcp::keep_alive;

use crate::model::failure::Failure;
use crate::output::{complain, warn};
use crate::session::target::Target;
use credentials::Credentials;
use member::{Member, State};

/// Further connections wait in the listen queue. Each takes 16 KiB of the pod's memory for its buffers.
const CONNECTIONS_MAX: usize = 10_000;
const ACCEPT_RETRY_AFTER: Duration = Duration::from_millis(100);

/// Serves at `address` for the member at `target`, until the process is killed.
pub async fn run(address: SocketAddr, target: Target) -> Result<(), Failure> {
    transport::open_files::raise_limit();
    let credentials = Rc::new(Credentials::read()?);
    let member = Rc::new(Member::open(target).await?);
    let listener = TcpListener::bind(address)
        .await
        .and_then(|listener| keep_alive(&listener).map(|()| listener));
    let listener =
        listener.map_err(|error| Failure::Other(format!("cannot listen on {address}: {error}")))?;
    complain(&format!("listening on {address}"))?;
    tokio::select! {
        never = member.follow() => match never {},
        never = accept(&listener, &member, &credentials) => match never {},
    }
}

async fn accept(
    listener: &TcpListener,
    member: &Rc<Member>,
    credentials: &Rc<Credentials>,
) -> Infallible {
    let mut connections = JoinSet::new();
    loop {
        tokio::select! {
            Some(_) = connections.join_next() => {}
            accepted = listener.accept(), if connections.len() < CONNECTIONS_MAX => match accepted {
                Ok((client, _)) => {
                    connections.spawn_local(serve(client, member.clone(), credentials.clone()));
                }
                Err(error) => {
                    warn(&format!("cannot accept a connection: {error}"));
                    tokio::time::sleep(ACCEPT_RETRY_AFTER).await;
                }
            },
        }
    }
}

/// An error closes the connection, and its client connects again.
async fn serve(mut client: TcpStream, member: Rc<Member>, credentials: Rc<Credentials>) {
    let _ = client.set_nodelay(true);
    if member.state() == State::Serving
        && let Some(mut upstream) = member.connect().await
    {
        tokio::select! {
            _ = copy_bidirectional(&mut client, &mut upstream) => {}
            // A deleted pod may lose its address before it has closed its connections.
            () = member.until(State::Down) => {}
        }
    } else if let Some(server) = &credentials.tls {
        if let Ok(accepted) = server.accept(client).await {
            Box::pin(paused::serve(accepted.stream, &member, &credentials)).await;
        }
    } else {
        Box::pin(paused::serve(client, &member, &credentials)).await;
    }
}
