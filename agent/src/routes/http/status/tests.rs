//! Renders the status page from synthetic facts, without a cluster.

use health::{Quorum, QuotaUsage};
use roxmltree::{Document, Node, ParsingOptions};

use super::facts::{Facts, MemberFacts};
use super::page::render;
use crate::member::certificates::{FileExpiry, FileUse};
use crate::member::report::{Report, ReportOutcome};
use crate::metrics::{Latency, Sample};

const DAY_S: i64 = 86_400;
const NOW_S: i64 = 1_798_000_000;

fn report() -> Report {
    Report {
        version: "0.4.0".to_owned(),
        etcd_version: "3.7.1".to_owned(),
        applied_index: 90,
        size_bytes: 3 << 20,
        db_size_bytes: Some(2 << 20),
        in_use_bytes: 1 << 20,
        quota_bytes: 4 << 20,
        is_disk_full: false,
        certificate_ends_s: Some(NOW_S + 90 * DAY_S),
        waits: Vec::new(),
    }
}

fn member(name: &str, answer: ReportOutcome) -> MemberFacts {
    MemberFacts {
        name: name.to_owned(),
        is_own: name == "a",
        is_leader: name == "a",
        votes: true,
        client_url: Some(format!("https://{name}.example:2379/")),
        answer,
        behind: 0,
        silent_s: None,
    }
}

/// Three healthy members.
fn facts() -> Facts {
    let latency = Latency { count: 300, median_us: 410, p99_us: 2300 };
    let sample = |at: u32| Sample {
        ended_s: at * 30,
        lasted_ms: 30_000,
        writes: latency,
        ..Sample::default()
    };
    Facts {
        now_s: NOW_S,
        cluster_id: 0xabc,
        members: ["a", "b", "c"].map(|name| member(name, ReportOutcome::Received(report()))).into(),
        leader_since_s: NOW_S - 7200,
        samples: (1..=10).map(sample).collect(),
        ..Facts::default()
    }
}

/// Checks that the page is well-formed and returns its text content.
fn text_of(facts: &Facts) -> String {
    let page = render(facts, false);
    let options = ParsingOptions { allow_dtd: true, ..ParsingOptions::default() };
    let document = Document::parse_with_options(&page, options);
    let document = document.unwrap_or_else(|error| panic!("{error}\nin\n{page}"));
    for node in document.descendants().filter(Node::is_element) {
        is_harmless(node);
    }
    let body = document.descendants().find(|node| node.has_tag_name("body")).expect("a body");
    let texts = body.descendants().filter(Node::is_text).filter_map(|node| node.text());
    texts.collect::<Vec<_>>().join("|")
}

/// Asserts that the page runs no script and loads no resource; only links may point elsewhere.
fn is_harmless(node: Node<'_, '_>) {
    let name = node.tag_name().name();
    assert!(!["script", "img", "iframe", "object", "form", "base"].contains(&name), "{name}");
    for attribute in node.attributes() {
        let (key, value) = (attribute.name(), attribute.value());
        assert!(!key.starts_with("on") && !["src", "style"].contains(&key), "{name} {key}");
        if key == "href" {
            let is_link = name == "a" && (value.starts_with("http") || value.starts_with('?'));
            assert!(is_link || value == "data:,", "{name} links to {value}");
        }
    }
}

#[test]
fn leader_is_highlighted_and_a_dead_member_has_its_last_contact() {
    let mut facts = facts();
    facts.members[2] =
        MemberFacts { silent_s: Some(7200), ..member("c", ReportOutcome::Unreachable) };
    let page = render(&facts, false);
    assert_eq!(page.matches("<li class=\"leader\"><h3><bdi>a<").count(), 1);
    assert_eq!(page.matches("Last seen").count(), 1);
    assert!(text_of(&facts).contains("Last seen|no contact for 2 hours, since "), "{page}");
}

#[test]
fn healthy_cluster_is_summarized_in_one_line() {
    let text = text_of(&facts());
    for expected in [
        "Healthy|All 3 members are reachable, and all requests are being served.|",
        "Leader|, |this member|",
        "Follower, |reachable|",
        "|Lag|none|",
        "|1 MiB of 4 MiB (25 %)|",
        "|a|, for 2 hours|",
        "|10 per second: median 410 µs, p99 2.3 ms; highest p99 2.3 ms|",
        "None in the last hour",
        "2027-",
    ] {
        assert!(text.contains(expected), "{expected}\nin\n{text}");
    }
}

