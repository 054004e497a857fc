//! The access matrix of SECURITY.md: every route, sent by every kind of caller to every role of the
//! binary, with v2 and v3 authentication enabled.
//!
//! - [`table`]: who may use each route
//! - [`inventory`]: the routes and roles in the product's source; one without a row fails the suite
//! - [`caller`], [`request`]: who sends what, and how a response is judged
//! - [`deployment`]: a member with users, and the role under test in front of it

mod caller;
mod deployment;
mod inventory;
mod request;
mod table;

use quorate_tests::{Server, Suite};

use crate::access::caller::Caller;
use crate::access::deployment::{Deployment, Role};
use crate::access::request::Verdict;
use crate::access::table::{Protocol, Route, Rule};

pub fn add(suite: &mut Suite) {
    suite.case("every_route_in_the_source_has_a_row", None, async || inventory::check_routes());
    suite.case("every_role_of_the_binary_is_tested", None, async || inventory::check_roles());
    for role in Role::ALL {
        let name = format!("{role:?}_admits_only_permitted_callers").to_lowercase();
        suite.on_ours(&name, None, move |server| check(server, role));
    }
}

async fn check(server: Server, role: Role) {
    let mut deployment = Deployment::start(server, role).await;
    let mut mismatches = Vec::new();
    for route in table::routes() {
        for caller in Caller::ALL {
            let (verdict, response) = deployment.send(caller, &route).await;
            if !acceptable(role, caller, &route).contains(&verdict) {
                let response = response.trim_end();
                mismatches.push(format!("{route} as {caller:?}: {verdict:?}: {response:.150}"));
            }
            if verdict == Verdict::Admitted && route.breaks_fixture() {
                deployment.restore_fixture().await;
            }
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
}

fn acceptable(role: Role, caller: Caller, route: &Route) -> &'static [Verdict] {
    const ADMITTED: &[Verdict] = &[Verdict::Admitted];
    const NOT_ADMITTED: &[Verdict] = &[Verdict::Denied, Verdict::NotServed];
    const ANY: &[Verdict] = &[Verdict::Admitted, Verdict::Denied, Verdict::NotServed];
    if role == Role::PeerPort {
        let is_page = route.method == "GET" && ["/members", "/version"].contains(&&*route.path);
        return if is_page && caller == Caller::PeerCertificate { ADMITTED } else { NOT_ADMITTED };
    }
    if caller == Caller::PeerCertificate || !role.serves(route) {
        return NOT_ADMITTED;
    }
    let caller = if role.terminates_tls() && caller.common_name().is_some() {
        Caller::Anonymous
    } else {
        caller
    };
    // The gRPC proxy answers with the addresses of proxies and does not ask a member.
    let lists_proxies = role == Role::GrpcProxy && route.path.ends_with("Cluster/MemberList");
    let rule = if lists_proxies { Rule::Public } else { route.rule };
    let is_permitted = caller.is_permitted(rule, route.protocol);
    // A read-only proxy may refuse more than the member does, but never less.
    let may_refuse = role == Role::ReadOnlyProxy && route.protocol != Protocol::Http;
    match (is_permitted, may_refuse) {
        (true, false) => ADMITTED,
        (true, true) => ANY,
        (false, false) => &[Verdict::Denied],
        (false, true) => NOT_ADMITTED,
    }
}
