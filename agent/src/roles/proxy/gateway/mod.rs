//! `quorate gateway start`: forwards TCP connections to the members, round robin.

mod command;
mod relay;

use std::io;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Builder;
use transport::admission::Admission;
use transport::listener::Port;
use transport::open_files;
use transport::socket::Socket;

#[cfg(test)]
pub(crate) use self::command::definition;
pub use self::command::{Options, parse};
use super::members::{Endpoint, Members};
use super::{addresses, process, socket};
use crate::config::LogLevel;

/// A pause after a failed accept, so that running out of files does not become a busy loop.
const ACCEPT_RETRY: Duration = Duration::from_millis(100);

/// Runs a gateway until it is told to stop.
pub fn run(options: Options) -> ExitCode {
    let threads = || Builder::new_multi_thread().thread_name("quorate").enable_all().build();
    process::run(&process::log(LogLevel::Info), threads, async || {
        options.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
        let listener = socket::listen(&options.listen).await?;
        let endpoints = options.discovery.members(options.endpoints).await?;
        let endpoints = addresses::list(&endpoints)?;
        refuse_itself(&listener, &endpoints).await?;
        // etcd's exact log text, which other tools wait for.
        tracing::info!(?endpoints, "ready to proxy client requests");
        let members = Members::new(endpoints.into_iter().map(Address), options.retry_delay);
        Ok(serve(listener, members))
    })
}

/// Rejects an endpoint that is the gateway's own address, which would cause a forwarding loop.
async fn refuse_itself(listener: &TcpListener, endpoints: &[String]) -> anyhow::Result<()> {
    let own = listener.local_addr()?;
    for endpoint in endpoints {
        let found = tokio::net::lookup_host(endpoint).await;
        let mut found =
            found.with_context(|| format!("--endpoints: unknown host in {endpoint}"))?;
        let is_own = found.any(|address| {
            let is_here = own.ip().is_unspecified() && address.ip().is_loopback();
            address.port() == own.port() && (address.ip() == own.ip() || is_here)
        });
        if is_own {
            bail!(
                "--endpoints: {endpoint} is this gateway's own listen address: list the members instead"
            );
        }
    }
    Ok(())
}

/// A member, by its host and port.
struct Address(String);

impl Endpoint for Address {
    fn address(&self) -> &str {
        &self.0
    }

    async fn answers(&self) -> io::Result<()> {
        socket::connect(&self.0).await.map(drop)
    }
}

async fn serve(listener: TcpListener, members: Arc<Members<Address>>) {
    let mut admission =
        Admission::new(open_files::slots(), Port::Clients, listener.local_addr().ok());
    loop {
        match listener.accept().await {
            Ok((client, _)) => {
                let client = Socket::Tcp(client);
                let Some(slot) = admission.admit_socket(&client).await else { continue };
                let members = members.clone();
                host::task::spawn(async move {
                    tokio::select! {
                        // The client and the member handle a broken connection themselves.
                        _ = forward(client, &members) => {}
                        () = slot.evicted() => {}
                    }
                    drop(slot);
                });
            }
            Err(error) => {
                tracing::warn!(%error, "could not accept a connection");
                tokio::time::sleep(ACCEPT_RETRY).await;
            }
        }
    }
}

/// Copies bytes in both directions until both sides close. Closes the client if no member is reachable.
async fn forward(client: Socket, members: &Arc<Members<Address>>) -> io::Result<()> {
    client.set_nodelay()?;
    let Socket::Tcp(mut client) = client else { unreachable!("the gateway listens only on TCP") };
    let Some(mut member) = connect(members).await else { return Ok(()) };
    relay::relay(&mut client, &mut member).await
}

async fn connect(members: &Arc<Members<Address>>) -> Option<TcpStream> {
    loop {
        let member = members.next()?;
        match socket::connect(&member.0).await {
            Ok(stream) => return Some(stream),
            Err(error) => members.deactivate(member, &error),
        }
    }
}
