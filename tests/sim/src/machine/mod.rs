//! What members run on: simulated time, network, disks, threads and processes. Knows nothing of Quorate.

pub mod clock;
pub mod disk;
pub mod image;
pub mod network;
pub mod process;
mod socket;
mod threads;
