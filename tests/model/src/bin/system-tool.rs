//! `systemctl`, `systemd-sysusers` and `systemd-tmpfiles` for a simulated machine.

fn main() -> std::process::ExitCode {
    model::system_tool()
}
