//! Runs the judge of member 1 through the traces in `traces/`, on a stepped clock.
//!
//! A line with `>` changes the world at that second. Every other line of a trace is a new verdict, and none is left out.
//! A trace begins in a healthy cluster of the voters 1, 2 and 3, which 2 leads, and which commits one entry in every step.
//! `QUORATE_DOCS=write` writes the actual verdicts into the files.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::Path;
use std::time::Duration;

use health::VoterSet;
use tokio::time::Instant;
use transport::shedding::Shedding;

use super::judge::Judge;
use super::sample::{Disk, Peer, PeerState, Report, Sample};
use super::thresholds::{SAMPLE_PAUSE, Thresholds};
use super::verdict::Verdict;
use super::{Condition, LogSpeed};
use crate::model::placement::{BackoffLeft, PRIORITY_DEFAULT};
use crate::model::timers::Timers;

/// The steps before second 0.
const WARM_UP_STEPS: u32 = 12;

/// The state from which each step's sample is made.
struct World {
    now: Instant,
    limits: Thresholds,
    judge: Judge,
    sample: Sample,
    /// The words of [`World::report`], one for each peer of the sample.
    behaviours: Vec<String>,
    /// The parts of `log`, `database`, `commits`, `applying`, `probes` and `links` that do not work.
    stopped: Vec<String>,
    /// The peers whose priority is not the default.
    priorities: BTreeMap<u64, u8>,
    entry_bytes: u64,
    wants_probe: bool,
    /// When the leader's running measurement of its links began.
    reach_began: Option<Instant>,
}

impl World {
    fn new() -> Self {
        let limits = Thresholds::new(Duration::from_secs(1), Timers::default(), true);
        let sample = Sample {
            own: 1,
            leader: Some(2),
            is_leader: false,
            voters: VoterSet::new([1]),
            has_clients: true,
            may_write: true,
            priority: PRIORITY_DEFAULT,
            backoff: BackoffLeft::default(),
            is_changing_members: false,
            log: Disk::default(),
            database: Disk::default(),
            longest_sync: Some(Duration::from_millis(5)),
            is_disk_full: false,
            last_index: 0,
            committed: 0,
            applied: 0,
            appended_bytes: 0,
            writes: 0,
            write_bytes: 0,
            oldest_write: None,
            backlog_since: None,
            probe: None,
            reach: None,
            peers: Vec::new(),
        };
        let mut world = Self {
            now: Instant::now(),
            limits,
            judge: Judge::new(limits, true),
            sample,
            behaviours: Vec::new(),
            stopped: Vec::new(),
            priorities: BTreeMap::new(),
            entry_bytes: 300,
            wants_probe: false,
            reach_began: None,
        };
        world.change("voters 1,2,3");
        for _ in 0..WARM_UP_STEPS {
            world.step();
        }
        world
    }

