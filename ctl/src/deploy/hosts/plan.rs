//! The order of the steps that make the hosts match `cluster.yaml`. Pure, so a later run continues from the same facts.

use super::file::Host;

/// The most voters that a member without `--cluster-size` admits.
pub const SIZE_MAX: usize = 7;

/// What has been observed.
#[derive(Clone, Debug)]
pub struct Situation {
    pub phase: Phase,
    /// The hosts of the file, in its order.
    pub hosts: Vec<HostSituation>,
    /// Members and earlier hosts that the file does not name.
    pub departing: Vec<Departing>,
    /// The smallest `cluster-size` of a serving member: the leader may admit no more voters.
    pub capacity: usize,
    /// The file asks for authentication, and it is off.
    pub lacks_authentication: bool,
    /// A host holds a certificate of root that is still valid.
    pub is_root_exposed: bool,
    /// A member keeps all history, and the wanted settings compact it.
    pub begins_compaction: bool,
}

/// The state of the cluster as a whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// No cluster has ever existed.
    Absent,
    /// The first member runs alone, with the settings of its bootstrap.
    Bootstrapping,
    /// No member serves, so the membership is unknown.
    Down,
    /// There is a quorum.
    Serving,
}

/// A host of the file.
#[derive(Clone, Debug)]
pub struct HostSituation {
    pub host: Host,
    pub role: Role,
    /// The member's role in the list differs from the file's: a voter is to become a replica, or the reverse.
    pub changes_role: bool,
    /// It has been set up with this cluster's certificates.
    pub is_ours: bool,
    /// Why the member must be restarted; empty if it need not be.
    pub changes: Vec<String>,
    /// Its certificates, CRLs or seeds are outdated.
    pub lacks_files: bool,
    /// Why its backup service must be started again; empty if it need not be.
    pub backup_changes: Vec<String>,
}

impl HostSituation {
    /// Whether a listed member has a vote now.
    fn votes(&self) -> bool {
        self.host.is_replica == self.changes_role
    }
}

/// A host's place in the member list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A voter or replica that serves.
    Serving,
    /// Listed, but stopped, empty or still catching up.
    Absent,
    /// Not listed, or listed as a replica although it should vote.
    Unlisted,
}

/// A member or host to remove.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Departing {
    pub label: String,
    /// `None` for a member whose name or URL this command would not have written.
    pub host: Option<Host>,
    /// The member's ID, while it is listed.
    pub id: Option<String>,
    /// It is a voter that counts towards the quorum now.
    pub is_alive: bool,
    /// ssh reaches its host, so its member can be stopped.
    pub is_reachable: bool,
}

impl Departing {
    /// What the operator must agree to.
    pub fn risk(&self) -> String {
        let advice = if self.is_reachable {
            ""
        } else {
            "; it does not respond, so keep it switched off or erase it"
        };
        format!("{} is removed, and its certificates are revoked{advice}", self.label)
    }
}

/// One step. Each can be repeated.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    Bootstrap(Host),
    EnableAuthentication,
    RevokeRoot,
    /// Writes the files that a member rereads while it runs.
    CopyFiles(Host),
    /// Applies the package and the settings, with a restart for the given reasons. Does not wait.
    Start(Host, Vec<String>),
    /// As `Start`, for a host whose data, if any, belongs to no listed member.
    Join(Host),
    /// Waits until the member serves, and votes unless it is a replica.
    Await(Host),
    AwaitQuorum,
    /// With the reasons, for a host that has had backups.
    StartBackups(Host, Vec<String>),
    Remove(Departing),
}

/// The steps, and what the operator must agree to first.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Plan {
    pub steps: Vec<Step>,
    pub risks: Vec<String>,
}

/// Why a change cannot be made in one run.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum PlanError {
    #[error("{label} is the only member; add the new hosts first, and remove it in a second run")]
    RemovesOnlyMember { label: String },
}

/// Plans one round. After `Phase::Down` another round follows.
///
/// # Errors
/// The reason, if the change cannot be made in one run.
pub fn plan(situation: &Situation) -> Result<Plan, PlanError> {
    let mut situation = situation.clone();
    let mut planner = Planner::default();
    match situation.phase {
        Phase::Down => return Ok(start_all(&situation)),
        Phase::Absent => {
            let mut voters = situation.hosts.iter_mut().filter(|wanted| !wanted.host.is_replica);
            let first = voters.next().expect("the file has a voter");
            planner.push([Step::Bootstrap(first.host.clone()), Step::Await(first.host.clone())]);
            (first.role, first.lacks_files) = (Role::Serving, false);
            first.backup_changes = vec!["a new cluster".to_owned()];
            first.changes = vec!["settings that forbid another bootstrap".to_owned()];
            situation.phase = Phase::Bootstrapping;
        }
        Phase::Bootstrapping | Phase::Serving => {}
    }
    if situation.phase == Phase::Bootstrapping {
        // The first member gets its final settings before another one joins.
        situation.capacity = 1;
    }
    planner.secure(&situation);
    planner.change_members(&situation)?;
    Ok(planner.plan)
}

