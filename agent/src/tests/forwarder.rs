//! A TCP forwarder that can drop its established connections silently, as a firewall does.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::watch;

/// Runs until the test's runtime ends.
pub(crate) struct Forwarder {
    pub(crate) address: String,
    connections: Arc<AtomicUsize>,
    forget: watch::Sender<()>,
}

impl Forwarder {
    pub(crate) async fn to(target: &str) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let (connections, forget) = (Arc::<AtomicUsize>::default(), watch::Sender::new(()));
        let (target, count, signal) = (target.to_owned(), connections.clone(), forget.clone());
        host::task::spawn(async move {
            loop {
                let (client, _) = listener.accept().await.unwrap();
                count.fetch_add(1, Ordering::Relaxed);
                host::task::spawn(forward(client, target.clone(), signal.subscribe()));
            }
        });
        Self { address, connections, forget }
    }

    /// Passes no more bytes on the present connections, and never closes them. New connections work.
    pub(crate) fn forget_connections(&self) {
        self.forget.send_replace(());
    }

    /// The number of connections accepted so far.
    pub(crate) fn connections(&self) -> usize {
        self.connections.load(Ordering::Relaxed)
    }
}

async fn forward(mut client: TcpStream, target: String, mut forget: watch::Receiver<()>) {
    let mut server = TcpStream::connect(target).await.unwrap();
    tokio::select! {
        biased;
        _ = forget.changed() => std::future::pending().await,
        _ = copy_bidirectional(&mut client, &mut server) => {}
    }
}
