//! CPU time of processes.

use std::path::Path;
use std::time::Duration;

/// Unit of CPU time in `/proc`, which is the same on all Linux machines.
const TICKS_PER_SECOND: f64 = 100.0;

const SETTLE_INTERVAL: Duration = Duration::from_millis(200);
const SETTLE_CHECKS: u32 = 300;
/// Largest load of a machine that counts as idle.
const IDLE_CORES: f64 = 0.2;

/// CPU time of a process, in seconds.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(crate) struct Used {
    /// Time of the process itself.
    pub own: f64,
    /// Time of its ended child processes.
    pub ended: f64,
}

struct Process {
    parent: u32,
    used: Used,
}

/// Returns the CPU time of a process; zero if it has ended.
pub(crate) fn of(pid: u32) -> Used {
    read(&pid.to_string()).map_or_else(Used::default, |process| process.used)
}

/// Returns the CPU seconds of a process and all its child processes, running or ended.
pub(crate) fn of_family(pid: u32) -> f64 {
    let used = of(pid);
    let entries = std::fs::read_dir("/proc").into_iter().flatten().flatten();
    let processes = entries.filter_map(|entry| read(entry.file_name().to_str()?));
    let children = processes.filter(|process| process.parent == pid);
    let alive: f64 = children.map(|child| child.used.own).sum();
    used.own + used.ended + alive
}

/// Waits until the machine is nearly idle, for at most a minute. Otherwise the work that one
/// measurement leaves behind, such as a vacuum or a merge of the search index, would slow down the
/// next one. `LAB_NO_WAIT` skips the wait.
#[expect(
    clippy::disallowed_methods,
    reason = "the load is measured over an interval"
)]
pub(crate) fn settle() {
    if std::env::var_os("LAB_NO_WAIT").is_some() {
        return;
    }
    for _ in 0..SETTLE_CHECKS {
        let before = busy_ticks();
        std::thread::sleep(SETTLE_INTERVAL);
        let busy = (busy_ticks() - before) / TICKS_PER_SECOND;
        if busy <= SETTLE_INTERVAL.as_secs_f64() * IDLE_CORES {
            return;
        }
    }
    eprintln!("the machine stays busy, so the next figure is too low");
}

/// CPU time of the whole machine since its start; zero without `/proc`.
fn busy_ticks() -> f64 {
    let stat = std::fs::read_to_string("/proc/stat").unwrap_or_default();
    let user_nice_and_system = stat.split_whitespace().skip(1).take(3);
    user_nice_and_system.flat_map(str::parse::<f64>).sum()
}

fn read(pid: &str) -> Option<Process> {
    parse(&std::fs::read_to_string(Path::new("/proc").join(pid).join("stat")).ok()?)
}

/// Parses the fields after the name. The name can contain spaces and parentheses.
fn parse(stat: &str) -> Option<Process> {
    let (_, rest) = stat.rsplit_once(") ")?;
    let fields: Vec<&str> = rest.split_whitespace().collect();
    let ticks = |at: usize| fields.get(at)?.parse::<f64>().ok();
    let seconds = |user, system| Some((ticks(user)? + ticks(system)?) / TICKS_PER_SECOND);
    Some(Process {
        parent: fields.get(1)?.parse().ok()?,
        used: Used {
            own: seconds(11, 12)?,
            ended: seconds(13, 14)?,
        },
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_name_with_spaces_and_parentheses_is_skipped() {
        let stat = "42 (a b) c) S 7 42 42 0 -1 4194560 1 2 3 4 150 50 300 100 20 0 1 0";
        let process = parse(stat).unwrap();
        let used = Used {
            own: 2.0,
            ended: 4.0,
        };
        assert_eq!((process.parent, process.used), (7, used));
        assert!(parse("nothing").is_none());
    }

    #[test]
    fn this_process_is_found() {
        assert!(of_family(std::process::id()) >= 0.0);
        assert_eq!(of(0), Used::default());
    }
}
