//! Tests every kind of request against every kind of grant, using a reference model that checks one key at a time.

use crate::common::member::Member;
use api::Error;
use api::authpb::Permission;
use api::authpb::permission::Type;
use api::etcdserverpb::request_op::Request;
use api::etcdserverpb::{
    CompactionRequest, Compare, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest,
};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use quorate_store::{AuthInfo, AuthOp, LeaseId, Op, PasswordHash, ROOT};

/// A `(key, range_end)` pair in wire format.
type Range = (&'static str, &'static str);

/// The keys at which grants and requests may begin and end.
const BOUNDARIES: [&str; 6] = ["a", "aa", "ab", "b", "ba", "c"];

/// Every boundary, its successor key, and keys beyond all boundaries. No grant or request ends between two of these, so
/// they represent the whole key space.
fn every_key() -> Vec<Vec<u8>> {
    let mut keys: Vec<Vec<u8>> = vec![b"\0".to_vec(), b"zz".to_vec()];
    for border in BOUNDARIES {
        keys.push(border.as_bytes().to_vec());
        keys.push([border.as_bytes(), b"\0"].concat());
    }
    keys.sort();
    keys
}

/// Whether `key` is in the range, following etcd's definition of `key` and `range_end`.
fn is_in(key: &[u8], (start, end): Range) -> bool {
    match end {
        "" => key == start.as_bytes(),
        "\0" => key >= start.as_bytes(),
        end => key >= start.as_bytes() && key < end.as_bytes(),
    }
}

/// Read or write permission on a range.
#[derive(Clone, Copy, Debug)]
struct Grant {
    range: Range,
    read: bool,
    write: bool,
}

impl Grant {
    fn permission(self) -> Permission {
        let perm_type = match (self.read, self.write) {
            (true, true) => Type::Readwrite,
            (true, false) => Type::Read,
            _ => Type::Write,
        };
        let (key, range_end) = self.range;
        Permission { perm_type: perm_type as i32, key: key.into(), range_end: range_end.into() }
    }
}

/// The reference model: the grants of all the user's roles, and the keys attached to each lease.
struct Model {
    root: bool,
    grants: Vec<Grant>,
    leases: Vec<Vec<&'static str>>,
}

impl Model {
    fn one(&self, key: &[u8], write: bool) -> bool {
        let applies = |grant: &Grant| if write { grant.write } else { grant.read };
        self.root || self.grants.iter().any(|grant| applies(grant) && is_in(key, grant.range))
    }

    /// Whether every key in the range is granted. An empty range is treated as its start key.
    fn all(&self, range: Range, write: bool) -> bool {
        let mut keys: Vec<_> = every_key().into_iter().filter(|key| is_in(key, range)).collect();
        if keys.is_empty() {
            keys.push(range.0.as_bytes().to_vec());
        }
        keys.iter().all(|key| self.one(key, write))
    }

    fn lease(&self, lease: usize, write: bool) -> bool {
        let keys = self.leases.get(lease.wrapping_sub(1)).into_iter().flatten();
        keys.into_iter().all(|key| self.one(key.as_bytes(), write))
    }

    fn may(&self, ask: &TestRequest) -> bool {
        match ask {
            TestRequest::Range(range) | TestRequest::Watch(range) => self.all(*range, false),
            TestRequest::Put { key, prev_kv, lease } => {
                self.one(key.as_bytes(), true)
                    && (!prev_kv || self.one(key.as_bytes(), false))
                    && self.lease(*lease, true)
            }
            TestRequest::Delete { range, prev_kv } => {
                self.all(*range, true) && (!prev_kv || self.all(*range, false))
            }
            TestRequest::Txn { compares, success, failure } => {
                compares.iter().all(|range| self.all(*range, false))
                    && success.iter().chain(failure).all(|ask| self.may(ask))
            }
            TestRequest::Revoke(lease) | TestRequest::KeepAlive(lease) => self.lease(*lease, true),
            TestRequest::TimeToLive(lease) => self.lease(*lease, false),
            TestRequest::Leases => (1..=self.leases.len()).all(|lease| self.lease(lease, false)),
            TestRequest::Admin => self.root,
        }
    }
}