/// A quorum may need every member, so none is waited for alone.
fn start_all(situation: &Situation) -> Plan {
    let ours = situation.hosts.iter().filter(|host| host.is_ours);
    let starts = ours.map(|wanted| Step::Start(wanted.host.clone(), wanted.changes.clone()));
    Plan { steps: starts.chain([Step::AwaitQuorum]).collect(), risks: Vec::new() }
}

#[derive(Default)]
struct Planner {
    plan: Plan,
    /// The number of voters after the steps so far.
    voters: usize,
}

impl Planner {
    fn push(&mut self, steps: impl IntoIterator<Item = Step>) {
        self.plan.steps.extend(steps);
    }

    fn secure(&mut self, situation: &Situation) {
        if situation.lacks_authentication {
            self.push([Step::EnableAuthentication]);
        }
        if situation.lacks_authentication && situation.phase == Phase::Serving {
            self.plan.risks.push(
                "authentication is enabled, which locks out clients without a user".to_owned(),
            );
        }
        if situation.begins_compaction {
            let risk = "old revisions are compacted from now on; auto-compaction-retention: 0 in settings keeps them";
            self.plan.risks.push(risk.to_owned());
        }
        if situation.is_root_exposed {
            self.push([Step::RevokeRoot]);
            self.plan.risks.push(
                "root's certificate is revoked, because hosts hold its key; other copies of it stop working".to_owned(),
            );
        }
    }

    /// Dead members go first, because their votes make every other step unsafe. Members leave before a smaller size is
    /// set, or the leader would choose which ones to remove. Members join before the restarts as far as the size allows,
    /// so that a restart has the most voters to spare. A voter that becomes a replica restarts first, which frees its
    /// place, and new replicas join last.
    fn change_members(&mut self, situation: &Situation) -> Result<(), PlanError> {
        let with_role = |role| situation.hosts.iter().filter(move |host| host.role == role);
        let voters_with = |role| with_role(role).filter(|wanted| !wanted.host.is_replica);
        let replicas_with = |role| with_role(role).filter(|wanted| wanted.host.is_replica);
        let (alive, dead): (Vec<_>, Vec<_>) =
            situation.departing.iter().partition(|departing| departing.is_alive);
        let size = situation.hosts.iter().filter(|wanted| !wanted.host.is_replica).count();
        let joining = voters_with(Role::Unlisted).count();
        self.voters = size - joining + alive.len();
        if self.voters == 1
            && let [only] = &alive[..]
        {
            return Err(PlanError::RemovesOnlyMember { label: only.label.clone() });
        }
        for departing in &dead {
            self.remove(departing);
        }
        let has_revoked = situation.is_root_exposed || !dead.is_empty();
        let outdated = with_role(Role::Serving).filter(|wanted| wanted.lacks_files || has_revoked);
        self.push(outdated.map(|wanted| Step::CopyFiles(wanted.host.clone())));
        for host in with_role(Role::Absent).filter(|it| it.votes()) {
            self.start(host);
        }

        let removes_live_voters = !alive.is_empty();
        let mut alive = alive.into_iter();
        let mut new = voters_with(Role::Unlisted);
        // The last voter cannot leave before another one has joined.
        let are_all_hosts_new = joining == size;
        let voters_min = if are_all_hosts_new { size.max(2) } else { size };
        while self.voters > voters_min
            && let Some(departing) = alive.next()
        {
            self.remove(departing);
        }
        for host in replicas_with(Role::Serving) {
            self.update(host, situation.phase);
        }
        for departing in alive {
            match new.next() {
                Some(host) => self.replace(departing, host),
                None => self.remove(departing),
            }
        }
        while self.voters < situation.capacity
            && let Some(host) = new.next()
        {
            self.join(host, None);
        }
        for host in voters_with(Role::Serving) {
            self.update(host, situation.phase);
        }
        for host in new {
            self.join(host, None);
        }
        for host in replicas_with(Role::Absent).filter(|it| !it.votes()) {
            self.start(host);
        }
        for host in replicas_with(Role::Unlisted) {
            self.join(host, None);
        }
        if removes_live_voters {
            // The removals have revoked certificates.
            self.push(situation.hosts.iter().map(|wanted| Step::CopyFiles(wanted.host.clone())));
        }
        Ok(())
    }

