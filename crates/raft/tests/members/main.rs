//! Members on loopback, as whoever uses the crate starts them. One program: each takes ten seconds to build.

mod back_pressure;
mod cluster;
mod common;
mod cuts;
mod joining;
mod openraft_2116;
mod pinning;
mod removal;
mod stalled_disk;
mod tls;
