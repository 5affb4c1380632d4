//! Starts a child process that never ends, and keeps it running until this process is killed.
//! Prints the child's process id.

use std::io::Write as _;

use stanchion_testkit::Process;

fn main() -> std::io::Result<()> {
    let process = Process::new("tail").args(["-f", "/dev/null"]).start();
    writeln!(std::io::stdout(), "holding {}", process.pid())?;
    loop {
        std::thread::park();
    }
}
