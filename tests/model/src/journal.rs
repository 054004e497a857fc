//! The record of hooks that have run, and injected faults.

/// One hook or action that was run.
#[derive(Clone, Debug)]
pub struct Entry {
    /// The unit that ran it.
    pub unit: String,
    /// Hook name (`cluster-relation-joined`), or `action:<name>`.
    pub hook: String,
    /// Remote unit, remote application for app-level hooks, or storage id; empty otherwise.
    pub about: String,
    /// `JUJU_DEPARTING_UNIT`, empty otherwise.
    pub departing: String,
    /// How it ended.
    pub end: End,
    /// The number of hook tool and system tool calls.
    pub tool_calls: u32,
    /// Names of the hook tools called, in order. Some calls have a cost: each `resource-get` of an attached resource
    /// logs a warning on the controller.
    pub tools: Vec<String>,
    /// Standard output, followed by standard error.
    pub output: String,
}

/// How a hook or action ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum End {
    /// Exit 0, everything it wrote was committed.
    Done,
    /// The charm has no such hook: counts as success.
    Missing,
    /// A non-zero exit or a kill, as the text says. Nothing was committed.
    Failed(String),
    /// Exit 0, but the commit was refused. Juju 3 may have committed changes of secrets.
    Refused(String),
}

impl std::fmt::Display for Entry {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.unit, self.hook)?;
        if !self.about.is_empty() {
            write!(f, " {}", self.about)?;
        }
        if !self.departing.is_empty() {
            write!(f, " departing={}", self.departing)?;
        }
        match &self.end {
            End::Done => Ok(()),
            End::Missing => write!(f, " (missing)"),
            End::Failed(why) => write!(f, " FAILED: {why}"),
            End::Refused(why) => write!(f, " REFUSED: {why}"),
        }
    }
}

/// A fault that is injected once, during a hook or action.
#[derive(Clone, Debug)]
pub struct Fault {
    /// The unit whose hook is affected.
    pub unit: String,
    /// The hook or action name; `None` matches the next one.
    pub hook: Option<String>,
    /// The number of tool calls that complete before the fault. Both hook tools and system tools such as `systemctl`
    /// count.
    pub after_tool_calls: u32,
    /// The kind of fault.
    pub what: FaultKind,
}

/// The faults that can be injected into a hook.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FaultKind {
    /// The next hook tool fails, as when the controller restarts.
    FailTool,
    /// SIGKILL to the hook.
    KillHook,
    /// Leadership moves to this unit without notice to the running hook.
    MoveLeader(String),
    /// The machine loses power; its services and the hook die.
    KillMachine,
}
