//! Ends worker processes together with the process that started them.

use std::io;

use rustix::process::Signal;

/// Asks the system to send SIGTERM to this process when its parent dies.
///
/// `parent` is the id of the parent. Call this first in the process, with a handler for SIGTERM in
/// place, from a thread that lives as long as the process. It has no effect on systems other than
/// Linux.
///
/// # Errors
/// If the parent has died already, or the system refuses.
pub fn end_with_parent(parent: u32) -> io::Result<()> {
    signal_with_parent(parent, Signal::TERM)
}

/// Asks the system to kill this process when its parent dies, like [`end_with_parent`]. For
/// processes that have nothing to finish, or are not trusted to stop.
///
/// # Errors
/// As for [`end_with_parent`].
pub fn die_with_parent(parent: u32) -> io::Result<()> {
    signal_with_parent(parent, Signal::KILL)
}

#[cfg(target_os = "linux")]
fn signal_with_parent(parent: u32, signal: Signal) -> io::Result<()> {
    use rustix::process::{Pid, getppid, set_parent_process_death_signal};
    set_parent_process_death_signal(Some(signal))?;
    let expected = i32::try_from(parent).ok().and_then(Pid::from_raw);
    if expected.is_none() || getppid() != expected {
        return Err(io::Error::other("the parent process has died"));
    }
    Ok(())
}

#[cfg(not(target_os = "linux"))]
fn signal_with_parent(_parent: u32, _signal: Signal) -> io::Result<()> {
    Ok(())
}
