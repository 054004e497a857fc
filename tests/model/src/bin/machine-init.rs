//! Runs the services of one simulated machine.

fn main() -> std::process::ExitCode {
    model::machine_init()
}
