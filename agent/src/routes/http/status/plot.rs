//! A small plot: the medians and the 99th percentiles of an hour, on a scale of powers of ten.

use super::html::Html;
use super::latencies::Kind;
use super::words;
use crate::metrics::{Latency, Sample};

/// The plot area within the 360 by 150 view box; labels are to the left and below.
const LEFT: f64 = 48.0;
const RIGHT: f64 = 356.0;
const TOP: f64 = 8.0;
const BOTTOM: f64 = 130.0;

const HOUR_S: f64 = 3600.0;

/// The width of one 30-second sample.
const SAMPLE_WIDTH: f64 = 2.6;

/// The largest power of ten on the scale: about 17 minutes, far above the 8.2 s limit of recorded
/// latencies.
const POWER_MAX: u32 = 9;

/// Draws one kind of latency, if there is any.
pub fn draw(page: &mut Html, name: &str, samples: &[Sample], kind: Kind) {
    let Some(scale) = Scale::of(samples, kind) else { return };
    page.markup("<svg viewBox=\"0 0 360 150\" role=\"img\" aria-label=\"").text(name);
    page.markup(" of the last hour on a scale from ").text(power(scale.lowest));
    page.markup(" to ").text(power(scale.highest)).markup("\">");
    for at in scale.lowest..=scale.highest {
        let y = scale.y(10_u32.pow(at));
        page.markup("<path class=\"grid\" d=\"M48 ").text(format_args!("{y:.1}"));
        page.markup("H356\"/><text text-anchor=\"end\" x=\"42\" y=\"");
        page.text(format_args!("{:.1}", y + 4.0)).markup("\">").text(power(at)).markup("</text>");
    }
    page.markup("<text x=\"48\" y=\"146\">1 hour ago</text>");
    page.markup("<text x=\"356\" y=\"146\" text-anchor=\"end\">now</text>");
    page.markup("<path class=\"p99\" d=\"");
    line(page, samples, kind, &scale, |latency| latency.p99_us);
    page.markup("\"/><path class=\"median\" d=\"");
    line(page, samples, kind, &scale, |latency| latency.median_us);
    page.markup("\"/></svg>");
}

/// A power of ten of microseconds.
fn power(power: u32) -> String {
    words::latency(10_u32.pow(power))
}

/// Draws a line with gaps for empty samples. Each segment starts one sample wide, so that a lone sample is
/// visible.
fn line(
    page: &mut Html,
    samples: &[Sample],
    kind: Kind,
    scale: &Scale,
    value: fn(&Latency) -> u32,
) {
    let mut is_drawing = false;
    for sample in samples {
        let latency = kind(sample);
        if latency.count > 0 {
            let (x, y) = (scale.x(sample.ended_s), scale.y(value(latency)));
            if !is_drawing {
                page.markup("M").text(format_args!("{:.1} {y:.1}", x - SAMPLE_WIDTH));
            }
            page.markup("L").text(format_args!("{x:.1} {y:.1}"));
        }
        is_drawing = latency.count > 0;
    }
}

/// Powers of ten of microseconds at the bottom and at the top, and the time at the right.
#[derive(Debug, PartialEq, Eq)]
struct Scale {
    lowest: u32,
    highest: u32,
    end_s: u32,
}

impl Scale {
    /// The scale that fits all samples; `None` if there is no data.
    fn of(samples: &[Sample], kind: Kind) -> Option<Self> {
        let known = || samples.iter().map(kind).filter(|latency| latency.count > 0);
        let least = known().map(|latency| latency.median_us).min()?;
        let most = known().map(|latency| latency.p99_us).max()?;
        let lowest = least.checked_ilog10().unwrap_or(0).min(POWER_MAX - 1);
        let above = most.saturating_sub(1).checked_ilog10().map_or(0, |power| power + 1);
        let highest = above.clamp(lowest + 1, POWER_MAX);
        Some(Self { lowest, highest, end_s: samples.last()?.ended_s })
    }

    fn x(&self, ended_s: u32) -> f64 {
        let ago = f64::from(self.end_s.saturating_sub(ended_s)).min(HOUR_S);
        RIGHT - (RIGHT - LEFT) * ago / HOUR_S
    }

    fn y(&self, us: u32) -> f64 {
        let powers = f64::from(us.max(1)).log10() - f64::from(self.lowest);
        let share = powers / f64::from(self.highest - self.lowest);
        BOTTOM - (BOTTOM - TOP) * share.clamp(0.0, 1.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample(ended_s: u32, count: u32, median_us: u32, p99_us: u32) -> Sample {
        let writes = Latency { count, median_us, p99_us };
        Sample { ended_s, lasted_ms: 30_000, writes, ..Sample::default() }
    }

    fn drawn(samples: &[Sample]) -> String {
        let mut page = Html::default();
        draw(&mut page, "Writes", samples, |sample| &sample.writes);
        page.finish()
    }

    #[test]
    fn scale_covers_all_samples() {
        let scale = |median_us, p99_us| {
            let scale = Scale::of(&[sample(1, 1, median_us, p99_us)], |sample| &sample.writes);
            scale.map(|scale| (scale.lowest, scale.highest))
        };
        for (median_us, p99_us, expected) in [
            (0, 0, (0, 1)),
            (100, 1000, (2, 3)),
            (100, 1001, (2, 4)),
            (1000, 1000, (3, 4)),
            (430, 8_192_000, (2, 7)),
            (u32::MAX, u32::MAX, (8, 9)),
        ] {
            assert_eq!(scale(median_us, p99_us), Some(expected), "{median_us} {p99_us}");
        }
        assert_eq!(Scale::of(&[sample(1, 0, 5, 5)], |sample| &sample.writes), None);
    }

    #[test]
    fn idle_period_is_a_gap_and_the_newest_sample_is_on_the_right() {
        let samples = [
            sample(30, 1, 100, 1000),
            sample(60, 1, 100, 1000),
            sample(90, 0, 0, 0),
            sample(3630, 1, 1000, 1000),
        ];
        let drawn = drawn(&samples);
        let median = "class=\"median\" d=\"M45.4 130.0L48.0 130.0L50.6 130.0M353.4 8.0L356.0 8.0\"";
        assert!(drawn.contains(median), "{drawn}");
        assert!(drawn.contains("from 100 µs to 1 ms"), "{drawn}");
    }

    #[test]
    fn no_plot_is_drawn_without_data() {
        assert_eq!(drawn(&[]), "");
        assert_eq!(drawn(&[sample(30, 0, 0, 0)]), "");
    }
}
