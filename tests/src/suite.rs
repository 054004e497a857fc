//! Suites of asynchronous tests, one case per server, skipped by name where one cannot run.
//!
//! A skipped case is listed as ignored, with its reason on stderr: runners count it as skipped,
//! never as passed.

use std::future::Future;
use std::pin::Pin;
use std::process::ExitCode;

use libtest_mimic::{Arguments, Trial};

use crate::selection::Selection;
use crate::server::Server;

type Body = Box<dyn FnOnce() + Send>;
/// Boxed at once, so that the code which adds a case is not compiled again for each of them.
type ServerBody = Box<dyn FnOnce(Server) -> Pin<Box<dyn Future<Output = ()>>> + Send>;

/// Adds functions as cases, each under the function's own name.
///
/// `cases!(suite.on_ours(skip), disks::first, second)` calls `suite.on_ours("first", skip, disks::first)` and
/// `suite.on_ours("second", skip, second)`. It works with any method that takes the name first and the body last.
#[macro_export]
macro_rules! cases {
    (@one $suite:ident.$method:ident($($argument:expr),* $(,)?), $case:path) => {
        $suite.$method($crate::case_name(stringify!($case)), $($argument,)* $case)
    };
    ($suite:ident.$method:ident $arguments:tt, $($case:path),+ $(,)?) => {
        $($crate::cases!(@one $suite.$method $arguments, $case);)+
    };
}

/// The function that adds a suite's cases.
pub type AddCases = fn(&mut Suite);

/// The cases of one suite.
#[derive(Default)]
pub struct Suite {
    cases: Vec<Case>,
}

struct Case {
    name: String,
    skip: Option<String>,
    body: Body,
}

impl Suite {
    /// One case. `skip` is the reason why it cannot run here, if there is one.
    pub fn case<F, R>(&mut self, name: impl Into<String>, skip: Option<String>, body: F)
    where
        F: FnOnce() -> R + Send + 'static,
        R: Future<Output = ()> + 'static,
    {
        self.blocking_case(name, skip, move || block_on(Box::pin(body())));
    }

    /// One case that runs without an async runtime.
    pub fn blocking_case(
        &mut self,
        name: impl Into<String>,
        skip: Option<String>,
        body: impl FnOnce() + Send + 'static,
    ) {
        self.cases.push(Case { name: name.into(), skip, body: Box::new(body) });
    }

    /// Adds the case `name` for Quorate and for every etcd found. Without any etcd, the etcd case is listed as skipped.
    pub fn on_each<F, R>(&mut self, name: &str, body: F)
    where
        F: FnOnce(Server) -> R + Send + Clone + 'static,
        R: Future<Output = ()> + 'static,
    {
        self.on_ours(name, None, body.clone());
        self.on_references(name, |_| None, body);
    }

    /// The case `name` for every real etcd found, except where `skip` gives a reason. Without any
    /// etcd one case is listed as skipped.
    pub fn on_references<F, R>(&mut self, name: &str, skip: fn(&Server) -> Option<String>, body: F)
    where
        F: FnOnce(Server) -> R + Send + Clone + 'static,
        R: Future<Output = ()> + 'static,
    {
        self.add_for_references(name, skip, &|| boxed(body.clone()));
    }

    /// Adds the case `name` for Quorate only. A missing binary fails the case instead of skipping it.
    pub fn on_ours<F, R>(&mut self, name: &str, skip: Option<String>, body: F)
    where
        F: FnOnce(Server) -> R + Send + 'static,
        R: Future<Output = ()> + 'static,
    {
        self.add_for_ours(name, skip, boxed(body));
    }

    /// Takes over the cases of `other`.
    pub fn extend(&mut self, other: Self) {
        self.cases.extend(other.cases);
    }

    fn add_for_references(
        &mut self,
        name: &str,
        skip: fn(&Server) -> Option<String>,
        new_body: &dyn Fn() -> ServerBody,
    ) {
        let references = Server::references();
        if references.is_empty() {
            self.case(format!("etcd::{name}"), Some("no real etcd installed".into()), || async {});
        }
        for reference in references {
            let (name, body) = (format!("{}::{name}", reference.label()), new_body());
            self.case(name, skip(&reference), move || body(reference));
        }
    }

    fn add_for_ours(&mut self, name: &str, skip: Option<String>, body: ServerBody) {
        let ours = || Server::ours().unwrap_or_else(|reason| panic!("{reason}"));
        self.case(format!("ours::{name}"), skip, move || body(ours()));
    }
}

fn boxed<R: Future<Output = ()> + 'static>(
    body: impl FnOnce(Server) -> R + Send + 'static,
) -> ServerBody {
    Box::new(move |server| Box::pin(body(server)))
}

/// Runs or lists the cases of these suites, as the command line says. A case is named `suite::case`.
pub fn run_suites(suites: &[(&str, AddCases)]) -> ExitCode {
    let arguments = Arguments::from_args();
    // The message says what differs; a backtrace through the runtime would bury it.
    std::panic::set_hook(Box::new(|panic| eprintln!("{panic}")));
    // Runners list twice, the second time only ignored cases, and then run each case by its exact name. Print the
    // skip reasons only once.
    let speak = if arguments.list { !arguments.ignored } else { !arguments.exact };
    // Adding a suite's cases starts programs to look for its prerequisites, so one case loads only its own suite.
    let only = arguments.filter.as_deref().filter(|_| arguments.exact);
    let only = only.and_then(|name| name.split("::").next());
    let selection = Selection::from_environment();
    let is_loaded = |name| only.is_none_or(|only| only == name) && selection.includes_suite(name);
    let mut trials = Vec::new();
    for (name, add) in suites.iter().filter(|(name, _)| is_loaded(name)) {
        let mut suite = Suite::default();
        add(&mut suite);
        if let Some(unknown) = selection.unknown_case(name, suite.cases.iter().map(|it| &it.name)) {
            eprintln!("there is no case {unknown}; correct its name in tests/suites.yaml");
            return ExitCode::FAILURE;
        }
        let selected = suite.cases.into_iter().filter(|case| selection.includes(name, &case.name));
        trials.extend(selected.map(|case| case.into_trial(name, speak)));
    }
    libtest_mimic::run(&arguments, trials).exit_code()
}

impl Case {
    fn into_trial(self, suite: &str, speak: bool) -> Trial {
        let Self { name, skip, body } = self;
        let name = format!("{suite}::{name}");
        if let Some(reason) = skip.as_ref().filter(|_| speak) {
            eprintln!("skipped: {name}: {reason}");
        }
        let is_skipped = skip.is_some();
        let run = move || match skip {
            Some(reason) => Err(format!("cannot run here: {reason}").into()),
            None => {
                body();
                Ok(())
            }
        };
        Trial::test(name, run).with_ignored_flag(is_skipped)
    }
}

/// The last segment of a function's path, for [`cases!`].
pub fn case_name(path: &str) -> &str {
    // `stringify!` may put white space between the segments.
    path.rsplit_once("::").map_or(path, |(_, name)| name).trim()
}

/// The reason to skip long tests, or `None` if `QUORATE_EXTENDED=1` is set.
pub fn extended() -> Option<String> {
    let asked = std::env::var("QUORATE_EXTENDED").is_ok_and(|value| value == "1");
    (!asked).then(|| "long; set QUORATE_EXTENDED=1".to_owned())
}

fn block_on(body: Pin<Box<dyn Future<Output = ()>>>) {
    // One thread: members are children of the thread that waits for the body, so they die with it.
    tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .expect("a runtime")
        .block_on(body);
}
