//! How long requests and syncs took during the last hour: in words, and drawn.

use super::html::Html;
use super::{plot, words};
use crate::metrics::{Latency, Sample};

/// A sample shorter than this is not representative.
const LASTED_MS_MIN: u32 = 10_000;

/// Selects one kind of latency from a sample.
pub type Kind = fn(&Sample) -> &Latency;

/// The plots: title, description and selector.
const KINDS: [(&str, &str, Kind); 3] = [
    ("Writes", "puts, deletes, write transactions", |sample| &sample.writes),
    ("Reads", "ranges, read-only transactions", |sample| &sample.reads),
    ("WAL fsyncs", "every write waits for one", |sample| &sample.log_syncs),
];

/// A figure for each kind, below what the lines mean.
pub fn section(page: &mut Html, samples: &[Sample]) {
    page.markup("<section><h2>Latency on this member, last hour</h2><p class=\"soft\">");
    page.markup("<svg class=\"key\" viewBox=\"0 0 26 12\" aria-hidden=\"true\">");
    page.markup("<path class=\"median\" d=\"M2 6H24\"/></svg> median, ");
    page.markup("<svg class=\"key\" viewBox=\"0 0 26 12\" aria-hidden=\"true\">");
    page.markup("<path class=\"p99\" d=\"M2 6H24\"/></svg> p99 (99th percentile)</p>");
    page.markup("<div class=\"plots\">");
    for (name, meaning, kind) in KINDS {
        page.markup("<figure><figcaption><strong>").text(name).markup("</strong>");
        page.markup("<span class=\"soft\">").text(meaning).markup("</span><br/>");
        caption(page, samples, kind);
        page.markup("</figcaption>");
        plot::draw(page, name, samples, kind);
        page.markup("</figure>");
    }
    page.markup("</div></section>");
}

/// The newest numbers, and the worst of the hour.
fn caption(page: &mut Html, samples: &[Sample], kind: Kind) {
    let known = samples.iter().map(kind).filter(|latency| latency.count > 0);
    let Some(peak_us) = known.map(|latency| latency.p99_us).max() else {
        page.markup("None in the last hour");
        return;
    };
    let is_telling = |sample: &&Sample| sample.lasted_ms >= LASTED_MS_MIN;
    let newest = samples.iter().rev().find(is_telling).or(samples.last());
    match newest.filter(|sample| kind(sample).count > 0) {
        Some(sample) => {
            let latency = kind(sample);
            let each_s = f64::from(latency.count) * 1e3 / f64::from(sample.lasted_ms.max(1));
            page.text(words::rate(each_s)).markup(": median ");
            page.text(words::latency(latency.median_us)).markup(", p99 ");
            page.text(words::latency(latency.p99_us));
        }
        None => drop(page.markup("None in the latest sample")),
    }
    page.markup("; highest p99 ").text(words::latency(peak_us));
}