/// A request whose permissions are checked.
#[derive(Clone, Debug)]
enum TestRequest {
    Range(Range),
    Watch(Range),
    Put { key: &'static str, prev_kv: bool, lease: usize },
    Delete { range: Range, prev_kv: bool },
    Txn { compares: Vec<Range>, success: Vec<TestRequest>, failure: Vec<TestRequest> },
    Revoke(usize),
    KeepAlive(usize),
    TimeToLive(usize),
    Leases,
    Admin,
}

impl TestRequest {
    fn range_request((key, end): Range) -> RangeRequest {
        RangeRequest { key: key.into(), range_end: end.into(), ..Default::default() }
    }

    /// Converts the request to a transaction operation.
    fn op(&self) -> RequestOp {
        let request = match self {
            Self::Range(range) => Request::RequestRange(Self::range_request(*range)),
            Self::Put { .. } => match self.command() {
                Some(Op::Put(put)) => Request::RequestPut(put),
                _ => unreachable!("a put is a put"),
            },
            Self::Delete { .. } => match self.command() {
                Some(Op::DeleteRange(delete)) => Request::RequestDeleteRange(delete),
                _ => unreachable!("a deletion is a deletion"),
            },
            Self::Txn { compares, success, failure } => {
                Request::RequestTxn(txn(compares, success, failure))
            }
            other => unreachable!("{other:?} is never put into a transaction"),
        };
        RequestOp { request: Some(request) }
    }

    /// Converts the request to a raft command; `None` for a read.
    fn command(&self) -> Option<Op> {
        Some(match self {
            Self::Put { key, prev_kv, lease } => Op::Put(PutRequest {
                key: (*key).into(),
                prev_kv: *prev_kv,
                lease: *lease as i64,
                ..Default::default()
            }),
            Self::Delete { range: (key, end), prev_kv } => Op::DeleteRange(DeleteRangeRequest {
                key: (*key).into(),
                range_end: (*end).into(),
                prev_kv: *prev_kv,
            }),
            Self::Txn { compares, success, failure } => Op::Txn(txn(compares, success, failure)),
            Self::Revoke(lease) => Op::LeaseRevoke(vec![LeaseId(*lease as i64)]),
            Self::Admin => Op::Compact(CompactionRequest::default()),
            _ => return None,
        })
    }