    fn change(&mut self, change: &str) {
        let number = |text: &str| text.parse::<u64>().expect("a number");
        let sample = &mut self.sample;
        match change.split_whitespace().collect::<Vec<_>>()[..] {
            ["end"] => {}
            ["shedding", "off"] => self.judge = Judge::new(self.limits, false),
            ["voters", ref configurations @ ..] => {
                let ids = |list: &&str| list.split(',').map(number).collect::<Vec<_>>();
                let configurations: Vec<_> = configurations.iter().map(ids).collect();
                let highest = configurations.concat().into_iter().max().expect("a voter");
                let peer = |id| Peer { id, state: PeerState::Silent, report: None };
                sample.peers = (2..=highest).map(peer).collect();
                sample.voters = VoterSet::joint(configurations);
                self.behaviours = vec!["serves".to_owned(); sample.peers.len()];
            }
            ["leader", "lost"] => sample.leader = None,
            ["leader", id] => (sample.leader, sample.is_leader) = (Some(number(id)), id == "1"),
            ["peer", ids, behaviour] => {
                for id in ids.split(',') {
                    self.behaviours[number(id) as usize - 2] = behaviour.to_owned();
                }
            }
            [part @ ("log" | "database" | "commits" | "applying" | "probes" | "links"), "stop"] => {
                self.stopped.push(part.to_owned());
            }
            [part, "resume"] => self.stopped.retain(|stopped| stopped != part),
            ["fsync", ms, "ms"] => sample.longest_sync = Some(Duration::from_millis(number(ms))),
            ["checkpoint", mib, "MiB"] => sample.database.step_bytes = number(mib) << 20,
            ["entries", kb, "kB"] => self.entry_bytes = number(kb) * 1000,
            ["disk", state @ ("full" | "free")] => sample.is_disk_full = state == "full",
            ["writes", "end"] => (sample.writes, sample.oldest_write) = (0, None),
            ["writes", count] => {
                (sample.writes, sample.oldest_write) = (number(count) as usize, Some(self.now));
            }
            ["priority", "1", priority] => sample.priority = number(priority) as u8,
            ["priority", id, priority] => {
                self.priorities.insert(number(id), number(priority) as u8);
            }
            ["backoff", "automatic"] => sample.backoff.automatic_ms = 1,
            ["backoff", "operator", chosen] => {
                (sample.backoff.operator_ms, sample.backoff.chosen) = (1, number(chosen));
            }
            ["backoff", "links"] => sample.backoff.links_ms = 1,
            ["backoff", "ends"] => sample.backoff = BackoffLeft::default(),
            ["join", state @ ("begins" | "ends")] => sample.is_changing_members = state == "begins",
            ["backlog"] => sample.backlog_since = Some(self.now),
            ["suspended", seconds, "s"] => self.now += Duration::from_secs(number(seconds)),
            _ => panic!("unknown change: {change}"),
        }
    }

    fn step(&mut self) -> Verdict {
        let works = |part: &str| !self.stopped.iter().any(|stopped| stopped == part);
        let sample = &mut self.sample;
        for (part, disk) in [("log", &mut sample.log), ("database", &mut sample.database)] {
            disk.is_busy = !works(part);
            disk.progress += u64::from(works(part));
        }
        sample.last_index += 1;
        sample.appended_bytes += self.entry_bytes;
        if works("commits") {
            sample.committed = sample.last_index;
        }
        if works("applying") {
            sample.applied = sample.committed;
        }
        sample.probe = self.wants_probe.then(|| works("probes"));
        let has_ended =
            |at: &mut Instant| works("links") || self.now >= *at + self.limits.prompt_write;
        sample.reach = self.reach_began.take_if(has_ended).map(|_| works("links"));
        for at in 0..self.sample.peers.len() {
            let report = self.report(at).or(self.sample.peers[at].report);
            let recent = report.filter(|it| self.now - it.received < self.limits.silent_after);
            let state = match recent {
                Some(report) => PeerState::Reports(report.condition),
                None if self.behaviours[at] == "down" => PeerState::Down,
                None if self.behaviours[at] == "reconnected" => PeerState::Responds,
                None => PeerState::Silent,
            };
            self.sample.peers[at] = Peer { report, state, ..self.sample.peers[at] };
        }
        let verdict = self.judge.step(self.now, &self.sample);
        self.wants_probe = verdict.wants_probe;
        self.reach_began = self.reach_began.or(verdict.wants_reach.then_some(self.now));
        self.now += SAMPLE_PAUSE;
        verdict
    }

