//! The context of a running hook: its cached reads and uncommitted writes.

use std::collections::BTreeMap;

use serde_json::{Map, Value};

use crate::state::{Bag, Secret};
use crate::uniter::Call;

/// The state of one running hook.
#[derive(Debug)]
pub(crate) struct Context {
    pub unit: String,
    pub call: Call,
    /// Relation data as first read in this hook.
    pub cache: BTreeMap<(u32, String), Bag>,
    pub pending: Pending,
    pub action: Option<ActionRun>,
    pub tool_calls: u32,
    /// Names of the hook tools called so far.
    pub tools: Vec<String>,
    pub pid: Option<u32>,
    /// Why the model killed the hook, if it did.
    pub killed: Option<String>,
    pub must_reboot: bool,
    pub must_fail_tool: bool,
    /// Whether the unit was dying when the hook began.
    pub is_dying: bool,
    /// Whether it was the leader then. Juju reads the list of owned secrets only once.
    pub is_leader: bool,
}

/// Writes that are committed only if the hook succeeds.
#[derive(Debug, Default)]
pub(crate) struct Pending {
    /// Databag writes, by relation and by unit or application. An empty value deletes the key.
    pub relations: BTreeMap<(u32, String), Bag>,
    pub opened: Vec<String>,
    pub closed: Vec<String>,
    pub state: Bag,
    pub storage: Vec<(String, u32)>,
    pub secrets: Vec<SecretChange>,
}

/// A change of a secret.
#[derive(Debug)]
pub(crate) enum SecretChange {
    Add(String, Secret),
    Set(String, Option<String>, Option<String>, Bag),
    /// The unit starts tracking the revision that this hook creates.
    Follow(String, String),
    Grant(String, u32, Option<String>),
    Revoke(String, Option<u32>, Option<String>),
    Remove(String, Option<u32>),
}

impl SecretChange {
    /// The ID of the secret.
    pub(crate) fn id(&self) -> &str {
        match self {
            Self::Add(id, _)
            | Self::Set(id, ..)
            | Self::Follow(id, _)
            | Self::Grant(id, ..)
            | Self::Revoke(id, ..)
            | Self::Remove(id, _) => id,
        }
    }
}

/// A running action.
#[derive(Debug, Default)]
pub(crate) struct ActionRun {
    pub id: u32,
    pub params: Map<String, Value>,
    pub results: Bag,
    pub failure: Option<String>,
    pub log: Vec<String>,
}

impl Context {
    pub(crate) fn new(unit: &str, call: Call, action: Option<ActionRun>) -> Self {
        Self {
            unit: unit.into(),
            call,
            cache: BTreeMap::new(),
            pending: Pending::default(),
            action,
            tool_calls: 0,
            tools: Vec::new(),
            pid: None,
            killed: None,
            must_reboot: false,
            must_fail_tool: false,
            is_dying: false,
            is_leader: false,
        }
    }
}
