//! The document: what matters first, then the members, the latencies, and the rest.

use super::facts::Facts;
use super::html::Html;
use super::verdict::{Severity, Verdict};
use super::{latencies, members, words};
use crate::member::lifecycle::State;

/// Renders the page. `is_live` means that the browser reloads it automatically.
pub fn render(facts: &Facts, is_live: bool) -> String {
    let verdict = Verdict::of(facts);
    let mut page = Html::default();
    head(&mut page, own_name(facts), verdict.title);
    page.markup("<body><header><h1>Cluster ").text(format_args!("{:016x}", facts.cluster_id));
    page.markup("</h1></header><main>");
    show_verdict(&mut page, facts, &verdict);
    members::section(&mut page, facts);
    latencies::section(&mut page, &facts.samples);
    cluster(&mut page, facts);
    certificates(&mut page, facts);
    page.markup("</main>");
    footer(&mut page, facts, is_live);
    page.markup("</body></html>\n");
    page.finish()
}

/// Renders the page of a process without a serving member. The reason for its state is left out, because that can
/// name paths and discovery URLs.
pub fn render_starting(name: &str, state: State) -> String {
    let (title, explanation) = match state {
        State::Joining => {
            ("Joining", "waits to join its cluster, or for the other initial members")
        }
        State::Starting | State::Member | State::Unknown => {
            ("Starting", "is loading its data, or waits for a quorum of members")
        }
        State::Leaving | State::Left => ("Not a member", "has left its cluster or is leaving it"),
        State::Refused => ("Operator needed", "cannot start"),
    };
    let mut page = Html::default();
    head(&mut page, name, title);
    page.markup("<body><main><section class=\"verdict warning\"><h2>")
        .text(title)
        .markup("</h2><p><bdi>");
    page.text(name).markup("</bdi> ").text(explanation).markup(", and does not serve clients. ");
    page.markup("For details, see its log or run quorate admin status.</p></section></main></body></html>\n");
    page.finish()
}

fn own_name(facts: &Facts) -> &str {
    facts.own().map_or("a removed member", |own| &own.name)
}

fn head(page: &mut Html, name: &str, title: &str) {
    page.markup("<!DOCTYPE html>\n<html lang=\"en\"><head><meta charset=\"utf-8\"/>");
    page.markup("<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\"/>");
    page.markup("<link rel=\"icon\" href=\"data:,\"/><title>").text(title);
    page.markup(" - ").text(name).markup(" - Quorate</title><style>");
    page.markup(include_str!("style.css")).markup("</style></head>");
}

fn show_verdict(page: &mut Html, facts: &Facts, verdict: &Verdict) {
    page.markup(match verdict.severity {
        Severity::Good => "<section class=\"verdict good\"><h2>",
        Severity::Warning => "<section class=\"verdict warning\"><h2>",
        Severity::Bad => "<section class=\"verdict bad\"><h2>",
    });
    page.text(verdict.title).markup("</h2>");
    if verdict.advice.is_empty() {
        let (count, answer) = match facts.members.len() {
            1 => ("The only member".to_owned(), "is reachable"),
            count => (format!("All {count} members"), "are reachable"),
        };
        page.markup("<p>").text(count).markup(" ").text(answer);
        page.markup(", and all requests are being served.</p></section>");
        return;
    }
    page.markup("<ul>");
    for line in &verdict.advice {
        page.markup("<li>").text(line).markup("</li>");
    }
    page.markup("</ul></section>");
}

fn cluster(page: &mut Html, facts: &Facts) {
    page.markup("<section><h2>Cluster</h2><dl class=\"card\"><dt>Leader</dt><dd>");
    match facts.leader() {
        Some(leader) => {
            let since = words::span(facts.now_s.saturating_sub(facts.leader_since_s));
            page.markup("<bdi>").text(&leader.name).markup("</bdi>, for ").text(since);
        }
        None => drop(page.markup("no leader")),
    }
    page.markup("</dd><dt>Term</dt><dd>").text(facts.term).markup("</dd><dt>Alarms</dt><dd>");
    if facts.alarms.is_empty() {
        page.markup("none");
    }
    for (at, (member, alarm)) in facts.alarms.iter().enumerate() {
        page.markup(if at > 0 { ", " } else { "" }).text(alarm);
        page.markup(" on <bdi>").text(member).markup("</bdi>");
    }
    page.markup("</dd><dt>Keys</dt><dd>").text(facts.keys);
    page.markup("</dd><dt>Revision</dt><dd>").text(facts.revision);
    let backup = facts.last_backup.map_or("none reported".to_owned(), |last| {
        format!("{} ago, at revision {}", words::span(last.age_s.into()), last.revision)
    });
    page.markup("</dd><dt>Last backup</dt><dd>").text(backup);
    let version = facts.cluster_version.as_deref().unwrap_or("not decided yet");
    page.markup("</dd><dt>etcd version</dt><dd>").text(version);
    page.markup("</dd></dl></section>");
}

fn certificates(page: &mut Html, facts: &Facts) {
    page.markup("<section><h2>Certificates of this member</h2>");
    if facts.certificates.is_empty() {
        page.markup("<p>None: TLS is not enabled.</p></section>");
        return;
    }
    page.markup("<dl class=\"card\">");
    for expiry in &facts.certificates {
        let whom = match expiry.used.by {
            "clients" => "for clients",
            "peers" => "for incoming peer connections",
            _ => "for outgoing peer connections",
        };
        page.markup("<dt>").text(expiry.used.as_what).markup(" ").text(whom);
        page.markup("</dt><dd>").text(until(expiry.not_after_s, facts.now_s)).markup("</dd>");
    }
    page.markup("</dl></section>");
}

/// Formats a certificate's expiry.
pub fn until(end_s: i64, now_s: i64) -> String {
    match end_s.saturating_sub(now_s) {
        left if left > 0 => format!("{}, in {}", words::day(end_s), words::span(left)),
        _ => format!("expired on {}", words::day(end_s)),
    }
}

fn footer(page: &mut Html, facts: &Facts, is_live: bool) {
    page.markup("<footer><p>As seen by <bdi>").text(own_name(facts)).markup("</bdi> at ");
    page.text(words::moment(facts.now_s)).markup(". ");
    page.markup(if is_live {
        "Refreshing every 10 seconds. <a href=\"?\">Stop refreshing</a>"
    } else {
        "<a href=\"?live\">Refresh every 10 seconds</a>"
    });
    page.markup("</p></footer>");
}
