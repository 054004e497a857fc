//! What members run on: simulated time, network, disks, threads and processes. Knows nothing of Quorate.

pub mod clock;
pub mod disk;
pub mod image;
pub mod limits;
pub mod network;
pub mod process;
mod socket;
pub mod steps;
mod threads;
