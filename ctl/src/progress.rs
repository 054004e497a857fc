//! A bar for long work, on stderr, when a person looks at it.

use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};

const TICK: Duration = Duration::from_millis(200);

/// Counts bytes.
pub fn bytes(total: u64) -> ProgressBar {
    bar(total, "{bar:40} {bytes}/{total_bytes} {bytes_per_sec}, {eta} left")
}

/// Counts other things.
pub fn things(total: u64, what: &str) -> ProgressBar {
    bar(total, &format!("{{bar:40}} {{pos}}/{{len}} {what}, {{eta}} left"))
}

/// Counts what has no end.
pub fn endless(what: &str) -> ProgressBar {
    let bar = ProgressBar::no_length();
    let style = ProgressStyle::with_template(&format!("{{spinner}} {{pos}} {what}, {{per_sec}}"));
    let bar = bar.with_style(style.expect("a constant template"));
    bar.enable_steady_tick(TICK);
    bar
}

/// Shows that work goes on which cannot be counted.
pub fn during<T>(doing: &'static str, work: impl FnOnce() -> T) -> T {
    let bar = bar(0, "{spinner} {msg}, {elapsed}").with_message(doing);
    bar.enable_steady_tick(TICK);
    let outcome = work();
    bar.finish_and_clear();
    outcome
}

fn bar(total: u64, template: &str) -> ProgressBar {
    let style = ProgressStyle::with_template(template).expect("a constant template");
    ProgressBar::new(total).with_style(style)
}