    fn remove(&mut self, departing: &Departing) {
        self.push([Step::Remove(departing.clone())]);
        if departing.is_alive {
            self.voters -= 1;
        }
        self.plan.risks.push(departing.risk());
    }

    fn replace(&mut self, departing: &Departing, host: &HostSituation) {
        if self.voters == 1 {
            // The only voter leaves after its replacement serves.
            self.join(host, None);
            self.remove(departing);
        } else {
            self.join(host, Some(departing));
        }
    }

    /// In a full cluster the new member waits as a standby, and is admitted as soon as `making_way` has left.
    fn join(&mut self, wanted: &HostSituation, making_way: Option<&Departing>) {
        let host = &wanted.host;
        self.push([if wanted.changes_role {
            Step::Start(host.clone(), wanted.changes.clone())
        } else {
            Step::Join(host.clone())
        }]);
        if let Some(departing) = making_way {
            self.remove(departing);
        }
        self.push([Step::Await(host.clone()), Step::StartBackups(host.clone(), Vec::new())]);
        self.voters += usize::from(!host.is_replica);
    }

    fn start(&mut self, wanted: &HostSituation) {
        self.push([
            Step::Start(wanted.host.clone(), wanted.changes.clone()),
            Step::Await(wanted.host.clone()),
        ]);
        self.start_backups(wanted);
    }

    fn start_backups(&mut self, wanted: &HostSituation) {
        if !wanted.backup_changes.is_empty() {
            self.push([Step::StartBackups(wanted.host.clone(), wanted.backup_changes.clone())]);
        }
    }

    fn update(&mut self, wanted: &HostSituation, phase: Phase) {
        if wanted.changes.is_empty() {
            return self.start_backups(wanted);
        }
        let (host, voters) = (&wanted.host, self.voters + usize::from(wanted.changes_role));
        if voters < 3 && phase == Phase::Serving && wanted.votes() {
            let risk = format!(
                "the cluster is unavailable while {host} restarts, because its voters are only {voters}"
            );
            self.plan.risks.push(risk);
        }
        self.start(wanted);
    }
}

impl Step {
    /// The host on which this step starts a service with the file's package and settings.
    pub fn started_host(&self) -> Option<&Host> {
        match self {
            Self::Start(host, changes) if !changes.is_empty() => Some(host),
            Self::Bootstrap(host) | Self::Join(host) | Self::StartBackups(host, _) => Some(host),
            _ => None,
        }
    }

