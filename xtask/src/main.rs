//! `cargo xtask`: the build and test commands for developers and CI. Each prints the commands that it runs, so that
//! they can be repeated by hand.

mod bench;
mod charm;
mod check;
mod docs;
mod fuzz;
mod image;
mod layers;
mod lint;
mod model;
mod mutants;
mod notices;
mod pgo;
mod proto;
mod reference;
mod release;
mod scenarios;
mod sim;
mod step;
mod test;
mod workspace;

use std::process::ExitCode;

use clap::{Parser, Subcommand};

// Stops a build for another system before this crate is compiled.
use linux as _;

/// Test, lint, benchmark and package Quorate, and regenerate its generated files.
///
/// On a fresh machine, run `cargo xtask test`. It installs the tools that the tests need if it can, and lists the tests
/// that it had to skip.
#[derive(Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask", disable_help_subcommand = true)]
struct Line {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Run the quick tier of the tests, all of them, or those that a filter selects.
    ///
    /// The quick tier has every in-process test, and the cases with real processes that tests/suites.yaml names.
    /// Missing tools are installed; Debian's packages, such as etcd to compare with, need root. A case without its
    /// tool is skipped, by name. Uses cargo-nextest when it is installed, else cargo test.
    #[command(after_help = "Examples:\n  cargo xtask test\n  cargo xtask test --all\n  \
                            cargo xtask test --since main\n  cargo xtask test watch\n  \
                            cargo xtask test -p quorate-store\n  \
                            QUORATE_EXTENDED=1 cargo xtask test faults::\n  \
                            cargo xtask test --repeat 20 --since main~5")]
    Test(test::Options),
    /// Check a change quickly: lint, and the in-process tests of the changed crates and their dependants.
    ///
    /// Builds no package, installs no tool and needs no root. The first run compiles the whole workspace; later ones are
    /// incremental.
    #[command(after_help = "Examples:\n  cargo xtask check\n  cargo xtask check --since HEAD~3")]
    Check(check::Options),
    /// Run all failure scenarios, print their results, and list them in docs/design/scenarios.md (needs root).
    Scenarios(scenarios::Options),
    /// Run whole clusters under random faults in the deterministic simulator.
    #[command(
        disable_help_flag = true,
        after_help = "Examples:\n  cargo xtask sim --minutes 10\n  cargo xtask sim --seed 42 --verbose"
    )]
    Sim {
        /// Arguments passed unchanged to the simulator; see --help.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "ARGS")]
        args: Vec<String>,
    },
    /// Measure which of the deliberate faults in tests/mutants the simulator and the in-process tests find.
    ///
    /// Builds a mutated copy of the tracked files once, in target/mutants. A mutant that no seed finds takes minutes.
    #[command(
        after_help = "Examples:\n  cargo xtask mutants\n  cargo xtask mutants watch --seeds 50 --no-tests"
    )]
    Mutants(mutants::Options),
    /// Fuzz the parsers with libFuzzer. Needs cargo-fuzz and a C++ compiler.
    ///
    /// Inputs that reach new code collect in fuzz/corpus, and a failing one is saved in fuzz/artifacts.
    #[command(
        after_help = "Examples:\n  cargo xtask fuzz\n  cargo xtask fuzz --minutes 60 raft_log"
    )]
    Fuzz(fuzz::Options),
    /// Check module layering, formatting, clippy's lints and, if cargo-deny is installed, the
    /// dependencies.
    ///
    /// Also checks the shell, Python and Go files that xtask/lint-exempt.txt does not list, with shellcheck, ruff, mypy
    /// and go vet. Installs each of these when it has a file to check, with micromamba or pip, and fails if it cannot.
    #[command(after_help = "Examples:\n  cargo xtask lint\n  cargo xtask lint .ci/run")]
    Lint(lint::Options),
    /// Compare this build with etcd on this machine (built as it is shipped; takes a while).
    #[command(after_help = "Options of the compare program: cargo xtask bench -- --help")]
    Bench {
        /// Arguments passed unchanged to the compare program.
        #[arg(trailing_var_arg = true, allow_hyphen_values = true, value_name = "ARGS")]
        args: Vec<String>,
    },
    /// Record a profile for profile-guided optimisation: target/pgo/quorate.profdata.
    ///
    /// Builds an instrumented server and runs short benchmarks against it. While the file exists, `charm`, `release`,
    /// `image` and `bench` optimise with it. Needs llvm-profdata: rustup component add llvm-tools.
    #[command(after_help = "Example:\n  cargo xtask pgo && cargo xtask release")]
    Pgo,
    /// Build and pack the charm: target/charm/quorate_<arch>.charm.
    ///
    /// Builds the store, the hooks and the actions as they are shipped; takes a while. The archive has the
    /// same bytes whenever it is made from the same files. Refused: programs that would not start
    /// on Ubuntu 22.04, and archives above 25 MB.
    #[command(after_help = "Examples:\n  cargo xtask charm --analyse\n  \
                            cargo xtask charm --profile dev --unpacked /tmp/charm\n  \
                            juju deploy ./target/charm/quorate_amd64.charm etcd")]
    Charm(charm::Options),
    /// Build the release archive, its checksums and a Debian package: target/release-archive/.
    ///
    /// Use the archive and a checksum for the charm's options bin-source and source-sum.
    Release(release::Options),
    /// Build the container image: an OCI archive in target/image/.
    ///
    /// Needs busybox, and neither Docker nor a registry. The archive has the same bytes whenever it
    /// is made from the same files. Refused: archives above 25 MB.
    #[command(after_help = "Example:\n  docker load --input \"$(cargo xtask image)\"")]
    Image(image::Options),
    /// Deploy the charm on this machine in the Juju simulator, or send a command to the running simulator.
    #[command(
        after_help = "Commands of the Juju simulator: cargo xtask model -- --help\n\nExamples:\n  cargo xtask model\n  cargo \
     xtask model up -n 1\n  cargo xtask model --profile dist"
    )]
    Model(model::Options),
    /// Print the licence notices of the linked crates, which every artefact includes.
    Notices,
    /// Regenerate the flags page, metrics page, man page and shell completions.
    Docs,
    /// Regenerate crates/api/src/generated from the .proto files.
    Proto,
}

fn main() -> ExitCode {
    let result = match Line::parse().command {
        Command::Test(options) => test::run(&options),
        Command::Check(options) => check::run(&options),
        Command::Scenarios(options) => scenarios::run(&options),
        Command::Sim { args } => sim::run(&args),
        Command::Mutants(options) => mutants::run(&options),
        Command::Fuzz(options) => fuzz::run(&options),
        Command::Lint(options) => lint::run(&options),
        Command::Bench { args } => bench::run(&args),
        Command::Pgo => pgo::run(charm::server_build()),
        Command::Charm(options) => charm::run(&options),
        Command::Release(options) => release::run(&options),
        Command::Image(options) => image::run(&options),
        Command::Model(options) => model::run(&options),
        Command::Notices => notices::run(),
        Command::Docs => docs::run(),
        Command::Proto => proto::run(),
    };
    match result {
        Ok(code) => code,
        Err(error) => {
            eprintln!("cargo xtask: {error:#}");
            ExitCode::FAILURE
        }
    }
}
