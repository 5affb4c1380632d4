use std::io::IsTerminal as _;
use std::time::Duration;

use indicatif::{ProgressBar, ProgressStyle};
use stanchion_kernel::Clock;

/// Interval between progress lines when standard error is not a terminal.
const LINE_EVERY: Duration = Duration::from_secs(5);

/// Shows the progress of a long command on standard error: a bar on a terminal, otherwise a line at
/// intervals.
pub(super) struct Progress {
    bar: Option<ProgressBar>,
    clock: Clock,
    printed: Duration,
}

impl Progress {
    /// Starts with the total size of the work, if it is known.
    pub(super) fn start(clock: &Clock, bytes: Option<u64>) -> Self {
        let bar = std::io::stderr().is_terminal().then(|| bar(bytes));
        Self {
            bar,
            clock: clock.clone(),
            printed: clock.monotonic(),
        }
    }

    /// Shows that `bytes` are processed. `count` returns the text beside the bar.
    pub(super) fn show(&mut self, bytes: u64, count: impl FnOnce() -> String) {
        if let Some(bar) = &self.bar {
            bar.set_position(bytes);
            bar.set_message(count());
            return;
        }
        let now = self.clock.monotonic();
        if now.saturating_sub(self.printed) >= LINE_EVERY {
            self.printed = now;
            eprintln!("{}", count());
        }
    }

    /// Prints a permanent line above the bar.
    pub(super) fn print(&self, line: &str) {
        match &self.bar {
            Some(bar) => bar.println(line),
            None => eprintln!("{line}"),
        }
    }

    /// Removes the bar.
    pub(super) fn finish(self) {
        if let Some(bar) = self.bar {
            bar.finish_and_clear();
        }
    }
}

fn bar(bytes: Option<u64>) -> ProgressBar {
    match bytes {
        Some(bytes) => styled(
            ProgressBar::new(bytes),
            "{wide_bar} {percent:>3} % {eta} {msg}",
        ),
        None => styled(ProgressBar::new_spinner(), "{spinner} {elapsed} {msg}"),
    }
}

fn styled(bar: ProgressBar, template: &str) -> ProgressBar {
    // The default style is used if the template is invalid.
    match ProgressStyle::with_template(template) {
        Ok(style) => bar.with_style(style),
        Err(_) => bar,
    }
}
