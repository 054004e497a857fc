//! Lists of requests to compare. Each list starts on an empty store.

/// Which parts of an error must match.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorMatch {
    /// Code and message: etcd itself produces the message.
    Text,
    /// Only the code: the message comes from the JSON library and varies with its version.
    Code,
}

/// One request.
#[derive(Clone, Copy, Debug)]
pub struct Step {
    /// Under `/v3/`.
    pub path: &'static str,
    pub body: &'static str,
    /// Lines to read from a stream; 0 for a unary response.
    pub lines: usize,
    pub same: ErrorMatch,
    /// Whether the request is skipped for etcd 3.4.
    pub since_3_5: bool,
}

const fn post(path: &'static str, body: &'static str) -> Step {
    Step { path, body, lines: 0, same: ErrorMatch::Text, since_3_5: false }
}

const fn bad(path: &'static str, body: &'static str) -> Step {
    Step { same: ErrorMatch::Code, ..post(path, body) }
}

const fn stream(path: &'static str, body: &'static str, lines: usize) -> Step {
    Step { lines, ..post(path, body) }
}

const fn since_3_5(step: Step) -> Step {
    Step { since_3_5: true, ..step }
}

/// All request lists, with their names.
pub const ALL: [(&str, &[Step]); 9] = [
    ("keys", KEYS),
    ("transactions", TRANSACTIONS),
    ("leases", LEASES),
    ("watches", WATCHES),
    ("members_and_maintenance", MAINTENANCE),
    ("users_and_roles", USERS),
    ("locks_and_elections", LOCKS),
    ("routing", ROUTING),
    ("malformed_requests", GARBAGE),
];

