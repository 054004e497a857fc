//! The peer protocol: frames, their payloads, and the commands in them.
//!
//! The first byte selects a message, a command or a stream of frames.

use bytes::Bytes;
use raft::fuzzing::{check_frames, check_message, sample_frame, sample_messages};
use store::{AuthInfo, Command, Op};

use crate::{Target, sample};

/// See the module.
pub const TARGET: Target = Target { run, seeds };

/// Selectors beyond those of the messages. Any other one passes the frames on as they are.
const COMMAND: u8 = 0x80;
const REPAIRED_FRAME: u8 = 0x81;
const FRAMES: u8 = 0xff;

/// The length and checksum that precede a frame's kind and number.
const UNCHECKED_BYTES: usize = 8;
const KIND_AND_NUMBER_BYTES: usize = 9;

fn run(input: &[u8]) -> bool {
    match input {
        [] => false,
        [COMMAND, encoded @ ..] => check_command(encoded),
        [REPAIRED_FRAME, checked @ ..] => {
            let length = checked.len().saturating_sub(KIND_AND_NUMBER_BYTES) as u32;
            let checksum = crc32c::crc32c(checked);
            check_frames(&[&length.to_le_bytes(), &checksum.to_le_bytes(), checked].concat())
        }
        [number, rest @ ..] => {
            check_message(usize::from(*number), rest).unwrap_or_else(|| check_frames(rest))
        }
    }
}

fn check_command(encoded: &[u8]) -> bool {
    let Ok(command) = Command::decode(Bytes::copy_from_slice(encoded)) else { return false };
    let rebuilt =
        Command::with_origin(command.id(), command.origin().clone(), command.op().clone());
    let again = Command::decode(rebuilt.encoded().clone()).expect("our own encoding");
    assert_eq!(
        (again.id(), again.origin(), again.op()),
        (command.id(), command.origin(), command.op())
    );
    true
}

fn seeds() -> Vec<Vec<u8>> {
    let seed = |selector: u8, rest: &[u8]| [&[selector], rest].concat();
    let user = AuthInfo { user: "user".into(), revision: 3 };
    let mut commands = sample::commands();
    commands.push(Command::of_client(commands[0].id(), Some(&user), Op::Put(sample::put("k"))));
    let messages = sample_messages(sample::command(Op::Txn(sample::txn())));
    let frame = sample_frame(b"payload");
    let messages = messages.iter().map(|(number, payload)| seed(*number as u8, payload));
    let commands = commands.iter().map(|command| seed(COMMAND, command.encoded()));
    let frames = [seed(FRAMES, &frame.repeat(2)), seed(REPAIRED_FRAME, &frame[UNCHECKED_BYTES..])];
    messages.chain(commands).chain(frames).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Regression test: the index after `prev_log_id` overflowed, so that entries from 0 on counted as consecutive.
    #[test]
    fn append_after_the_last_possible_index_is_rejected() {
        // The selector, the vote, the flag of `prev_log_id` and its term come first.
        const PREVIOUS_INDEX_AT: usize = 1 + 17 + 1 + 8;
        let mut append = seeds().swap_remove(0);
        assert_eq!(append[PREVIOUS_INDEX_AT], 4);
        append[PREVIOUS_INDEX_AT..][..8].fill(0xff);
        assert!(!run(&append));
    }
}
