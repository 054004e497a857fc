//! The tables of a key and a value, with their SQL statements.

/// A table whose rows are a key, a value and their checksum.
#[derive(Clone, Copy)]
pub(crate) struct Table {
    pub name: &'static str,
    /// 2 when the value is part of the primary key.
    pub(super) key_columns: usize,
    pub(super) select_all: &'static str,
    pub(super) select: &'static str,
    pub(super) replace: &'static str,
    pub(super) delete: &'static str,
}

macro_rules! table {
    ($name:literal, $key:literal) => {
        table!($name, $key, 1, "")
    };
    ($name:literal, $key:literal, $key_columns:literal, $and:literal) => {
        Table {
            name: $name,
            key_columns: $key_columns,
            select_all: concat!("SELECT * FROM ", $name, " ORDER BY ", $key),
            select: concat!("SELECT * FROM ", $name, " WHERE ", $key, " = ?", $and),
            replace: concat!("REPLACE INTO ", $name, " VALUES(?, ?, ?)"),
            delete: concat!("DELETE FROM ", $name, " WHERE ", $key, " = ?", $and),
        }
    };
}

impl Table {
    pub const META: Self = table!("meta", "name");
    pub const LEASE: Self = table!("lease", "id");
    pub const LEASE_DEADLINE: Self = table!("lease_deadline", "id");
    pub const ALARM: Self = table!("alarm", "member", 2, " AND kind = ?");
    pub const MEMBER: Self = table!("member", "id");
    pub const USER: Self = table!("auth_user", "name");
    pub const ROLE: Self = table!("auth_role", "name");
    pub const LIMIT: Self = table!("limits", "name");
    pub const V2_NODE: Self = table!("v2_node", "path");
    pub const V2_EVENT: Self = table!("v2_event", "idx");
    pub const HISTORY_FILE: Self = table!("history_file", "number");

    /// The tables of the replicated state. A table listed here must be read in full by the load and by snapshots: both
    /// compare its digest.
    pub const ALL: &[Self] = &[
        Self::META,
        Self::LEASE,
        Self::LEASE_DEADLINE,
        Self::ALARM,
        Self::MEMBER,
        Self::USER,
        Self::ROLE,
        Self::LIMIT,
        Self::V2_NODE,
        Self::V2_EVENT,
    ];
}
