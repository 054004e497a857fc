//! The record of a run: a timeline of faults and members' log lines, counts of what was reached, and a hash.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt::{self, Write};
use std::hash::{DefaultHasher, Hasher};
use std::time::Duration;

use tracing::field::{Field, Visit};
use tracing::level_filters::LevelFilter;
use tracing::{Event, Level, Metadata, Subscriber, span};

use crate::events::{self, Decision};
use crate::guards;
use crate::machine::clock;

/// The debug messages with which members report their decisions.
const STARTUP_DECISION: &str = "startup decision";
const MEMBERSHIP_STEP: &str = "membership step";

/// The short timeline leaves out these warnings, and a line that is among this many earlier ones.
const NOISE: [&str; 3] = ["request took too long", "member is unreachable", "no leader"];
const REPEATS_WITHIN: usize = 12;

/// The source of the lines that the simulator itself adds.
pub const SIMULATOR: &str = "*";

thread_local! {
    static TRACE: RefCell<Trace> = RefCell::default();
}

#[derive(Default)]
pub struct Trace {
    pub lines: Vec<Line>,
    /// How often each fault, decision and step occurred.
    pub counts: BTreeMap<String, u64>,
    /// The machine whose process runs.
    source: String,
    /// The machine that last took a step or changed its startup decision.
    last_actor: Option<String>,
    last_decisions: BTreeMap<String, String>,
    hasher: DefaultHasher,
    is_verbose: bool,
}

pub struct Line {
    pub at: Duration,
    pub source: String,
    pub text: String,
    /// Shown in the short timeline of a failure.
    pub is_important: bool,
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:8.2} {:>3}  {}", self.at.as_secs_f64(), self.source, self.text)
    }
}

/// Starts to record the members' logs. With `is_verbose`, prints every line, debug lines included.
pub fn start(is_verbose: bool) {
    TRACE.with_borrow_mut(|trace| trace.is_verbose = is_verbose);
    tracing::subscriber::set_global_default(Recorder { is_verbose }).expect("one run per process");
}

pub fn with<T>(read: impl FnOnce(&Trace) -> T) -> T {
    TRACE.with_borrow(read)
}

/// Attributes the following log lines to a machine.
pub fn set_source(name: &str) {
    TRACE.with_borrow_mut(|trace| name.clone_into(&mut trace.source));
}

/// Adds a line of the simulator to the timeline.
pub fn note(text: impl Into<String>) {
    TRACE.with_borrow_mut(|trace| trace.add(SIMULATOR.to_owned(), text.into(), true));
}

/// Adds a line that holds for the whole run. It has the time 0, so the timeline of a failure always shows it.
pub fn note_setting(text: String) {
    TRACE.with_borrow_mut(|trace| {
        trace.add(SIMULATOR.to_owned(), text, true);
        trace.lines.last_mut().expect("just added").at = Duration::ZERO;
    });
}

pub fn count(what: impl Into<String>) {
    count_many(what, 1);
}

pub fn count_many(what: impl Into<String>, times: u64) {
    if times > 0 {
        TRACE.with_borrow_mut(|trace| *trace.counts.entry(what.into()).or_default() += times);
    }
}

/// Adds what the network has delivered to the hash.
pub fn hash(bytes: &[u8]) {
    TRACE.with_borrow_mut(|trace| {
        trace.hasher.write_u128(clock::now().as_millis());
        trace.hasher.write(bytes);
    });
}

/// The machine that has taken a membership step or a new startup decision since the last call.
pub fn take_last_actor() -> Option<String> {
    TRACE.with_borrow_mut(|trace| trace.last_actor.take())
}

impl Trace {
    /// Covers every byte on the network and every line of the timeline, each with its time.
    pub fn hash(&self) -> u64 {
        self.hasher.finish()
    }

    fn add(&mut self, source: String, text: String, is_important: bool) {
        guards::observe(&text);
        let is_repeated = self
            .lines
            .iter()
            .rev()
            .take(REPEATS_WITHIN)
            .any(|it| it.source == source && it.text == text);
        let is_important =
            is_important && !is_repeated && !NOISE.iter().any(|noise| text.starts_with(noise));
        let line = Line { at: clock::now(), source, text, is_important };
        self.hasher.write(line.to_string().as_bytes());
        if self.is_verbose {
            eprintln!("{line}");
        }
        self.lines.push(line);
    }

    fn record(&mut self, level: Level, fields: &Fields) {
        let (source, text) = (self.source.clone(), fields.to_string());
        let reached = match fields.message.as_str() {
            STARTUP_DECISION => {
                let (directory, action) = (fields.variant("directory"), fields.variant("action"));
                events::add_decision(Decision {
                    directory: directory.to_owned(),
                    action: action.to_owned(),
                });
                format!("startup {directory}: {action}")
            }
            MEMBERSHIP_STEP => format!("step {}: {}", fields.value("kind"), fields.value("phase")),
            _ if level <= Level::INFO => return self.add(source, text, level <= Level::WARN),
            _ if self.is_verbose => {
                return eprintln!(
                    "{}",
                    Line { at: clock::now(), source, text, is_important: false }
                );
            }
            _ => return,
        };
        // A member that waits takes the same decision in every round.
        if self.last_decisions.insert(source.clone(), text.clone()).as_ref() != Some(&text) {
            *self.counts.entry(reached).or_default() += 1;
            self.last_actor = Some(source.clone());
            self.add(source, text, true);
        }
    }
}

struct Recorder {
    is_verbose: bool,
}

impl Subscriber for Recorder {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        let is_ours = ["agent", "quorate_"].iter().any(|name| metadata.target().starts_with(name));
        let is_decision =
            ["action", "phase"].iter().any(|name| metadata.fields().field(name).is_some());
        metadata.is_event()
            && is_ours
            && (*metadata.level() <= Level::INFO || is_decision || self.is_verbose)
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        Some(LevelFilter::DEBUG)
    }

    fn event(&self, event: &Event<'_>) {
        let mut fields = Fields::default();
        event.record(&mut fields);
        TRACE.with_borrow_mut(|trace| trace.record(*event.metadata().level(), &fields));
    }

    // No span is enabled.
    fn new_span(&self, _: &span::Attributes<'_>) -> span::Id {
        span::Id::from_u64(1)
    }
    fn record(&self, _: &span::Id, _: &span::Record<'_>) {}
    fn record_follows_from(&self, _: &span::Id, _: &span::Id) {}
    fn enter(&self, _: &span::Id) {}
    fn exit(&self, _: &span::Id) {}
}

#[derive(Default)]
struct Fields {
    message: String,
    others: Vec<(&'static str, String)>,
}

impl Fields {
    fn value(&self, name: &str) -> &str {
        self.others.iter().find(|(known, _)| *known == name).map_or("", |(_, value)| value)
    }

    /// The name of the enum variant that the field holds.
    fn variant(&self, name: &str) -> &str {
        self.value(name).split([' ', '(']).next().unwrap_or_default()
    }
}

impl Visit for Fields {
    fn record_str(&mut self, field: &Field, value: &str) {
        self.record_debug(field, &format_args!("{value}"));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        match field.name() {
            "message" => _ = write!(self.message, "{value:?}"),
            name => self.others.push((name, format!("{value:?}"))),
        }
    }
}

impl fmt::Display for Fields {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)?;
        self.others.iter().try_for_each(|(name, value)| write!(f, " {name}={value}"))
    }
}
