//! The peer protocol: how members talk to each other.
//!
//! A connection opens with eight fixed bytes and a [`message::Hello`] that names both ends, the cluster and the
//! sender's incarnation. No request is served before that has been verified. Both sides then exchange frames.
//! Layout: docs/design/formats/peer.md. The port also serves HTTP pages; see `web`.

pub(crate) mod connection;
mod dial;
mod discover;
mod discovery_server;
pub(crate) mod forks;
pub(crate) mod frame;
mod handshake;
pub(crate) mod high_water;
pub(crate) mod install;
mod link;
pub(crate) mod listener;
pub(crate) mod message;
mod network;
pub(crate) mod notes;
pub(crate) mod opening;
mod origin;
mod path;
mod pool;
pub(crate) mod presence;
pub(crate) mod proof;
pub(crate) mod recall;
mod rejected_caller;
mod resolver;
mod rivals;
pub(crate) mod snapshot_space;
pub(crate) mod socket;
pub(crate) mod traffic;
pub(crate) mod transfer;
pub(crate) mod web;

pub(crate) use connection::{LinkError, Notice};
pub(crate) use dial::Dialer;
pub use discover::DiscoverError;
pub(crate) use discover::Responder;
pub(crate) use discover::{
    BootstrapStatus, Discovered, DiscoveredMember, InitialMemberIdentity, ask, discover,
    discover_as, discover_at, is_refusal, other_cluster_at, survey,
};
pub(crate) use discovery_server::DiscoveryServer;
pub use forks::ForkStatus;
pub(crate) use frame::{Frame, Kind};
pub(crate) use handshake::PeerTrust;
pub(crate) use install::InstallLock;
pub(crate) use link::{LeaderConnection, Link};
pub use listener::{PeerListener, ReverseLookup};
pub(crate) use message::{
    CAN_LEAD, CHECK_DISKS, LARGE_PING, Method, OtherCluster, PING, REACHES, REACHES_QUORUM, REPORT,
    SAVED_VOTE, STOP_FOR_RESTORE, TRUSTS_FOR,
};
pub(crate) use network::NetworkFactory;
pub(crate) use notes::keep_notes;
pub(crate) use pool::{LinkPool, LocalMember};
pub(crate) use presence::{DiskState, Presence, RestoreOffer, Running};
pub(crate) use rivals::Rival;
pub(crate) use socket::Stream;
pub use traffic::PeerStats;
pub use transfer::{TransferProgress, TransferStats};
