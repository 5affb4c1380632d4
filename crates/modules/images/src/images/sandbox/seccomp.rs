//! The system calls that a decoder may make.
//!
//! The filter lists the allowed calls, because the dangerous ones are too many to list: `open` is
//! only one way to read a secret, beside `io_uring`, `ptrace` on the parent, and `mmap` on an
//! inherited descriptor.

use std::collections::BTreeMap;
use std::io;

use seccompiler::SeccompCmpOp::{Eq, MaskedEq};
use seccompiler::{
    BackendError, BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCondition, SeccompFilter,
    SeccompRule,
};

/// Calls that are allowed with any arguments.
const ALLOWED: &[i64] = &[
    // Memory.
    libc::SYS_brk,
    libc::SYS_madvise,
    libc::SYS_mprotect,
    libc::SYS_mremap,
    libc::SYS_munmap,
    // Threads.
    libc::SYS_exit,
    libc::SYS_exit_group,
    libc::SYS_futex,
    libc::SYS_getpid,
    libc::SYS_gettid,
    libc::SYS_rseq,
    libc::SYS_sched_getaffinity,
    libc::SYS_sched_yield,
    libc::SYS_set_robust_list,
    // Receiving signals.
    libc::SYS_restart_syscall,
    libc::SYS_rt_sigaction,
    libc::SYS_rt_sigprocmask,
    libc::SYS_rt_sigreturn,
    libc::SYS_sigaltstack,
    // Time and randomness, for the allocator and for hash tables.
    libc::SYS_clock_gettime,
    libc::SYS_clock_nanosleep,
    libc::SYS_getrandom,
];

/// Restricts all threads of this process for good. The error is [`io::ErrorKind::Unsupported`] if
/// this system allows no filter.
pub(super) fn confine() -> io::Result<()> {
    use seccompiler::Error::{Prctl, Seccomp};

    let filter = filter().map_err(io::Error::other)?;
    seccompiler::apply_filter_all_threads(&filter).map_err(|error| match &error {
        Prctl(cause) | Seccomp(cause) if is_refusal(cause) => {
            io::Error::new(io::ErrorKind::Unsupported, error)
        }
        _ => io::Error::other(error),
    })
}

/// Whether the kernel lacks seccomp or an outer filter forbids it. A shortage of memory must not
/// turn the sandbox off.
fn is_refusal(error: &io::Error) -> bool {
    matches!(
        error.raw_os_error(),
        Some(libc::ENOSYS | libc::EINVAL | libc::EPERM | libc::EACCES)
    )
}

fn filter() -> Result<BpfProgram, BackendError> {
    let anonymous = libc::MAP_ANONYMOUS as u64;
    let thread = libc::CLONE_THREAD as u64;
    let allowed_if = [
        (libc::SYS_write, 0, Eq, libc::STDOUT_FILENO as u64),
        (libc::SYS_write, 0, Eq, libc::STDERR_FILENO as u64),
        (libc::SYS_mmap, 3, MaskedEq(anonymous), anonymous),
        // A new process, unlike a thread, would survive the timeout.
        (libc::SYS_clone, 0, MaskedEq(thread), thread),
        // `abort` sends a signal to its own process.
        (libc::SYS_tgkill, 0, Eq, u64::from(std::process::id())),
    ];
    let mut rules: BTreeMap<_, _> = ALLOWED.iter().map(|&call| (call, Vec::new())).collect();
    for (call, argument, operator, value) in allowed_if {
        let condition = SeccompCondition::new(argument, SeccompCmpArgLen::Dword, operator, value)?;
        let rule = SeccompRule::new(vec![condition])?;
        rules.entry(call).or_default().push(rule);
    }
    // "Not implemented" makes the C library fall back to an older call, such as `clone` for
    // `clone3`, whose flags a filter cannot see.
    let otherwise = SeccompAction::Errno(libc::ENOSYS as u32);
    let architecture = std::env::consts::ARCH.try_into()?;
    SeccompFilter::new(rules, otherwise, SeccompAction::Allow, architecture)?.try_into()
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::io::{Read as _, Write as _};
    use std::net::{TcpListener, UdpSocket};
    use std::os::unix::net::UnixDatagram;
    use std::process::Command;
    use std::sync::Barrier;
    use std::thread;

    use rustix::process::{getppid, test_kill_process};

    use super::*;

    #[test]
    fn no_thread_of_a_decoder_reaches_files_sockets_or_other_processes() {
        stanchion_testkit::in_clean_environment(|| {
            let parent = getppid().unwrap();
            let secrets = format!("/proc/{}/environ", parent.as_raw_nonzero());
            let inherited: File = tempfile::tempfile().unwrap();
            let assert_access = |expected: bool| {
                for (attempt, has_succeeded) in [
                    ("open", fs::read(&secrets).is_ok()),
                    ("create", tempfile::tempfile().is_ok()),
                    ("read", (&inherited).read_to_end(&mut Vec::new()).is_ok()),
                    ("write", (&inherited).write_all(b"x").is_ok()),
                    ("TCP", TcpListener::bind("127.0.0.1:0").is_ok()),
                    ("UDP", UdpSocket::bind("127.0.0.1:0").is_ok()),
                    ("Unix socket", UnixDatagram::unbound().is_ok()),
                    ("signal", test_kill_process(parent).is_ok()),
                    ("process", Command::new("sh").output().is_ok()),
                ] {
                    assert_eq!(has_succeeded, expected, "{attempt}");
                }
            };
            assert_access(true);
            let confined = Barrier::new(2);
            thread::scope(|scope| {
                scope.spawn(|| {
                    confined.wait();
                    assert_access(false);
                });
                let result = confine();
                confined.wait();
                result.unwrap();
                assert_access(false);
                scope.spawn(|| assert_access(false));
            });
        });
    }
}
