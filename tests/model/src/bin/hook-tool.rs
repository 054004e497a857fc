//! The simulator's hook tools, dispatched on the name under which this program is invoked.

fn main() -> std::process::ExitCode {
    model::hook_tool()
}
