//! The JSON gateway: responses compared with real etcd, and handling of malformed requests.

mod access;
mod ask;
mod certificates;
mod compare;
mod forms;
mod requests;
mod slow_clients;
mod sockets;
mod streams;

use quorate_tests::{Server, Suite, cases};

pub fn add(suite: &mut Suite) {
    for (name, play) in requests::ALL {
        against_etcd(suite, name, play);
    }
    let (reference, skip) = newest_etcd();
    suite.on_ours("as_etcd::web_sockets", skip, move |ours| async move {
        sockets::as_etcd(ours, reference.expect("skipped without one")).await;
    });
    cases!(
        suite.on_ours(None),
        sockets::token_authenticates_a_web_socket,
        sockets::limit_of_watches_holds_on_a_web_socket
    );
    cases!(suite.on_each(), certificates::common_name_gives_no_access);
    cases!(suite.on_ours(None), certificates::token_works_with_any_common_name);
    // etcd's HTTP/1 server reads a body to its end before it answers.
    cases!(
        suite.on_ours(None),
        streams::watch_streams_while_the_request_body_is_open,
        streams::watchers_are_cancelled_when_the_client_disconnects,
        streams::slow_reader_does_not_affect_other_clients
    );
    cases!(
        suite.on_each(),
        streams::large_response_arrives_complete,
        forms::errors_have_the_fields_of_every_release,
        forms::calls_require_post
    );
    cases!(suite.on_ours(None), forms::unknown_enum_value_is_ignored);
    cases!(
        suite.on_each(),
        forms::v3beta_paths_serve_the_same_calls,
        forms::an_empty_store_has_a_size,
        forms::every_stream_response_is_a_chunk
    );
    cases!(suite.on_ours(None), forms::long_stream_response_is_one_chunk);
    cases!(
        suite.on_each(),
        access::unlisted_host_header_gets_421,
        access::cors_allows_only_configured_origins,
        access::token_authenticates_gateway_requests,
        access::the_gateway_can_be_turned_off,
        access::debug_vars_are_served
    );
    cases!(
        suite.on_ours(None),
        access::obsolete_paths_are_not_served,
        slow_clients::silent_and_slow_clients_block_no_other_client,
        slow_clients::port_scan_does_not_disturb_the_member
    );
}

/// Adds a case that compares one list of requests on the newest etcd and on Quorate.
fn against_etcd(suite: &mut Suite, name: &'static str, play: &'static [requests::Step]) {
    let (reference, skip) = newest_etcd();
    suite.on_ours(&format!("as_etcd::{name}"), skip, move |ours| async move {
        let reference = reference.expect("skipped without one");
        compare::play(&ours, &reference, play).await;
    });
}

/// The server to compare with, or why there is none.
fn newest_etcd() -> (Option<Server>, Option<String>) {
    let reference = Server::references().into_iter().max_by_key(|server| server.version);
    let skip = reference.is_none().then(|| "no real etcd installed".to_owned());
    (reference, skip)
}