#[test]
fn problems_come_first_with_member_and_remedy() {
    let mut facts = facts();
    facts.members[2].answer = ReportOutcome::Unreachable;
    facts.view.unreachable_voters = vec!["c".to_owned()];
    let text = text_of(&facts);
    assert!(text.contains("|Degraded|member c is unreachable: start it, or"), "{text}");
    assert!(text.contains("|Follower, |unreachable|"), "{text}");

    facts.view.quorum = Quorum::Lost;
    facts.members[0].is_leader = false;
    let text = text_of(&facts);
    assert!(text.contains("|Down|no quorum: start the members"), "{text}");
    assert!(text.contains("|Leader|no leader|"), "{text}");
}

#[test]
fn warnings_are_shown_while_the_cluster_is_healthy() {
    let ended = Report { certificate_ends_s: Some(NOW_S - DAY_S), ..report() };
    let ending = Report { certificate_ends_s: Some(NOW_S + 3 * DAY_S), ..report() };
    let full = Report { is_disk_full: true, ..report() };
    for (report, line) in [
        (ended, "a certificate of member b expired on 2026-"),
        (ending, "a certificate of member b expires in 3 days: renew it"),
        (full, "the disk of member b is full"),
    ] {
        let mut facts = facts();
        facts.members[1].answer = ReportOutcome::Received(report);
        let text = text_of(&facts);
        assert!(text.contains("Healthy, with warnings|"), "{text}");
        assert!(text.contains(line), "{line}\nin\n{text}");
    }
    let mut facts = facts();
    let usage = QuotaUsage { in_use_bytes: 3_600_000, quota_bytes: 4 << 20 };
    facts.view.quotas = vec![("a".to_owned(), usage)];
    assert!(text_of(&facts).contains("database is at 85% of its quota: delete keys"));
}

#[test]
fn half_upgraded_cluster_is_healthy_with_a_warning() {
    let mut facts = facts();
    facts.members[1].answer =
        ReportOutcome::Received(Report { version: "0.1.0".to_owned(), ..report() });
    facts.members[2].answer = ReportOutcome::Unsupported;
    let text = text_of(&facts);
    assert!(text.contains("|Healthy, with warnings|"), "{text}");
    assert!(text.contains("different Quorate versions (0.3 or older, 0.4.0)"), "{text}");
    assert_eq!(text.matches("|Version|0.3 or older").count(), 2, "{text}");
}

#[test]
fn user_supplied_text_is_escaped() {
    let hostile = "</bdi><script>alert('x')</script>\" onload=\"y\0\u{202e}&amp;";
    let mut facts = facts();
    for member in &mut facts.members {
        member.name = hostile.to_owned();
        member.client_url = Some(format!("http://{hostile}"));
    }
    facts.members[1].client_url = Some("javascript:alert(1)".to_owned());
    facts.members[2].answer = ReportOutcome::Received(Report {
        version: hostile.to_owned(),
        etcd_version: hostile.to_owned(),
        ..report()
    });
    facts.view.unreachable_voters = vec![hostile.to_owned()];
    facts.alarms = vec![(hostile.to_owned(), "NOSPACE")];
    facts.cluster_version = Some(hostile.to_owned());
    let shown = hostile.replace('\0', "\u{fffd}");
    let text = text_of(&facts);
    assert!(text.matches(&shown).count() >= 8, "{text}");
    assert!(text.contains("|javascript:alert(1)|"), "{text}");
}

#[test]
fn extreme_numbers_do_not_break_the_page() {
    let odd = |number: i64| Report {
        applied_index: u64::MAX,
        size_bytes: u64::MAX,
        in_use_bytes: u64::MAX,
        quota_bytes: 1,
        certificate_ends_s: Some(number),
        ..Report::default()
    };
    let used = FileUse { by: "clients", as_what: "certificate" };
    for number in [i64::MIN, -1, i64::MAX] {
        let mut facts = facts();
        facts.members[1].answer = ReportOutcome::Received(odd(number));
        facts.now_s = number;
        facts.leader_since_s = -number.saturating_add(1);
        facts.certificates = vec![FileExpiry { used, file: "x".into(), not_after_s: number }];
        let most = Latency { count: u32::MAX, median_us: u32::MAX, p99_us: u32::MAX };
        facts.samples = vec![Sample { ended_s: u32::MAX, reads: most, ..Sample::default() }];
        text_of(&facts);
    }
}

#[test]
fn page_warns_of_missing_voters() {
    let mut facts = facts();
    facts.view.size = Some(::health::ClusterSize { voters: 3, desired: 5 });
    let text = text_of(&facts);
    assert!(text.contains("with warnings") && text.contains("3 of 5 desired voters"), "{text}");
}

#[test]
fn page_shows_a_condition_without_its_password_and_token() {
    let mut facts = facts();
    facts.view.local_conditions =
        vec!["the witness token http://u:s3cret@d:1/s3cret is gone".into()];
    let text = text_of(&facts);
    assert!(text.contains("http://***@d:1/*** is gone") && !text.contains("s3cret"), "{text}");
}
