//! Renders the status page from synthetic facts, without a cluster.

use health::{FindingKind, Impairment, Quorum, QuotaUsage, Validity, Verdict};
use roxmltree::{Document, Node, ParsingOptions};
use store::MemberId;

use super::facts::{Facts, MemberFacts};
use super::page::render;
use crate::member::identify::certificates::{FileExpiry, FileUse};
use crate::member::status::health::{NamedMember, advice};
use crate::member::status::report::{Report, ReportOutcome};
use crate::metrics::{Latency, Sample};

const DAY_S: i64 = 86_400;
const NOW_S: i64 = 1_798_000_000;

fn report() -> Report {
    Report {
        version: "0.7.0".to_owned(),
        etcd_version: "3.7.1".to_owned(),
        applied_index: 90,
        size_bytes: 3 << 20,
        db_size_bytes: 2 << 20,
        in_use_bytes: 1 << 20,
        quota_bytes: 4 << 20,
        is_disk_full: false,
        impairments: Vec::new(),
        certificate_ends_s: Some(NOW_S + 90 * DAY_S),
        waits: Vec::new(),
        backup_shortage: None,
        is_history_shortened: false,
        large_index: None,
        limits: health::LimitCounts::default(),
        open_ports: health::OpenPorts::default(),
        lacks_join_proof: false,
        is_leaderless: false,
        is_stopping: false,
    }
}

fn member(name: &str, answer: ReportOutcome) -> MemberFacts {
    MemberFacts {
        name: name.to_owned(),
        is_own: name == "a",
        is_leader: name == "a",
        votes: true,
        is_replica: false,
        is_tiebreaker: false,
        zone: None,
        client_url: Some(format!("https://{name}.example:2379/")),
        answer,
        behind: 0,
        silent_s: None,
    }
}

fn named(name: &str) -> NamedMember {
    NamedMember { id: MemberId(1), name: name.to_owned() }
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
    facts.view.unreachable_voters = vec![named("c")];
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
fn page_shows_every_kind_of_finding() {
    for kind in FindingKind::ALL.iter().copied() {
        let view = health::Facts::example(kind, named("b"));
        let line = advice::of(&health::findings(view.clone()), &[]).remove(0).message;
        let title = match kind.verdict() {
            Verdict::Healthy => "Healthy, with warnings",
            Verdict::Degraded => "Degraded",
            Verdict::Down => "Down",
        };
        let text = text_of(&Facts { view, ..facts() });
        assert!(text.contains(&format!("|{title}|{line}|")), "{kind:?} in\n{text}");
    }
}

#[test]
fn card_of_an_impaired_member_is_marked() {
    let mut facts = facts();
    let impairments = vec![Impairment::LogStalled];
    facts.members[1].answer = ReportOutcome::Received(Report { impairments, ..report() });
    assert!(text_of(&facts).contains("|b|Follower, |impaired|"));
}

#[test]
fn warnings_are_shown_while_the_cluster_is_healthy() {
    for (not_after_s, line) in [
        (NOW_S - DAY_S, "a certificate of member b expired on 2026-"),
        (NOW_S + 3 * DAY_S, "a certificate of member b expires in 3 days: renew it"),
    ] {
        let mut facts = facts();
        facts.view.now_s = NOW_S;
        facts.view.certificates = vec![(named("b"), Validity { not_before_s: None, not_after_s })];
        let text = text_of(&facts);
        assert!(text.contains("Healthy, with warnings|"), "{text}");
        assert!(text.contains(line), "{line}\nin\n{text}");
    }
    let mut facts = facts();
    let usage = QuotaUsage { in_use_bytes: 3_600_000, quota_bytes: 4 << 20 };
    facts.view.quotas = vec![(named("a"), usage)];
    assert!(text_of(&facts).contains("database is at 85% of its quota: delete keys"));
}

#[test]
fn half_upgraded_cluster_is_healthy_with_a_warning() {
    let mut facts = facts();
    facts.members[1].answer =
        ReportOutcome::Received(Report { version: "0.6.0".to_owned(), ..report() });
    let text = text_of(&facts);
    assert!(text.contains("|Healthy, with warnings|"), "{text}");
    assert!(text.contains("different Quorate versions (0.6.0, 0.7.0)"), "{text}");
    assert_eq!(text.matches("|Version|0.6.0").count(), 1, "{text}");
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
    facts.view.unreachable_voters = vec![named(hostile)];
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
        facts.view.now_s = number;
        let validity = Validity { not_before_s: None, not_after_s: number };
        facts.view.certificates = vec![(named("b"), validity)];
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