const KEYS: &[Step] = &[
    post("kv/range", r#"{"key":"Zm9v"}"#),
    post("kv/put", r#"{"key":"Zm9v","value":"YmFy"}"#),
    post("kv/put", r#"{"key":"Zm9v","value":"YmF6","prev_kv":true}"#),
    post("kv/put", r#"{"key":"Zm9v","prevKv":true,"value":"+/+/"}"#),
    post("kv/put", r#"{"key":"Zm9w"}"#),
    post("kv/put", r#"{"key":"Zm9x","value":"","lease":"0"}"#),
    post("kv/range", r#"{"key":"Zm9v","range_end":"Zm9x"}"#),
    post("kv/range", r#"{"key":"Zm9v","rangeEnd":"Zm94","limit":"2","sortOrder":"DESCEND"}"#),
    post("kv/range", r#"{"key":"AA==","range_end":"AA==","limit":1,"sort_order":2}"#),
    post("kv/range", r#"{"key":"AA==","range_end":"AA==","count_only":true}"#),
    post("kv/range", r#"{"key":"AA==","range_end":"AA==","keys_only":true,"serializable":true}"#),
    post(
        "kv/range",
        r#"{"key":"AA==","range_end":"AA==","sort_target":"VERSION","sort_order":"ASCEND"}"#,
    ),
    post(
        "kv/range",
        r#"{"key":"AA==","range_end":"AA==","min_mod_revision":"3","max_mod_revision":4}"#,
    ),
    post("kv/range", r#"{"key":"Zm9v","revision":"2"}"#),
    post("kv/range", r#"{"key":"Zm9v","revision":"999"}"#),
    post("kv/range", r#"{"key":"Zm9v","revision":null,"unknown":[{"deep":{}}],"limit":"0"}"#),
    post("kv/range", r#"{"key":""}"#),
    post("kv/range", ""),
    post("kv/range", "  "),
    post("kv/range", r#"{"key":"Zm9v"} and more"#),
    post("kv/put", r#"{"key":"Zm9v","ignore_value":true,"value":"YQ=="}"#),
    post("kv/put", r#"{"key":"bm9uZQ==","ignore_value":true}"#),
    post("kv/put", r#"{"key":"Zm9v","lease":12345}"#),
    post("kv/deleterange", r#"{"key":"Zm9v","prev_kv":true}"#),
    post("kv/deleterange", r#"{"key":"Zm9v"}"#),
    post("kv/deleterange", r#"{"key":"Zm8=","range_end":"Zm94"}"#),
    post("kv/compaction", r#"{"revision":4}"#),
    post("kv/compaction", r#"{"revision":"4"}"#),
    post("kv/compaction", r#"{"revision":"100","physical":true}"#),
    post("kv/range", r#"{"key":"Zm9v","revision":2}"#),
];

const TRANSACTIONS: &[Step] = &[
    post("kv/txn", "{}"),
    post("kv/txn", r#"{"success":[{"requestPut":{"key":"YQ==","value":"MQ=="}}]}"#),
    post(
        "kv/txn",
        r#"{"compare":[{"target":"VALUE","key":"YQ==","value":"MQ=="}],"success":[{"request_put":{"key":"YQ==","value":"Mg=="}},{"requestRange":{"key":"YQ=="}}],"failure":[{"requestDeleteRange":{"key":"YQ=="}}]}"#,
    ),
    post(
        "kv/txn",
        r#"{"compare":[{"target":"VALUE","key":"YQ==","value":"MQ=="}],"failure":[{"requestDeleteRange":{"key":"YQ==","prevKv":true}}]}"#,
    ),
    post(
        "kv/txn",
        r#"{"compare":[{"key":"YQ==","version":"0"}],"success":[{"requestTxn":{"success":[{"requestPut":{"key":"Yg=="}}]}}]}"#,
    ),
    post(
        "kv/txn",
        r#"{"compare":[{"result":"GREATER","target":"MOD","key":"Yg==","mod_revision":1}],"success":[{"requestRange":{"key":"Yg=="}}]}"#,
    ),
    post("kv/txn", r#"{"compare":[{"result":3,"target":1,"key":"Yg==","createRevision":"1"}]}"#),
    post("kv/txn", r#"{"success":[{}]}"#),
    post("kv/txn", r#"{"success":[{"requestPut":{"key":"YQ=="}},{"requestPut":{"key":"YQ=="}}]}"#),
    bad("kv/txn", r#"{"success":{"requestPut":{"key":"YQ=="}}}"#),
    // 3.4 panics.
    since_3_5(bad("kv/txn", r#"{"success":[null]}"#)),
    bad("kv/txn", r#"{"success":[{"requestPut":[]}]}"#),
];

const LEASES: &[Step] = &[
    post("lease/grant", r#"{"TTL":100,"ID":"77"}"#),
    post("lease/grant", r#"{"TTL":"100","ID":77}"#),
    post("lease/grant", r#"{"TTL":"9000000001"}"#),
    post("kv/put", r#"{"key":"a2V5","lease":"77"}"#),
    post("kv/range", r#"{"key":"a2V5"}"#),
    stream("lease/keepalive", r#"{"ID":77}"#, 2),
    stream("lease/keepalive", r#"{"ID":"77"} {"ID":78}"#, 3),
    stream("lease/keepalive", r#"{"ID":77}{"ID":"x"}{"ID":77}"#, 2),
    stream("lease/keepalive", r#"{"ID":77}{"ID""#, 2),
    stream("lease/keepalive", "", 1),
    post("lease/timetolive", r#"{"ID":79,"keys":true}"#),
    post("lease/leases", "{}"),
    post("kv/lease/leases", ""),
    post("kv/lease/revoke", r#"{"ID":"77"}"#),
    post("lease/revoke", r#"{"ID":"77"}"#),
    post("kv/lease/timetolive", r#"{"ID":"77"}"#),
    post("kv/range", r#"{"key":"a2V5"}"#),
];

const WATCHES: &[Step] = &[
    post("kv/put", r#"{"key":"Zm9v","value":"MQ=="}"#),
    post("kv/put", r#"{"key":"Zm9v","value":"Mg=="}"#),
    post("kv/deleterange", r#"{"key":"Zm9v"}"#),
    stream("watch", r#"{"create_request":{"key":"Zm9v","start_revision":"1","prevKv":true}}"#, 2),
    stream("watch", r#"{"createRequest":{"key":"Zm9v","startRevision":1,"filters":["NOPUT"]}}"#, 2),
    stream(
        "watch",
        r#"{"create_request":{"key":"Zm9v","watch_id":7}}{"cancel_request":{"watch_id":"7"}}"#,
        2,
    ),
    stream("watch", r#"{"create_request":{"key":"Zm9v"}}{"create_request":{"key":"Zm9w"}}"#, 2),
    stream("watch", r#"{"create_request":{"key":"Zm9w","range_end":"Zm9v"}}"#, 1),
    stream("watch", r#"{"create_request":{"key":"Zm9v","start_revision":1}}{"bad"#, 2),
    post("kv/compaction", r#"{"revision":3}"#),
    stream("watch", r#"{"create_request":{"key":"Zm9v","start_revision":1}}"#, 2),
];

const MAINTENANCE: &[Step] = &[
    post("cluster/member/list", "{}"),
    since_3_5(post("cluster/member/list", r#"{"linearizable":true}"#)),
    // No second membership change: etcd 3.5.1 sometimes never responds to it.
    post("cluster/member/remove", r#"{"ID":"1"}"#),
    post("cluster/member/add", r#"{"peerURLs":["not a url"]}"#),
    post("maintenance/status", "{}"),
    // 3.4 leaves the header of this answer out.
    since_3_5(post("maintenance/alarm", "{}")),
    since_3_5(post("maintenance/alarm", r#"{"action":"GET","alarm":"NOSPACE"}"#)),
    since_3_5(post(
        "maintenance/alarm",
        r#"{"action":"ACTIVATE","memberID":"5","alarm":"NOSPACE"}"#,
    )),
    since_3_5(post("maintenance/alarm", r#"{"action":2,"memberID":5,"alarm":1}"#)),
    post("maintenance/hash", "{}"),
    post("maintenance/defragment", "{}"),
    post("maintenance/transfer-leadership", r#"{"targetID":"5"}"#),
];

const USERS: &[Step] = &[
    since_3_5(post("auth/status", "{}")),
    post("auth/authenticate", r#"{"name":"a","password":"b"}"#),
    post("auth/enable", "{}"),
    post("auth/user/add", r#"{"name":""}"#),
    post("auth/user/add", r#"{"name":"ann","password":"secret"}"#),
    post("auth/user/add", r#"{"name":"ann","password":"secret"}"#),
    post("auth/user/add", r#"{"name":"bob","options":{"no_password":true}}"#),
    post("auth/user/list", ""),
    post("auth/role/add", r#"{"name":"r"}"#),
    post("auth/role/add", r#"{"name":""}"#),
    post(
        "auth/role/grant",
        r#"{"name":"r","perm":{"permType":"READWRITE","key":"YQ==","range_end":"AA=="}}"#,
    ),
    post("auth/role/grant", r#"{"name":"r","perm":{"key":"Yg=="}}"#),
    // 3.4 panics.
    since_3_5(post("auth/role/grant", r#"{"name":"r"}"#)),
    post("auth/role/get", r#"{"role":"r"}"#),
    post("auth/role/revoke", r#"{"role":"r","key":"YQ==","rangeEnd":"AA=="}"#),
    post("auth/role/revoke", r#"{"role":"r","key":"YQ==","rangeEnd":"AA=="}"#),
    post("auth/user/grant", r#"{"user":"ann","role":"r"}"#),
    post("auth/user/grant", r#"{"user":"ann","role":"none"}"#),
    post("auth/user/get", r#"{"name":"ann"}"#),
    post("auth/user/revoke", r#"{"name":"ann","role":"r"}"#),
    post("auth/user/changepw", r#"{"name":"ann","password":"other"}"#),
    post("auth/user/changepw", r#"{"name":"carl","password":"other"}"#),
    post("auth/user/delete", r#"{"name":"ann"}"#),
    post("auth/user/delete", r#"{"name":"ann"}"#),
    post("auth/role/delete", r#"{"role":"r"}"#),
    post("auth/role/list", "{}"),
    post("auth/disable", "{}"),
];

const LOCKS: &[Step] = &[
    post("lease/grant", r#"{"TTL":100,"ID":"77"}"#),
    post("lock/lock", r#"{"name":"bG9jaw==","lease":"77"}"#),
    post("kv/range", r#"{"key":"bG9jaw==","range_end":"bG9jbA=="}"#),
    post("lock/lock", r#"{"name":"bG9jaw==","lease":"77"}"#),
    post("lock/unlock", r#"{"key":"bG9jay80ZA=="}"#),
    post("kv/range", r#"{"key":"bG9jaw==","range_end":"bG9jbA=="}"#),
    post("election/leader", r#"{"name":"ZQ=="}"#),
    post("election/proclaim", "{}"),
    post("election/resign", "{}"),
    post("election/campaign", r#"{"name":"ZQ==","lease":77,"value":"MQ=="}"#),
    post("election/leader", r#"{"name":"ZQ=="}"#),
    stream("election/observe", r#"{"name":"ZQ=="}"#, 1),
    post(
        "election/proclaim",
        r#"{"leader":{"name":"ZQ==","key":"ZS80ZA==","rev":"4","lease":"77"},"value":"Mg=="}"#,
    ),
    post("election/leader", r#"{"name":"ZQ=="}"#),
    post(
        "election/proclaim",
        r#"{"leader":{"name":"ZQ==","key":"ZS80ZA==","rev":"2","lease":"77"},"value":"Mw=="}"#,
    ),
    post(
        "election/resign",
        r#"{"leader":{"name":"ZQ==","key":"ZS80ZA==","rev":"4","lease":"77"}}"#,
    ),
    post("election/leader", r#"{"name":"ZQ=="}"#),
];

const ROUTING: &[Step] = &[
    post("", "{}"),
    post("kv", "{}"),
    post("kv/nothing", "{}"),
    post("kv/range/", r#"{"key":"Zm9v"}"#),
    post("KV/range", r#"{"key":"Zm9v"}"#),
];

const GARBAGE: &[Step] = &[
    bad("kv/range", "{"),
    bad("kv/range", "}"),
    bad("kv/range", r#"{"key""#),
    bad("kv/range", r#"{"key":"Zm9v""#),
    bad("kv/range", r#"{key:"Zm9v"}"#),
    bad("kv/range", r#"{"key":'Zm9v'}"#),
    bad("kv/range", r#"{"key":5}"#),
    bad("kv/range", r#"{"key":true}"#),
    bad("kv/range", r#"{"key":["Zm9v"]}"#),
    bad("kv/range", r#"{"key":"Zm9v!"}"#),
    bad("kv/range", r#"{"key":"Z"}"#),
    bad("kv/range", r#"{"key":"Zm9v","limit":"x"}"#),
    bad("kv/range", r#"{"key":"Zm9v","limit":1.5}"#),
    bad("kv/range", r#"{"key":"Zm9v","limit":99999999999999999999}"#),
    bad("kv/range", r#"{"key":"Zm9v","limit":true}"#),
    bad("kv/range", r#"{"key":"Zm9v","serializable":"true"}"#),
    bad("kv/range", r#"{"key":"Zm9v","serializable":1}"#),
    bad("kv/range", r#"{"key":"Zm9v","sort_order":true}"#),
    bad("kv/range", r#"{"key":"Zm9v","sort_order":{}}"#),
    bad("kv/range", "[]"),
    bad("kv/range", r#""text""#),
    bad("kv/range", "5"),
    bad("maintenance/status", "5"),
    bad("lease/grant", r#"{"TTL":-1e400}"#),
];
