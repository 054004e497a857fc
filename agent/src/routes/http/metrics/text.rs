//! From OpenMetrics to the text format 0.0.4, which names counters with their `_total`.

use std::borrow::Cow;

use crate::metrics::{
    HEALTH_FAILURES, HEALTH_SUCCESS, LEARNER_PROMOTE_FAILURES, LEARNER_PROMOTE_SUCCESSES,
};

/// Rewrites a page.
pub fn prometheus(openmetrics: &str) -> String {
    let mut page = String::with_capacity(openmetrics.len() + 1024);
    let mut lines = openmetrics.lines().peekable();
    while let Some(line) = lines.next() {
        if line == "# EOF" {
            continue;
        }
        if let Some(name) = bare_counter(line) {
            page.push_str(&format!("# TYPE {name} counter\n"));
            continue;
        }
        let counter = counter_name(line).or_else(|| counter_name(lines.peek()?));
        match counter.and_then(|name| with_total(line, name)) {
            Some(line) => page.push_str(&line),
            None if line.starts_with('#') => page.push_str(line),
            None => page.push_str(&sample(line)),
        }
        page.push('\n');
    }
    page
}

/// etcd counters without a `_total` suffix. OpenMetrics allows no such counter, so they are gauges there;
/// the text format declares them as counters again.
const BARE_COUNTERS: [&str; 8] = [
    "etcd_network_snapshot_receive_failures",
    "etcd_network_snapshot_receive_success",
    "etcd_network_snapshot_send_failures",
    "etcd_network_snapshot_send_success",
    HEALTH_FAILURES,
    HEALTH_SUCCESS,
    LEARNER_PROMOTE_FAILURES,
    LEARNER_PROMOTE_SUCCESSES,
];

/// The one of [`BARE_COUNTERS`] that a line declares.
fn bare_counter(line: &str) -> Option<&str> {
    let name = line.strip_prefix("# TYPE ")?.strip_suffix(" gauge")?;
    BARE_COUNTERS.contains(&name).then_some(name)
}

/// The metric a line declares to be a counter.
fn counter_name(line: &str) -> Option<&str> {
    line.strip_prefix("# TYPE ")?.strip_suffix(" counter")
}

/// The comment with the full name, if it is a comment about this metric.
fn with_total(line: &str, name: &str) -> Option<String> {
    let (keyword, rest) = line.strip_prefix("# ")?.split_once(' ')?;
    let rest = rest.strip_prefix(name)?;
    rest.starts_with(' ').then(|| format!("# {keyword} {name}_total{rest}"))
}

/// Formats a sample as Go does, because scripts match whole lines: whole numbers as `1`, not `1.0`, and the
/// `le` label last.
fn sample(line: &str) -> Cow<'_, str> {
    let line = line.strip_suffix(".0").unwrap_or(line);
    bucket(line).map_or(line.into(), Cow::from)
}

fn bucket(line: &str) -> Option<String> {
    let (name, rest) = line.split_once("_bucket{le=\"")?;
    let (bound, rest) = rest.split_once('"')?;
    let (others, count) = rest.rsplit_once('}')?;
    let bound = match bound {
        "+Inf" => bound.to_owned(),
        finite => go_number(finite.parse().ok()?),
    };
    let others = others.strip_prefix(',').map(|others| format!("{others},")).unwrap_or_default();
    Some(format!("{name}_bucket{{{others}le=\"{bound}\"}}{count}"))
}

/// The shortest digits, with an exponent from a million on and below a ten thousandth.
fn go_number(number: f64) -> String {
    let exponent = number.abs().log10().floor();
    if number == 0.0 || (-4.0..6.0).contains(&exponent) {
        return number.to_string();
    }
    let text = format!("{number:e}");
    let Some((digits, exponent)) = text.split_once('e') else { return text };
    let (sign, exponent) = match exponent.strip_prefix('-') {
        Some(exponent) => ('-', exponent),
        None => ('+', exponent),
    };
    format!("{digits}e{sign}{exponent:0>2}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counters_get_their_full_name_and_nothing_else_changes() {
        let page = "# HELP a Things.\n# TYPE a counter\na_total{x=\"1\"} 2\n\
                    # HELP b Level.\n# TYPE b gauge\nb 3\n# EOF\n";
        let expected = "# HELP a_total Things.\n# TYPE a_total counter\na_total{x=\"1\"} 2\n\
                        # HELP b Level.\n# TYPE b gauge\nb 3\n";
        assert_eq!(prometheus(page), expected);
    }

    #[test]
    fn counter_without_total_suffix_is_typed_as_counter() {
        let page = "# HELP etcd_server_health_success Good.\n# TYPE etcd_server_health_success gauge\n\
                    etcd_server_health_success 2.0\n# EOF\n";
        let expected = "# HELP etcd_server_health_success Good.\n\
                        # TYPE etcd_server_health_success counter\netcd_server_health_success 2\n";
        assert_eq!(prometheus(page), expected);
    }

    #[test]
    fn whole_numbers_have_no_decimal_point() {
        assert_eq!(
            prometheus("a 1.0\nb{x=\"y\"} 0.0\nc 1.05\nd 10\n"),
            "a 1\nb{x=\"y\"} 0\nc 1.05\nd 10\n"
        );
    }

    #[test]
    fn bucket_bounds_are_formatted_as_in_go() {
        let page =
            "a_bucket{le=\"1.0\"} 1\na_bucket{le=\"+Inf\",x=\"1.0\",y=\"\"} 2\nb{x=\"1.0\"} 3\n";
        let expected =
            "a_bucket{le=\"1\"} 1\na_bucket{x=\"1.0\",y=\"\",le=\"+Inf\"} 2\nb{x=\"1.0\"} 3\n";
        assert_eq!(prometheus(page), expected);
        let cases = [
            (0.0001, "0.0001"),
            (0.005, "0.005"),
            (52.4288, "52.4288"),
            (204_800.0, "204800"),
            (524_288.0, "524288"),
            (1_048_576.0, "1.048576e+06"),
            (8_388_608.0, "8.388608e+06"),
            (1e6, "1e+06"),
            (0.000_01, "1e-05"),
        ];
        for (number, text) in cases {
            assert_eq!(go_number(number), text);
        }
    }
}
