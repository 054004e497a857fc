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

use quorate_tests::{Server, Suite};

pub fn add(suite: &mut Suite) {
    for (name, play) in requests::ALL {
        against_etcd(suite, name, play);
    }
    let (reference, skip) = newest_etcd();
    suite.on_ours("as_etcd::web_sockets", skip, move |ours| async move {
        sockets::as_etcd(ours, reference.expect("skipped without one")).await;
    });
    suite.on_ours("token_authenticates_a_web_socket", None, sockets::a_token);
    suite.on_each("common_name_gives_no_access", certificates::a_name_gives_no_access);
    suite.on_ours("token_works_with_any_common_name", None, certificates::the_token_names_the_user);
    // etcd's HTTP/1 server reads a body to its end before it answers.
    suite.on_ours("watch_streams_while_the_request_body_is_open", None, streams::a_watch_goes_on);
    suite.on_ours(
        "watchers_are_cancelled_when_the_client_disconnects",
        None,
        streams::a_client_that_left,
    );
    suite.on_ours("slow_reader_does_not_affect_other_clients", None, streams::a_slow_reader);
    suite.on_each("large_response_arrives_complete", streams::a_large_answer);
    suite.on_each("errors_have_the_fields_of_every_release", forms::an_error);
    suite.on_each("calls_require_post", forms::other_verbs);
    suite.on_ours("unknown_enum_value_is_ignored", None, forms::an_unknown_word);
    suite.on_each("v3beta_paths_serve_the_same_calls", forms::paths_of_beta);
    suite.on_each("an_empty_store_has_a_size", forms::an_empty_store);
    suite.on_each("every_stream_response_is_a_chunk", forms::chunks);
    suite.on_ours("long_stream_response_is_one_chunk", None, forms::a_long_chunk);
    suite.on_each("unlisted_host_header_gets_421", access::a_foreign_host);
    suite.on_each("cors_allows_only_configured_origins", access::origins);
    suite.on_each("token_authenticates_gateway_requests", access::a_token);
    suite.on_each("the_gateway_can_be_turned_off", access::turned_off);
    suite.on_each("debug_vars_are_served", access::variables);
    suite.on_ours("obsolete_paths_are_not_served", None, access::paths_of_old);
    suite.on_ours(
        "silent_and_slow_clients_block_no_other_client",
        None,
        slow_clients::silent_and_slow,
    );
    suite.on_ours("port_scan_does_not_disturb_the_member", None, slow_clients::a_port_scan);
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
