//! Checks every status that a hook sets.

use super::World;

/// `juju status` cuts a longer message.
const MESSAGE_BYTES_MAX: usize = 120;

/// The flags of `juju` that a status may name.
const JUJU_FLAGS: [&str; 2] = ["--attach-storage", "--replay"];

impl World {
    /// Records the message of a call of `status-set` if a Juju operator cannot read or follow it.
    pub(super) fn check_status(&mut self, args: &[String]) {
        let Some(message) = args.last() else { return };
        let is_foreign_flag = |word: &str| {
            word.starts_with("--") && !JUJU_FLAGS.iter().any(|flag| word.starts_with(flag))
        };
        // That option takes the server's flags.
        let names_flag = !message.contains("extra-args") && message.split(' ').any(is_foreign_flag);
        let names_command =
            ["run quorate", "see quorate"].iter().any(|advice| message.contains(advice));
        // A unit's message stays while later hooks run, and none of them has a longer name.
        let is_of_unit = args.iter().any(|arg| arg == "--application=False");
        let prefix = model::hook_prefix(if is_of_unit { "config-changed" } else { "" });
        if prefix.len() + message.len() > MESSAGE_BYTES_MAX || names_flag || names_command {
            self.unfit_statuses.insert(message.clone());
        }
    }
}
