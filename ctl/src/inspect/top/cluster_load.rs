//! Adds up the members' loads.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use clap::ValueEnum;
use client::top::{ClientLoad, Load, OperationLoad, PrefixLoad};
use serde::Serialize;

use super::poller::{MemberLimit, MemberReport};

/// The column by which the rows are sorted, highest first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum SortKey {
    Requests,
    Bytes,
    Time,
    Errors,
    Watches,
    Slowed,
}

/// The load of all members that reported. This is the output of `-w json`.
#[derive(Debug, Default, Serialize)]
pub struct ClusterLoad {
    /// The longest time that a member's counts cover.
    pub window_ms: u64,
    /// Every member that was asked.
    pub members: Vec<MemberLoad>,
    /// All requests, including those of clients that are not listed.
    pub total: Load,
    /// The busiest clients.
    pub clients: Vec<ClientLoad>,
    /// The busiest prefixes.
    pub prefixes: Vec<PrefixLoad>,
    /// v2 clients and prefixes are missing, because the caller lacks the v2 root role.
    pub is_v2_withheld: bool,
    /// The busiest combinations of operation, client and prefix.
    pub operations: Vec<OperationLoad>,
    /// The users and addresses that are near or at a limit, which holds on each member separately.
    pub near_limits: Vec<MemberLimit>,
}

/// One member's part of the load.
#[derive(Debug, Serialize)]
pub struct MemberLoad {
    /// The member's name, or its endpoint with `--endpoints-only`.
    pub name: String,
    /// `None` if the member did not report.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub total: Option<Load>,
    /// Why the member did not report.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
}

impl ClusterLoad {
    /// Adds up the reports, and keeps the first `limit` clients, prefixes and operations in the order of `sort`.
    pub fn of(reports: Vec<MemberReport>, sort: SortKey, limit: usize) -> Self {
        let (mut sum, mut clients, mut prefixes) =
            (Self::default(), BTreeMap::new(), BTreeMap::new());
        let mut operations = BTreeMap::new();
        for (name, report) in reports {
            let total = report.as_ref().ok().map(|report| report.total);
            sum.members.push(MemberLoad {
                name,
                total,
                error: report.as_ref().err().map(ToString::to_string),
            });
            let Ok(report) = report else { continue };
            sum.window_ms = sum.window_ms.max(report.window_ms);
            sum.total += report.total;
            sum.is_v2_withheld |= report.is_v2_withheld;
            for ClientLoad { client, load } in report.clients {
                *clients.entry(client).or_default() += load;
            }
            for PrefixLoad { prefix, load } in report.prefixes {
                *prefixes.entry(prefix).or_default() += load;
            }
            for OperationLoad { name, load } in report.operations {
                *operations.entry(name).or_default() += load;
            }
        }
        sum.clients =
            sort.first(clients, limit).map(|(client, load)| ClientLoad { client, load }).collect();
        sum.prefixes =
            sort.first(prefixes, limit).map(|(prefix, load)| PrefixLoad { prefix, load }).collect();
        sum.operations = sort
            .first(operations, limit)
            .map(|(name, load)| OperationLoad { name, load })
            .collect();
        sum
    }
}

impl SortKey {
    fn first<Name>(
        self,
        loads: BTreeMap<Name, Load>,
        limit: usize,
    ) -> impl Iterator<Item = (Name, Load)> {
        let mut rows: Vec<_> = loads.into_iter().collect();
        rows.sort_by_key(|(_, load)| Reverse((self.of(load), load.requests, load.watches)));
        rows.into_iter().take(limit)
    }

    fn of(self, load: &Load) -> u64 {
        match self {
            Self::Requests => load.requests,
            Self::Bytes => load.received_bytes.saturating_add(load.sent_bytes),
            Self::Time => load.time_us,
            Self::Errors => load.errors,
            Self::Watches => load.watches,
            Self::Slowed => load.slowed,
        }
    }
}

#[cfg(test)]
mod tests {
    use client::top::{ClientName, TopResponse};

    use super::*;
    use crate::model::failure::Failure;

    fn report(clients: &[(&str, u64)]) -> Result<TopResponse, Failure> {
        let client = |&(user, requests): &(&str, u64)| ClientLoad {
            client: ClientName { user: user.into(), ..ClientName::default() },
            load: Load { requests, ..Load::default() },
        };
        Ok(TopResponse { clients: clients.iter().map(client).collect(), ..TopResponse::default() })
    }

    #[test]
    fn slowed_column_appears_once_a_client_is_slowed() {
        for slowed in [0, 7] {
            let mut response = report(&[("a", 9)]).unwrap();
            response.clients[0].load.slowed = slowed;
            let load = ClusterLoad::of(vec![("m1".to_owned(), Ok(response))], SortKey::Slowed, 1);
            let screen = crate::inspect::top::screen::show(&load);
            assert_eq!(screen.contains("SLOWED"), slowed > 0, "{screen}");
        }
    }

    #[test]
    fn client_is_added_up_over_the_members_that_report() {
        let reports = vec![
            ("m1".to_owned(), report(&[("a", 3), ("b", 2)])),
            ("m2".to_owned(), report(&[("b", 2)])),
            ("m3".to_owned(), Err(Failure::Feature("does not support top".to_owned()))),
        ];
        let load = ClusterLoad::of(reports, SortKey::Requests, 1);
        let clients: Vec<_> =
            load.clients.iter().map(|it| (&*it.client.user, it.load.requests)).collect();
        assert_eq!(clients, [(&b"b"[..], 4)]);
        let screen = crate::inspect::top::screen::show(&load);
        assert!(
            screen.contains("2 of 3 members")
                && screen.contains("Not counted: m3: does not support top"),
            "{screen}"
        );
    }
}
