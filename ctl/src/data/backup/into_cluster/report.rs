//! The plan and its outcome, as text and as JSON. Values are never shown, because they may be secrets.

use backup::stores::Entry;
use json_types::quoratectl::{KeyPlan, Loss, RestoredKeys, UnwrittenKeys};

use super::ClusterState;
use super::backup_keys::Deletion;
use super::flags::{ExpiredLeases, Options};
use super::key_list::keys;
use super::plan::Plan;
use super::writer::Outcome;
use crate::model::failure::Failure;
use crate::model::quote::quoted;

/// A plan, with the backup and the cluster that it compares.
pub struct Report<'a> {
    /// The flags that the plan was made with.
    pub options: &'a Options,
    /// The backup that was read, with the restored revision in place of its own.
    pub backup: Entry,
    /// The revisions that were passed over because a later backup is damaged.
    pub lost: Option<Loss>,
    /// Shown if no key is missing, which suggests that the backup is too recent.
    pub last_deletion: Option<Deletion>,
    /// The cluster just before the comparison.
    pub cluster: &'a ClusterState,
    /// The differences.
    pub plan: &'a Plan,
}

impl Report<'_> {
    /// The differences, and what will be done about each kind.
    pub fn plan_text(&self) -> String {
        let Self { options, backup, cluster, plan, .. } = self;
        let all = if options.prefix.is_empty() { " (all keys)" } else { "" };
        let mut lines = vec![
            format!("prefix:  {}{all}", quoted(&options.prefix)),
            format!(
                "backup:  revision {} of cluster {:x}, from backup {:016x} of {}",
                backup.revision,
                backup.line.cluster,
                backup.id,
                backup.time()
            ),
            format!("cluster: revision {} of cluster {:x}", cluster.revision, cluster.id),
            String::new(),
        ];
        let changed = if options.may_overwrite {
            "to overwrite"
        } else {
            "kept; --overwrite restores the backup's values"
        };
        lines.extend(plan.missing.lines("missing", "to create"));
        lines.extend(plan.changed.lines("changed", changed));
        lines.extend(plan.expired.lines("lease expired", "skipped; see --expired-leases"));
        lines.push(format!("same: {}", plan.same));
        if plan.only_in_cluster > 0 {
            lines.push(format!("only in the cluster: {} (kept)", plan.only_in_cluster));
        }
        lines.extend(self.notes());
        lines.join("\n") + "\n"
    }

    /// The keys that were not written, and a summary. `is_complete` is false if the writer stopped early.
    pub fn outcome_text(&self, outcome: &Outcome, is_complete: bool) -> String {
        let planned = self.plan.write_count();
        if planned == 0 {
            return "nothing to write".to_owned();
        } else if self.options.is_dry_run {
            return format!("dry run: would write {}", keys(planned));
        }
        let too_large = "not written; see --max-request-bytes of the members and of this command";
        let mut lines = outcome.conflicts.lines("changed after the plan", "kept");
        lines.extend(outcome.expired.lines("lease expired after the plan", "not written"));
        lines.extend(outcome.too_large.lines("too large", too_large));
        lines.push(if is_complete {
            format!("wrote {} of {}", outcome.written, keys(planned))
        } else {
            format!("{} of {} confirmed as written", outcome.written, keys(planned))
        });
        lines.join("\n")
    }

    /// The fields of `backup list`, the plan and the outcome.
    pub fn description(&self, outcome: &Outcome) -> RestoredKeys {
        let plan = self.plan;
        RestoredKeys {
            backup: self.backup.description(),
            target_cluster_id: format!("{:x}", self.cluster.id),
            dry_run: self.options.is_dry_run,
            plan: KeyPlan {
                missing: plan.missing.description(),
                changed: plan.changed.description(),
                lease_expired: plan.expired.description(),
                same: plan.same,
                only_in_cluster: plan.only_in_cluster,
                to_write: plan.write_count(),
                to_write_with_expired_lease: plan.revived,
            },
            written: outcome.written,
            not_written: UnwrittenKeys {
                changed: outcome.conflicts.description(),
                lease_expired: outcome.expired.description(),
                too_large: outcome.too_large.description(),
            },
            lost: self.lost.clone(),
        }
    }

    /// Fails unless every planned key was written, or none was to be. `result` is the writer's.
    pub fn verdict(&self, outcome: &Outcome, result: Result<(), Failure>) -> Result<(), Failure> {
        let unwritten = self.plan.write_count() - outcome.written;
        match result {
            Err(error) => Err(Failure::Other(format!(
                "the restore is incomplete: {error}; run the same command again to continue"
            ))),
            Ok(()) if unwritten > 0 && !self.options.is_dry_run => Err(Failure::Other(format!(
                "{} of the plan could not be written; --dry-run shows the remaining differences",
                keys(unwritten)
            ))),
            Ok(()) => Ok(()),
        }
    }

    fn notes(&self) -> impl Iterator<Item = String> {
        let Plan { revived, missing, expired, .. } = self.plan;
        let action = match self.options.expired_leases {
            ExpiredLeases::Detach => "without a lease, never to expire",
            ExpiredLeases::Recreate | ExpiredLeases::Skip => "with the lease granted again",
        };
        let leases = (*revived > 0).then(|| {
            format!("note: {} whose lease expired will be written {action}", keys(*revived))
        });
        let has_every_key = missing.count + expired.count == 0;
        let deletion = if has_every_key { self.last_deletion } else { None };
        let deletion =
            deletion.map(|it| format!("note: no key of this backup is missing, but {it}"));
        leases.into_iter().chain(deletion)
    }
}
