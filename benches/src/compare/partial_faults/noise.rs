//! By how much two runs of one server differ. Quorate may be worse than etcd by this much.

use std::time::Duration;

use super::result::PerClient;
use super::row::{Fault, Role, Row};
use super::workload::{ALL_ENDPOINTS_CALLS_PER_S, ONE_ENDPOINT_CALLS_PER_S, PUTS_PER_S};

/// An election timeout is random between 1 and 2 s.
pub const ELECTION_SPREAD_S: f64 = 1.0;

/// TCP doubles its delay with each loss, and soon waits for 3.2 s. Chance decides whether a connection resumes before
/// or after such a wait, and an election may follow.
const RETRANSMISSION_SPREAD_S: f64 = 4.0;

/// A member that exits or closes its connections fails the put and the get that it has in flight, if it has any.
const IN_FLIGHT_PUTS: usize = 1;
const IN_FLIGHT_CALLS: f64 = 2.0;

/// The noise in the failed puts of the client with all endpoints.
pub fn failed_puts(role: Role) -> usize {
    match role {
        Role::Follower => IN_FLIGHT_PUTS,
        Role::Leader => (ELECTION_SPREAD_S * f64::from(PUTS_PER_S)) as usize,
    }
}

/// The noise in each client's failed calls, in a row that lasts for `length`.
pub fn failed_calls(row: Row, length: Duration) -> PerClient {
    let spread_s = match row.fault {
        Fault::BlinkingNetwork | Fault::LossyLink => RETRANSMISSION_SPREAD_S,
        _ => ELECTION_SPREAD_S,
    };
    let mut all_endpoints = spread_s * f64::from(ALL_ENDPOINTS_CALLS_PER_S);
    let faulty_member = spread_s * f64::from(ONE_ENDPOINT_CALLS_PER_S);
    let mut other_member = faulty_member;
    // The fault of a follower causes no election, and leaves the link between the other members alone.
    if row.role == Role::Follower {
        other_member = IN_FLIGHT_CALLS;
        if row.fault.has_put_limits() {
            all_endpoints = IN_FLIGHT_CALLS;
        }
    }
    // The deviations of the episodes are independent, so their sum grows with the square root of their number.
    let scale = f64::from(row.fault.episodes(length)).sqrt();
    let scaled = |calls: f64| (calls * scale).round() as usize;
    PerClient {
        all_endpoints: scaled(all_endpoints),
        faulty_member: scaled(faulty_member),
        other_members: [scaled(other_member); 2],
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn noise_depends_on_the_role_the_fault_and_the_episodes() {
        let noise =
            |fault, role| failed_calls(Row { fault, role }, Duration::from_secs(60)).counts();
        assert_eq!(noise(Fault::CutOff, Role::Follower), [2, 10, 2, 2]);
        assert_eq!(noise(Fault::CutOff, Role::Leader), [25, 10, 10, 10]);
        assert_eq!(noise(Fault::PausingVolume, Role::Leader), [50, 20, 20, 20]);
        assert_eq!(noise(Fault::LossyLink, Role::Follower), [100, 40, 2, 2]);
        assert_eq!(noise(Fault::BlinkingNetwork, Role::Leader), [200, 80, 80, 80]);
    }
}
