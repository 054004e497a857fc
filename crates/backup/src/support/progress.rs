//! Progress bars, drawn on stderr when it is a terminal.

use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};

const TICK: Duration = Duration::from_millis(200);

/// A progress bar for `total` bytes.
pub fn bytes(total: u64) -> ProgressBar {
    bar(total, "{bar:40} {bytes}/{total_bytes} {bytes_per_sec}, {eta} left")
}

/// A progress bar for `total` items, labelled `what`.
pub fn things(total: u64, what: &str) -> ProgressBar {
    bar(total, &format!("{{bar:40}} {{pos}}/{{len}} {what}, {{eta}} left"))
}

/// A counter with a rate, for work without a known total.
pub fn endless(what: &str) -> ProgressBar {
    let bar = ProgressBar::no_length();
    let style = ProgressStyle::with_template(&format!("{{spinner}} {{pos}} {what}, {{per_sec}}"));
    let bar = bar.with_style(style.expect("a constant template"));
    bar.enable_steady_tick(TICK);
    bar
}

/// Shows a spinner while `work` runs.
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
