//! A card for each member.

use super::facts::{Facts, MemberFacts};
use super::html::Html;
use super::{page, words};
use crate::member::status::report::{Report, ReportOutcome};
use client::member_version;

/// Renders the section with all members.
pub fn section(page: &mut Html, facts: &Facts) {
    page.markup("<section><h2>Members</h2><ul class=\"cards\" role=\"list\">");
    for member in &facts.members {
        page.markup(if member.is_leader { "<li class=\"leader\">" } else { "<li>" });
        page.markup("<h3><bdi>").text(&member.name).markup("</bdi></h3>");
        state(page, member);
        page.markup("<dl>");
        if let ReportOutcome::Received(report) = &member.answer {
            report_details(page, member, report, facts.now_s);
        }
        if member.answer == ReportOutcome::Unreachable {
            last_seen(page, member, facts.now_s);
        }
        if let Some(zone) = &member.zone {
            page.markup("<dt>Zone</dt><dd><bdi>").text(zone).markup("</bdi></dd>");
        }
        if !member.is_tiebreaker {
            address(page, member);
        }
        page.markup("</dl></li>");
    }
    page.markup("</ul></section>");
}

/// Renders the member's role and reachability.
fn state(page: &mut Html, member: &MemberFacts) {
    page.markup("<p>").markup(match (member.is_leader, member.votes) {
        (true, _) => "<strong>Leader</strong>, ",
        (false, true) if member.is_tiebreaker => "Tiebreaker, ",
        (false, true) => "Follower, ",
        (false, false) if member.is_replica => "Replica (non-voting), ",
        (false, false) => "Learner (non-voting), ",
    });
    page.markup(match &member.answer {
        ReportOutcome::Unreachable => "<span class=\"state bad\">unreachable</span></p>",
        ReportOutcome::Received(report) if !report.impairments.is_empty() => {
            "<span class=\"state bad\">impaired</span></p>"
        }
        ReportOutcome::Received(_) if member.is_own => {
            "<span class=\"state good\">this member</span></p>"
        }
        ReportOutcome::Received(_) => "<span class=\"state good\">reachable</span></p>",
    });
}

/// After a restart this member knows only how long it has tried in vain, so the time is a bound.
fn last_seen(page: &mut Html, member: &MemberFacts, now_s: i64) {
    page.markup("<dt>Last seen</dt><dd>");
    match member.silent_s {
        Some(silent_s) => {
            page.markup("no contact for ").text(words::span(silent_s));
            page.markup(", since ").text(words::moment(now_s.saturating_sub(silent_s)))
        }
        None => page.markup("not since this member started"),
    };
    page.markup("</dd>");
}

fn report_details(page: &mut Html, member: &MemberFacts, report: &Report, now_s: i64) {
    page.markup("<dt>Lag</dt><dd>");
    match member.behind {
        0 => page.markup("none"),
        1 => page.markup("1 entry"),
        count => page.text(count).markup(" entries"),
    };
    page.markup("</dd><dt>In use</dt><dd>").text(words::size(report.in_use_bytes));
    quota(page, report);
    page.markup("</dd><dt>DB size</dt><dd>").text(words::size(report.db_size_bytes));
    page.markup("</dd><dt>On disk</dt><dd>").text(words::size(report.size_bytes));
    page.markup(if report.is_disk_full { ", and the disk is full" } else { "" }).markup("</dd>");
    if let Some(end) = report.certificate_ends_s {
        page.markup("<dt>Certificate</dt><dd>").text(page::until(end, now_s)).markup("</dd>");
    }
    page.markup("<dt>Version</dt><dd>").text(member_version::shown(&report.version));
    page.markup(", compatible with etcd ").text(&report.etcd_version).markup("</dd>");
}

/// Shows quota usage as numbers and as a bar. The bar is hidden from screen readers as redundant.
fn quota(page: &mut Html, report: &Report) {
    let (used, quota) = (report.in_use_bytes, report.quota_bytes);
    if quota == 0 {
        page.markup(", no quota");
        return;
    }
    let percent = used.saturating_mul(100) / quota;
    page.markup(" of ").text(words::size(quota)).markup(" (").text(percent).markup(" %)");
    page.markup("<meter aria-hidden=\"true\" min=\"0\" max=\"100\" low=\"80\" high=\"95\" ");
    page.markup("optimum=\"0\" value=\"").text(percent.min(100)).markup("\"></meter>");
}

/// Renders the client URL, linked to that member's own status page.
fn address(page: &mut Html, member: &MemberFacts) {
    let Some(url) = &member.client_url else {
        page.markup("<dt>Address</dt><dd>not published yet</dd>");
        return;
    };
    page.markup("<dt>Address</dt><dd>");
    let is_web = url.starts_with("http://") || url.starts_with("https://");
    if member.is_own || !is_web {
        page.text(url);
    } else {
        page.markup("<a href=\"").text(url.trim_end_matches('/')).markup("/status/\">");
        page.text(url).markup("</a>");
    }
    page.markup("</dd>");
}
