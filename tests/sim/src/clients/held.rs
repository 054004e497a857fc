//! Which rare steps a member has taken while a client held a token, a read, a watch, a lease or an election open.

use std::cell::{Cell, RefCell};
use std::time::Duration;

use tokio::time::sleep;

use crate::cluster::Cluster;
use crate::machine::network::MachineId;
use crate::machine::steps;
use crate::trace;

/// Longer than the time between two calls of [`observe`].
const OBSERVED_WITHIN: Duration = Duration::from_millis(120);

thread_local! {
    /// By machine ID, as of the last observation.
    static MARKS: RefCell<Vec<Marks>> = RefCell::default();
    static HAS_CLOCK_JUMPED: Cell<bool> = const { Cell::new(false) };
}

/// Something that a client holds. The summary counts the steps after which it was still in use.
pub struct Held {
    name: &'static str,
    at_start: Vec<Marks>,
    at_last_use: RefCell<Vec<Marks>>,
}

/// Values of one server that each change with one kind of step.
#[derive(Clone, Copy, Default)]
struct Marks {
    starts: u64,
    snapshots_installed: u32,
    defragmentations: u32,
    cluster_id: u64,
    term: u64,
    compact_revision: i64,
    auth_revision: u64,
    /// The numbers of voters and of removed members.
    membership: (usize, usize),
}

/// Must be called at the start of each fault, and every 100 ms.
pub fn observe(cluster: &Cluster) {
    MARKS.with_borrow_mut(|all| {
        all.resize(cluster.servers.len(), Marks::default());
        for (marks, server) in all.iter_mut().zip(&cluster.servers) {
            HAS_CLOCK_JUMPED.set(has_clock_jumped() || server.hardware.clock_error_s.get() != 0);
            marks.starts = server.starts;
            marks.snapshots_installed = steps::count_on(server.hardware.id, "store replaced");
            server.with_member(|member| {
                let node = &member.node;
                (marks.cluster_id, marks.term) = (node.cluster_id(), node.term());
                marks.compact_revision = member.store.read(|store| store.compact_revision());
                marks.auth_revision = member.store.auth_revision();
                marks.membership = (node.voters(), node.tombstones().len());
            });
        }
    });
}

pub fn note_defragmentation(server: MachineId) {
    MARKS.with_borrow_mut(|all| all[server].defragmentations += 1);
}

/// Whether any server's wall clock has been wrong in this run.
pub fn has_clock_jumped() -> bool {
    HAS_CLOCK_JUMPED.get()
}

impl Held {
    pub fn begin(name: &'static str) -> Self {
        let at_start = MARKS.with_borrow(Vec::clone);
        Self { name, at_last_use: RefCell::new(at_start.clone()), at_start }
    }

    /// Counts the steps that `server` has taken since the last checked response.
    pub fn note_use(&self, server: MachineId) {
        let now = MARKS.with_borrow(Vec::clone);
        if let Some(before) = self.at_last_use.borrow().get(server) {
            for step in now[server].steps_since(before) {
                trace::count(format!("client {} held across {step}", self.name));
            }
        }
        self.at_last_use.replace(now);
    }

    /// Whether `server` has neither restarted nor installed a snapshot from [`Self::begin`] until this call.
    pub async fn has_kept_its_memory(&self, server: MachineId) -> bool {
        sleep(OBSERVED_WITHIN).await;
        let Some(before) = self.at_start.get(server) else { return false };
        let now = MARKS.with_borrow(|all| all[server]);
        now.starts == before.starts && now.snapshots_installed == before.snapshots_installed
    }
}

impl Marks {
    fn steps_since(&self, before: &Self) -> impl Iterator<Item = &'static str> {
        let had_member = before.cluster_id != 0;
        let steps = [
            ("a restart", self.starts != before.starts),
            ("a snapshot installation", self.snapshots_installed != before.snapshots_installed),
            ("a defragmentation", self.defragmentations != before.defragmentations),
            ("a recovery or restore", self.cluster_id != before.cluster_id),
            ("an election", self.term != before.term),
            ("a compaction", self.compact_revision > before.compact_revision),
            ("a change of users or roles", self.auth_revision > before.auth_revision),
            ("a membership change", self.membership != before.membership),
        ];
        steps.into_iter().filter(move |(_, is_taken)| had_member && *is_taken).map(|(name, _)| name)
    }
}
