//! The peer protocol: how members talk to each other, version 1.
//!
//! A connection opens with eight fixed bytes and a [`message::Hello`] that names both ends, the cluster and the
//! sender's incarnation. No request is served before that has been verified. Both sides then exchange frames.
//! Layout: docs/formats/peer.md. The port also serves HTTP pages; see `web`.

mod appends;
mod call_back;
mod connection;
mod contact;
mod dial;
mod discover;
mod discovery_server;
mod forks;
mod frame;
mod halves;
mod high_water;
mod install;
mod link;
mod message;
mod network;
mod notes;
mod opening;
mod origin;
mod path;
mod pool;
mod presence;
mod recall;
mod resolver;
mod server;
mod socket;
mod traffic;
mod transfer;
mod web;

pub(crate) use call_back::{CALLS_QUEUED_MAX, Call, answer_calls};
pub(crate) use connection::{LinkError, Notice};
pub(crate) use contact::monitor_peers;
pub(crate) use dial::Dialer;
pub use discover::DiscoverError;
#[cfg(test)]
pub(crate) use discover::Responder;
pub(crate) use discover::{
    BootstrapStatus, Discovered, DiscoveredMember, InitialMemberIdentity, ask, discover,
    discover_as, discover_at, survey,
};
pub(crate) use discovery_server::DiscoveryServer;
pub use forks::ForkStatus;
pub(crate) use forks::track_forks;
pub(crate) use frame::{Frame, Kind};
pub(crate) use install::InstallLock;
pub(crate) use link::{LeaderConnection, Link};
pub(crate) use message::{KNOWS_COMMAND, Method, REACHES, REPORT, TRUSTS_FOR};
pub(crate) use network::NetworkFactory;
pub(crate) use notes::{keep_notes, note_peers};
pub(crate) use pool::{LinkPool, LocalMember};
pub(crate) use presence::{DiskState, Presence, Running};
pub(crate) use server::serve;
pub use socket::PeerSocket;
pub use traffic::PeerStats;
pub use transfer::{TransferProgress, TransferStats};