    /// The echo response of the peer at this position.
    fn report(&self, at: usize) -> Option<Report> {
        let sample = &self.sample;
        let leads = sample.leader == Some(sample.peers[at].id);
        let commits_promptly = leads && sample.committed == sample.last_index;
        let unready = Condition { has_write_quorum: true, ..Condition::default() };
        let serving = Condition { serves: true, commits_promptly, ..unready };
        let lagging = Condition { is_lagging: true, ..unready };
        let stalled = Condition { is_log_stalled: true, ..Condition::default() };
        let (condition, log_speed) = match self.behaviours[at].as_str() {
            "serves" | "waiting" => (serving, LogSpeed::Fast),
            "slow" => (serving, LogSpeed::Slow),
            "was-slow" => (serving, LogSpeed::RecentlySlow),
            "unready" => (unready, LogSpeed::Fast),
            "stalled" => (stalled, LogSpeed::Slow),
            "lagging" | "behind" => (lagging, LogSpeed::Fast),
            "lagging-slow" => (lagging, LogSpeed::Slow),
            "silent" | "down" | "reconnected" => return None,
            other => panic!("unknown behaviour: {other}"),
        };
        let applied = if self.behaviours[at] == "behind" { 0 } else { sample.committed };
        let priority = self.priorities.get(&sample.peers[at].id).map_or(PRIORITY_DEFAULT, |it| *it);
        let do_writes_wait = condition.is_lagging || self.behaviours[at] == "waiting";
        Some(Report { received: self.now, applied, condition, log_speed, priority, do_writes_wait })
    }
}

fn describe(verdict: &Verdict) -> String {
    let Verdict { condition, shedding, handover, .. } = verdict;
    let order =
        handover.as_ref().map(|it| format!("hands over ({:?}, unfit {:?})", it.cause, it.unfit));
    let words = [
        (condition.serves, "serves"),
        (condition.is_log_stalled, "log stalled"),
        (condition.is_database_stalled, "database stalled"),
        (condition.is_disk_full, "disk full"),
        (condition.is_lagging, "lagging"),
        (condition.is_leaderless, "leaderless"),
        (verdict.do_stalled_logs_block_commits, "no quorum of logs"),
        (*shedding == Shedding::NewCalls, "sheds new calls"),
        (*shedding == Shedding::AllCalls, "sheds all calls"),
        (verdict.wants_reach, "measures its links"),
        (order.is_some(), order.as_deref().unwrap_or_default()),
        (verdict.stands_aside, "stands aside"),
    ];
    let words: Vec<&str> =
        words.iter().filter(|(holds, _)| *holds).map(|(_, word)| *word).collect();
    if words.is_empty() { "does not serve".to_owned() } else { words.join(", ") }
}

/// Returns the trace with the actual verdicts.
fn run(trace: &str) -> String {
    let (mut world, mut actual) = (World::new(), String::new());
    let (mut second, mut previous) = (0.0, "serves".to_owned());
    for line in trace.lines() {
        if !line.starts_with('#') {
            let Some((at, changes)) = line.split_once('>') else { continue };
            while second < at.trim().parse::<f64>().expect("a time") {
                let verdict = describe(&world.step());
                if verdict != previous {
                    writeln!(actual, "{second:5.2}   {verdict}").expect("a string");
                }
                (second, previous) = (second + SAMPLE_PAUSE.as_secs_f64(), verdict);
            }
            changes.split(';').for_each(|change| world.change(change));
        }
        writeln!(actual, "{line}").expect("a string");
    }
    actual
}

fn check(name: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/model/condition/traces").join(name);
    let expected = std::fs::read_to_string(&path).expect("a file of traces");
    let actual: Vec<String> = expected.split("\n\n").map(run).collect();
    if std::env::var("QUORATE_DOCS").is_ok_and(|mode| mode == "write") {
        return std::fs::write(&path, actual.join("\n")).expect("a writable file");
    }
    for (actual, expected) in actual.iter().zip(expected.split("\n\n")) {
        assert!(actual.trim() == expected.trim(), "expected:\n{expected}\n\nactual:\n{actual}");
    }
}

#[test]
fn member_judges_its_disks() {
    check("disks.txt");
}

#[test]
fn member_blames_itself_only_on_evidence() {
    check("evidence.txt");
}

#[test]
fn leader_judges_itself_by_its_log_and_its_commits() {
    check("leader.txt");
}

#[test]
fn leader_hands_over_to_a_voter_of_higher_priority() {
    check("priorities.txt");
}
