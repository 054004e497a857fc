//! Loopback ports reserved for the lifetime of one test.
//!
//! Binding port 0 yields an ephemeral port, which any outgoing connection may take while its member is being restarted.
//! So ports are chosen at random below the ephemeral range and reserved with an advisory file lock that other test
//! processes respect. The kernel releases the lock when the process exits.

use std::fs::{self, File};
use std::net::TcpListener;

use rand::RngExt;
use rustix::fs::{FlockOperation, flock};

/// Below Linux' default ephemeral range (32768 and up), above the well-known services.
const RANGE: std::ops::Range<u16> = 12_000..32_000;
/// Random ports to try before giving up.
const ATTEMPTS_MAX: u32 = 1_000;

/// A port reserved until this value is dropped.
#[derive(Debug)]
pub struct Port {
    number: u16,
    _claim: File,
}

impl Port {
    /// Reserves an unused port.
    pub fn claim() -> Self {
        let directory = std::env::temp_dir().join("quorate-test-ports");
        fs::create_dir_all(&directory).expect("the temporary directory is writable");
        for _ in 0..ATTEMPTS_MAX {
            let number = rand::rng().random_range(RANGE);
            let claim = File::create(directory.join(number.to_string())).expect("a claim file");
            let ours = flock(&claim, FlockOperation::NonBlockingLockExclusive).is_ok();
            if ours && TcpListener::bind(("127.0.0.1", number)).is_ok() {
                return Self { number, _claim: claim };
            }
        }
        panic!("no free port in {RANGE:?} after {ATTEMPTS_MAX} attempts");
    }

    /// The TCP port number.
    pub fn number(&self) -> u16 {
        self.number
    }

    /// `http://127.0.0.1:<port>`.
    pub fn url(&self) -> String {
        format!("http://127.0.0.1:{}", self.number)
    }

    /// `https://127.0.0.1:<port>`.
    pub fn tls_url(&self) -> String {
        format!("https://127.0.0.1:{}", self.number)
    }

    /// `127.0.0.1:<port>`.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.number)
    }
}