    /// The step's line in a plan; `None` for a wait.
    pub fn describe(&self) -> Option<String> {
        Some(match self {
            Self::Bootstrap(host) => format!("{host}: install, and bootstrap a new cluster"),
            Self::EnableAuthentication => "enable authentication".to_owned(),
            Self::RevokeRoot => "replace root's certificate".to_owned(),
            Self::CopyFiles(host) => {
                format!("{host}: update certificates and seeds, without a restart")
            }
            Self::Start(host, changes) if changes.is_empty() => {
                format!("{host}: wait for the member")
            }
            Self::Start(host, changes) => format!("{host}: restart for {}", changes.join("; ")),
            Self::Join(host) if host.is_replica => {
                format!("{host}: install, and join as a replica")
            }
            Self::Join(host) => format!("{host}: install, and join the cluster"),
            Self::AwaitQuorum => "wait for a quorum, then plan the rest".to_owned(),
            Self::StartBackups(host, changes) if changes.is_empty() => {
                format!("{host}: schedule backups")
            }
            Self::StartBackups(host, changes) => {
                format!("{host}: schedule backups for {}", changes.join("; "))
            }
            Self::Remove(Departing { label, .. }) => format!("{label}: remove"),
            Self::Await(_) => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// One word for each host: its name, after `*` if it is outdated, `?` if it is down, `+` if it is new, `-` if it
    /// departs, and `!` if it departs and is dead. A replica's name is in upper case.
    fn situation(words: &str, capacity: usize) -> Situation {
        let (mut hosts, mut departing) = (Vec::new(), Vec::new());
        for word in words.split(' ') {
            let (mark, name) = word.split_at(word.len() - 1);
            let is_replica = name.chars().all(char::is_uppercase);
            let host = Host { is_replica, ..Host::parse(name).unwrap() };
            let role = match mark {
                "-" | "!" => {
                    let (label, is_alive) = (name.to_owned(), mark == "-");
                    departing.push(Departing {
                        label,
                        host: Some(host),
                        id: Some("1".into()),
                        is_alive,
                        is_reachable: is_alive,
                    });
                    continue;
                }
                "+" => Role::Unlisted,
                "?" => Role::Absent,
                _ => Role::Serving,
            };
            let changes = Vec::from_iter((!mark.is_empty()).then(|| "settings".to_owned()));
            let is_ours = role != Role::Unlisted;
            hosts.push(HostSituation {
                changes_role: false,
                host,
                role,
                is_ours,
                changes,
                lacks_files: false,
                backup_changes: Vec::new(),
            });
        }
        let phase = Phase::Serving;
        Situation {
            phase,
            hosts,
            departing,
            capacity,
            lacks_authentication: false,
            is_root_exposed: false,
            begins_compaction: false,
        }
    }

    fn order(situation: &Situation) -> String {
        let word = |step: Step| match step {
            Step::Bootstrap(host) => Some(format!("bootstrap-{host}")),
            Step::Start(host, _) => Some(format!("start-{host}")),
            Step::Join(host) => Some(format!("join-{host}")),
            Step::Await(host) => Some(host.to_string()),
            Step::Remove(departing) => Some(format!("remove-{}", departing.label)),
            Step::EnableAuthentication => Some("auth".to_owned()),
            Step::AwaitQuorum => Some("quorum".to_owned()),
            Step::RevokeRoot | Step::CopyFiles(_) | Step::StartBackups(..) => None,
        };
        Vec::from_iter(plan(situation).unwrap().steps.into_iter().filter_map(word)).join(" ")
    }

    #[test]
    fn voter_and_replica_swap_their_roles_by_restarts() {
        for words in ["a b *C +d", "a b ?C +d"] {
            let mut swap = situation(words, 3);
            swap.hosts[2..].iter_mut().for_each(|wanted| wanted.changes_role = true);
            assert_eq!(order(&swap), "start-C C start-d d", "{words}");
            assert_eq!(plan(&swap).unwrap().risks, [""; 0]);
        }
    }

    #[test]
    fn members_change_one_at_a_time_in_a_safe_order() {
        for (words, capacity, expected) in [
            ("*a ?b *c", 3, "start-b b start-a a start-c c"),
            ("*a *b *c +d +e", 3, "start-a a start-b b start-c c join-d d join-e e"),
            ("*a *b *c -d !e", 5, "remove-e remove-d start-a a start-b b start-c c"),
            ("*a *b !c +d +e +f", 3, "remove-c join-d d start-a a start-b b join-e e join-f f"),
            ("a -b -c +d +e", 3, "join-d remove-b d join-e remove-c e"),
            ("+R *a *b *c", 3, "start-a a start-b b start-c c join-R R"),
            ("?R *a b c", 3, "start-a a start-R R"),
            ("a b *C +d", 3, "start-C C join-d d"),
            ("-a -b -c +d", 3, "remove-a join-d remove-b d remove-c"),
        ] {
            assert_eq!(order(&situation(words, capacity)), expected, "{words}");
        }
        assert_eq!(plan(&situation("a b c", 3)), Ok(Plan::default()));
        assert!(plan(&situation("-a +b", 1)).unwrap_err().to_string().contains("only member"));
    }

    #[test]
    fn new_cluster_has_authentication_and_forbids_a_bootstrap_before_it_grows() {
        let new = Situation {
            phase: Phase::Absent,
            lacks_authentication: true,
            ..situation("+R +a +b +c", 7)
        };
        assert_eq!(order(&new), "bootstrap-a a auth start-a a join-b b join-c c join-R R");
        assert_eq!(plan(&new).unwrap().risks, [""; 0]);
        let interrupted = Situation { phase: Phase::Bootstrapping, ..situation("*a +b +c", 3) };
        assert_eq!(order(&interrupted), "start-a a join-b b join-c c");
    }

    #[test]
    fn cluster_without_a_quorum_gains_and_loses_no_member() {
        let down = Situation { phase: Phase::Down, ..situation("?a ?b !c +d", 3) };
        assert_eq!(order(&down), "start-a start-b quorum");
    }

    #[test]
    fn removals_and_outages_need_consent() {
        let risks = |words, capacity| plan(&situation(words, capacity)).unwrap().risks.join("\n");
        assert_eq!(risks("*a *b *c +d", 3), "");
        assert!(risks("a b !c +d", 3).starts_with("c is removed"));
        assert!(risks("*a +b +c", 1).contains("unavailable while a restarts"));
    }

    #[test]
    fn every_remaining_member_gets_the_crl_after_the_last_removal() {
        for words in ["a b !c +d", "a b -c +d"] {
            let steps = plan(&situation(words, 3)).unwrap().steps;
            let after = steps.rsplit(|step| matches!(step, Step::Remove(_))).next().unwrap();
            for name in ["a", "b"] {
                assert!(after.contains(&Step::CopyFiles(Host::parse(name).unwrap())), "{words}");
            }
        }
    }
}