    /// Runs the permission checks that are made when a request arrives.
    fn check(&self, member: &Member, who: Option<&AuthInfo>) -> Result<(), Error> {
        member.store.read(|store| match self {
            Self::Range(range) => store.auth().check_range(who, &Self::range_request(*range)),
            Self::Watch((key, end)) => store.auth().may_watch(who, key.as_bytes(), end.as_bytes()),
            Self::Put { .. } | Self::Delete { .. } | Self::Txn { .. } => match self.command() {
                Some(Op::Put(put)) => store.check_put_permitted(who, &put),
                Some(Op::DeleteRange(delete)) => store.auth().check_delete_range(who, &delete),
                Some(Op::Txn(txn)) => store.check_txn_permitted(who, &txn),
                _ => unreachable!("these are commands"),
            },
            Self::Revoke(lease) => store.check_lease_revoke(who, LeaseId(*lease as i64)),
            Self::KeepAlive(lease) => store.check_lease_keep_alive(who, LeaseId(*lease as i64)),
            Self::TimeToLive(lease) => store.check_lease_time_to_live(who, LeaseId(*lease as i64)),
            Self::Leases => store.check_leases(who),
            Self::Admin => store.auth().check_admin(who),
        })
    }
}

fn txn(compares: &[Range], success: &[TestRequest], failure: &[TestRequest]) -> TxnRequest {
    let compare = |(key, end): &Range| Compare {
        key: (*key).into(),
        range_end: (*end).into(),
        ..Default::default()
    };
    TxnRequest {
        compare: compares.iter().map(compare).collect(),
        success: success.iter().map(TestRequest::op).collect(),
        failure: failure.iter().map(TestRequest::op).collect(),
    }
}

/// A user `u` with one role per list of grants.
fn member(roles: &[Vec<Grant>], leases: &[Vec<&'static str>]) -> Member {
    let mut member = Member::new(u64::MAX);
    let user_add = |name: &str| AuthOp::UserAdd {
        name: name.to_owned(),
        hashed_password: PasswordHash::default(),
        no_password: false,
    };
    let grant_role =
        |user: &str, role: String| AuthOp::UserGrantRole { user: user.to_owned(), role };
    let mut ops = vec![user_add(ROOT), grant_role(ROOT, ROOT.to_owned()), user_add("u")];
    for (number, grants) in roles.iter().enumerate() {
        let role = format!("r{number}");
        ops.push(AuthOp::RoleAdd { name: role.clone() });
        // Grant half of the roles before they have any permissions.
        if number % 2 == 0 {
            ops.push(grant_role("u", role.clone()));
        }
        for grant in grants {
            let permission = Some(grant.permission());
            ops.push(AuthOp::RoleGrantPermission { role: role.clone(), permission });
        }
        if number % 2 == 1 {
            ops.push(grant_role("u", role));
        }
    }
    ops.push(AuthOp::Enable);
    for op in ops {
        member.auth(op).unwrap();
    }
    for (number, keys) in leases.iter().enumerate() {
        let lease = number as i64 + 1;
        member.grant(lease, 60).unwrap();
        for key in keys {
            let put = PutRequest { key: (*key).into(), lease, ..Default::default() };
            member.apply(Op::Put(put)).unwrap();
        }
    }
    member
}

/// Checks the request on arrival and at apply time, and compares both results with the model.
fn assert_as_the_model(member: &mut Member, model: &Model, user: &str, ask: &TestRequest) {
    let who = member.user(user);
    let expected = if model.may(ask) { Ok(()) } else { Err(Error::PermissionDenied) };
    assert_eq!(ask.check(member, Some(&who)), expected, "{ask:?} on arrival");
    let anonymous = ask.check(member, None);
    assert_eq!(anonymous, Err(Error::UserEmpty), "{ask:?} without a user");
    let old = AuthInfo { revision: who.revision - 1, ..who.clone() };
    let outdated = ask.check(member, Some(&old));
    let is_admin = matches!(ask, TestRequest::Admin);
    assert!(is_admin || outdated == Err(Error::AuthOldRevision), "{ask:?} by an old token");
    if let Some(op) = ask.command() {
        let outcome = member.apply_as(Some(&who), op).map(drop);
        let denied = outcome == Err(Error::PermissionDenied);
        assert_eq!(denied, expected.is_err(), "{ask:?} in the log: {outcome:?}");
    }
}

/// Keys are checked one by one, but a rejected request must not be partly applied.
#[test]
fn command_rejected_at_apply_changes_nothing() {
    let grant = Grant { range: ("a", ""), read: true, write: true };
    let mut member = member(&[vec![grant]], &[]);
    let who = member.user("u");
    let before = member.changes.len();
    let put = |key| TestRequest::Put { key, prev_kv: false, lease: 0 };
    let txn =
        TestRequest::Txn { compares: vec![], success: vec![put("a"), put("b")], failure: vec![] };
    for ask in [txn, TestRequest::Delete { range: ("a", "c"), prev_kv: false }] {
        let outcome = member.apply_as(Some(&who), ask.command().unwrap());
        assert_eq!(outcome, Err(Error::PermissionDenied));
    }
    assert_eq!(member.changes.len(), before);
}

fn every_range() -> Vec<Range> {
    let mut ranges = Vec::new();
    for key in BOUNDARIES {
        ranges.extend(["", "\0"].map(|end| (key, end)));
        ranges.extend(BOUNDARIES.map(|end| (key, end)));
    }
    ranges.push(("\0", "\0"));
    ranges
}

fn every_simple_ask() -> Vec<TestRequest> {
    let mut asks = vec![TestRequest::Leases, TestRequest::Admin];
    for range in every_range() {
        asks.extend([TestRequest::Range(range), TestRequest::Watch(range)]);
        asks.extend([false, true].map(|prev_kv| TestRequest::Delete { range, prev_kv }));
        asks.push(TestRequest::Txn { compares: vec![range], success: vec![], failure: vec![] });
    }
    for key in BOUNDARIES {
        for lease in 0..=2 {
            asks.extend([false, true].map(|prev_kv| TestRequest::Put { key, prev_kv, lease }));
        }
    }
    for lease in 1..=2 {
        asks.extend([
            TestRequest::KeepAlive(lease),
            TestRequest::TimeToLive(lease),
            TestRequest::Revoke(lease),
        ]);
    }
    asks
}

/// One grant of every type on a point, a range, a prefix, everything from a key on, and all.
#[test]
fn each_kind_of_grant_allows_exactly_its_keys() {
    let shapes = [("a", ""), ("aa", "b"), ("a", "b"), ("ab", "\0"), ("\0", "\0")];
    for range in shapes {
        for (read, write) in [(true, false), (false, true), (true, true)] {
            let grants = vec![Grant { range, read, write }];
            let leases = || vec![vec!["a"], vec!["ab", "b"]];
            let fresh = || member(std::slice::from_ref(&grants), &leases());
            let model = Model { root: false, grants: grants.clone(), leases: leases() };
            let mut subject = fresh();
            for ask in every_simple_ask() {
                assert_as_the_model(&mut subject, &model, "u", &ask);
                if ask.command().is_some() && model.may(&ask) {
                    // The request may have moved keys between leases.
                    subject = fresh();
                }
            }
        }
    }
}

#[test]
fn root_may_do_everything_and_a_user_without_roles_nothing() {
    let leases = || vec![vec!["a"], vec!["ab", "b"]];
    for ask in every_simple_ask() {
        let model = Model { root: true, grants: vec![], leases: leases() };
        assert_as_the_model(&mut member(&[], &leases()), &model, ROOT, &ask);
        let model = Model { root: false, grants: vec![], leases: leases() };
        assert_as_the_model(&mut member(&[], &leases()), &model, "u", &ask);
    }
}

fn any_range() -> impl Strategy<Value = Range> {
    select(every_range())
}

fn any_grant() -> impl Strategy<Value = Grant> {
    let names_keys = |range: &Range| matches!(range.1, "" | "\0") || range.0 < range.1;
    let kinds = vec![(true, false), (false, true), (true, true)];
    (any_range().prop_filter("a grant names keys", names_keys), select(kinds))
        .prop_map(|(range, (read, write))| Grant { range, read, write })
}

/// Generates roles without duplicate ranges, because a second grant on a range replaces the first.
fn any_roles() -> impl Strategy<Value = Vec<Vec<Grant>>> {
    let role = vec(any_grant(), 0..4).prop_map(|mut grants| {
        grants.sort_by_key(|grant| grant.range);
        grants.dedup_by_key(|grant| grant.range);
        grants
    });
    vec(role, 0..4)
}

fn any_op(deep: u32) -> impl Strategy<Value = TestRequest> {
    let key = || select(BOUNDARIES.to_vec());
    let leaf = prop_oneof![
        any_range().prop_map(TestRequest::Range),
        (key(), any::<bool>(), 0_usize..4).prop_map(|(key, prev_kv, lease)| TestRequest::Put {
            key,
            prev_kv,
            lease
        }),
        (any_range(), any::<bool>())
            .prop_map(|(range, prev_kv)| TestRequest::Delete { range, prev_kv }),
    ];
    leaf.prop_recursive(deep, 16, 4, |inner| {
        (vec(any_range(), 0..2), vec(inner.clone(), 0..3), vec(inner, 0..3)).prop_map(
            |(compares, success, failure)| TestRequest::Txn { compares, success, failure },
        )
    })
}

fn any_ask() -> impl Strategy<Value = TestRequest> {
    prop_oneof![
        8 => any_op(3),
        2 => any_range().prop_map(TestRequest::Watch),
        1 => (0_usize..4).prop_map(TestRequest::Revoke),
        1 => (0_usize..4).prop_map(TestRequest::KeepAlive),
        1 => (0_usize..4).prop_map(TestRequest::TimeToLive),
        1 => Just(TestRequest::Leases),
        1 => Just(TestRequest::Admin),
    ]
}

/// Each key is attached to at most one lease.
fn any_leases() -> impl Strategy<Value = Vec<Vec<&'static str>>> {
    vec(0_usize..4, BOUNDARIES.len()).prop_map(|leases| {
        let on = |lease| {
            let keys = BOUNDARIES.iter().zip(&leases).filter(move |(_, at)| **at == lease);
            keys.map(|(key, _)| *key).collect()
        };
        (1..4).map(on).collect()
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    #[test]
    fn random_roles_allow_exactly_the_granted_keys(
        roles in any_roles(),
        leases in any_leases(),
        ask in any_ask(),
    ) {
        let grants = roles.concat();
        let mut subject = member(&roles, &leases);
        let model = Model { root: false, grants, leases };
        assert_as_the_model(&mut subject, &model, "u", &ask);
    }

    /// Permissions are updated incrementally at run time, but recomputed when loaded from the database.
    #[test]
    fn restart_does_not_change_permissions(
        roles in any_roles(),
        leases in any_leases(),
        asks in vec(any_ask(), 1..8),
    ) {
        let member = member(&roles, &leases);
        let restarted = member.restarted();
        for ask in asks {
            let who = member.user("u");
            prop_assert_eq!(ask.check(&restarted, Some(&who)), ask.check(&member, Some(&who)));
        }
    }
}
