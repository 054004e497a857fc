//! JSON output for leases. etcd's Go client has its own lease types, which put the header's fields at the top level.

use api::etcdserverpb::{
    LeaseGrantResponse, LeaseKeepAliveResponse, LeaseLeasesResponse, LeaseTimeToLiveResponse,
    ResponseHeader,
};
use api::schema::ETCDSERVERPB_RESPONSEHEADER;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;

use crate::output::{json_of, json_text};

/// The JSON output of `lease grant`.
pub fn granted(answer: &LeaseGrantResponse) -> String {
    let LeaseGrantResponse { header, id, ttl, error } = answer;
    with_header(header, &format!(r#""ID":{id},"TTL":{ttl},"Error":{}"#, json_text(error)))
}

/// The JSON output of `lease keep-alive`.
pub fn renewed(answer: &LeaseKeepAliveResponse) -> String {
    with_header(&answer.header, &format!(r#""ID":{},"TTL":{}"#, answer.id, answer.ttl))
}

/// The JSON output of `lease timetolive`.
pub fn time_to_live(answer: &LeaseTimeToLiveResponse) -> String {
    let keys = answer.keys.iter().map(|key| format!("\"{}\"", STANDARD.encode(key)));
    let keys = if answer.keys.is_empty() {
        "null".to_owned()
    } else {
        format!("[{}]", keys.collect::<Vec<_>>().join(","))
    };
    let LeaseTimeToLiveResponse { id, ttl, granted_ttl, .. } = answer;
    let rest = format!(r#""id":{id},"ttl":{ttl},"granted-ttl":{granted_ttl},"keys":{keys}"#);
    with_header(&answer.header, &rest)
}

/// The JSON output of `lease list`.
pub fn leases(answer: &LeaseLeasesResponse) -> String {
    let ids = answer.leases.iter().map(|lease| format!(r#"{{"id":{}}}"#, lease.id));
    with_header(&answer.header, &format!(r#""leases":[{}]"#, ids.collect::<Vec<_>>().join(",")))
}

fn with_header(header: &Option<ResponseHeader>, rest: &str) -> String {
    let header = json_of(&ETCDSERVERPB_RESPONSEHEADER, &header.unwrap_or_default());
    let header = header.trim_matches(['{', '}']);
    let comma = if header.is_empty() { "" } else { "," };
    format!("{{{header}{comma}{rest}}}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn header_fields_are_flattened_into_the_object() {
        let header = Some(ResponseHeader { revision: 2, ..Default::default() });
        let answer = LeaseLeasesResponse { header, leases: Vec::new() };
        assert_eq!(leases(&answer), r#"{"revision":2,"leases":[]}"#);
        let answer = LeaseTimeToLiveResponse { ttl: -1, ..Default::default() };
        assert_eq!(time_to_live(&answer), r#"{"id":0,"ttl":-1,"granted-ttl":0,"keys":null}"#);
    }
}
