//! A disk like a cloud's: strace delays every fsync and fdatasync of a server.
//!
//! Quorate syncs its raft log with direct writes, which strace cannot tell from other writes. So the servers may not
//! open a file for direct I/O, and Quorate calls fdatasync as it does on a file system without it.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context as _, Result};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule,
};

/// strace stops a new thread at every system call until the thread makes a traced one. So it also traces the calls with
/// which glibc's and Go's threads begin.
const TRACED_CALLS: &str = "--trace=fsync,fdatasync,set_robust_list,sigaltstack";

/// The command that runs `program` with slow syncs. The child process is the program itself, so it gets the signals.
pub fn command(program: &Path, delay: Duration) -> Command {
    let mut strace = Command::new("strace");
    strace.args(["-Dfqq", "-o/dev/null", "--seccomp-bpf", TRACED_CALLS]);
    strace.arg(format!("--inject=fsync,fdatasync:delay_exit={}us", delay.as_micros())).arg(program);
    strace
}

/// Runs `spawn` on a thread on which, as in its child processes, direct I/O is not supported.
///
/// # Errors
/// When the kernel has no seccomp, or `spawn` fails.
pub fn without_direct_io<T: Send>(spawn: impl FnOnce() -> Result<T> + Send) -> Result<T> {
    const FLAGS_ARGUMENT: u8 = 2;
    let direct = u64::from(libc::O_DIRECT.cast_unsigned());
    let (length, is_set) = (SeccompCmpArgLen::Dword, SeccompCmpOp::MaskedEq(direct));
    let rule =
        SeccompRule::new(vec![SeccompCondition::new(FLAGS_ARGUMENT, length, is_set, direct)?])?;
    let filter = BpfProgram::try_from(SeccompFilter::new(
        [(libc::SYS_openat, vec![rule])].into(),
        SeccompAction::Allow,
        SeccompAction::Errno(libc::EINVAL.cast_unsigned()),
        std::env::consts::ARCH.try_into()?,
    )?)?;
    let filtered = || {
        seccompiler::apply_filter(&filter).context("--fsync-ms needs a kernel with seccomp")?;
        spawn().context("--fsync-ms needs strace")
    };
    std::thread::scope(|scope| scope.spawn(filtered).join().expect("the thread does not panic"))
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::OpenOptionsExt as _;

    use super::*;

    #[test]
    fn only_direct_opens_are_refused_and_only_on_the_spawning_thread() {
        let open = |flags| {
            let opened = std::fs::File::options().read(true).custom_flags(flags).open("/missing");
            opened.unwrap_err().raw_os_error().unwrap()
        };
        let errors = without_direct_io(|| Ok([libc::O_DIRECT, 0].map(open))).unwrap();
        assert_eq!(errors, [libc::EINVAL, libc::ENOENT]);
        assert_eq!(open(libc::O_DIRECT), libc::ENOENT);
    }
}
