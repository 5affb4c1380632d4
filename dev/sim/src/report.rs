//! The output of `cargo sim`: tables with bars.

use std::fmt;
use std::time::Duration;

/// Largest number of characters in a line of prose.
const TEXT_WIDTH: usize = 90;
/// Number of characters in the longest bar of a column.
const BAR_WIDTH: usize = 10;

/// Result of a comparison, to be printed.
#[derive(Debug)]
pub struct Report {
    pub(crate) tables: Vec<Table>,
    /// The parts that are the server's own code.
    pub(crate) real: &'static str,
    /// The parts that only imitate something.
    pub(crate) models: &'static str,
}

#[derive(Debug)]
pub(crate) struct Table {
    pub(crate) scenario: String,
    /// Titles of one or two lines.
    pub(crate) columns: &'static [&'static str],
    /// The name of each alternative, with a cell for each column.
    pub(crate) rows: Vec<(&'static str, Vec<Cell>)>,
    /// The thing to notice. It explains the mechanism and quotes no figure, because the options
    /// change those.
    pub(crate) lesson: &'static str,
}

#[derive(Debug)]
pub(crate) struct Cell {
    text: String,
    value: f64,
    has_bar: bool,
}

impl Cell {
    fn new(text: String, value: f64) -> Self {
        Self {
            text,
            value,
            has_bar: false,
        }
    }

    pub(crate) fn count(count: u64) -> Self {
        Self::new(count.to_string(), count as f64)
    }

    pub(crate) fn millis(time: Duration) -> Self {
        let millis = time.as_secs_f64() * 1e3;
        Self::new(format!("{millis:.0} ms"), millis)
    }

    pub(crate) fn seconds(time: Duration) -> Self {
        let seconds = time.as_secs_f64();
        Self::new(format!("{seconds:.1} s"), seconds)
    }

    pub(crate) fn with_bar(self) -> Self {
        Self {
            has_bar: true,
            ..self
        }
    }

    /// Draws the value in proportion to the largest one of its column. Only a value that is
    /// printed as zero is invisible.
    fn bar(&self, largest: f64) -> String {
        if !self.text.contains(|digit| matches!(digit, '1'..='9')) {
            return String::new();
        }
        match (self.value / largest * BAR_WIDTH as f64).round() as usize {
            0 => "▏".to_owned(),
            length => "█".repeat(length),
        }
    }
}

impl Table {
    /// Returns the two lines of a column's title and those of its cells, all of the same width.
    fn column(&self, index: usize) -> Vec<String> {
        let title = self.columns[index];
        let (upper, lower) = title.split_once('\n').unwrap_or(("", title));
        let cells: Vec<&Cell> = self.rows.iter().map(|(_, cells)| &cells[index]).collect();
        let largest = cells.iter().map(|cell| cell.value).fold(0.0, f64::max);
        let mut lines = vec![(upper, String::new()), (lower, String::new())];
        lines.extend(cells.iter().map(|cell| (&*cell.text, cell.bar(largest))));
        let width = lines.iter().map(|(text, _)| text.len()).max().unwrap_or(0);
        // Equal figures leave nothing to compare, and full bars would make them look large.
        let has_bars = cells
            .iter()
            .any(|cell| cell.has_bar && cell.text != cells[0].text);
        let pad = |(text, bar)| {
            if has_bars {
                format!("  {text:>width$} {bar:BAR_WIDTH$}")
            } else {
                format!("  {text:>width$}")
            }
        };
        lines.into_iter().map(pad).collect()
    }
}

impl fmt::Display for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write_wrapped(f, &self.scenario)?;
        writeln!(f)?;
        let mut names = vec!["", ""];
        names.extend(self.rows.iter().map(|(name, _)| name));
        let width = names.iter().map(|name| name.len()).max().unwrap_or(0);
        let columns: Vec<_> = (0..self.columns.len())
            .map(|index| self.column(index))
            .collect();
        for (index, name) in names.iter().enumerate() {
            let cells: String = columns.iter().map(|column| &*column[index]).collect();
            writeln!(f, "{name:width$}{}", cells.trim_end())?;
        }
        writeln!(f)?;
        write_wrapped(f, self.lesson)
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for table in &self.tables {
            writeln!(f, "{table}")?;
        }
        write_wrapped(f, &format!("Real code: {}.", self.real))?;
        write_wrapped(f, &format!("Models: {}.", self.models))?;
        writeln!(f, "Time is simulated, and computing takes none of it.")
    }
}

fn write_wrapped(f: &mut fmt::Formatter<'_>, text: &str) -> fmt::Result {
    let mut line = String::new();
    for word in text.split(' ') {
        if line.len() + word.len() > TEXT_WIDTH {
            writeln!(f, "{}", line.trim_end())?;
            line.clear();
        }
        line.push_str(word);
        line.push(' ');
    }
    writeln!(f, "{}", line.trim_end())
}

/// Returns a number with its noun, such as "1 buyer" or "2 buyers".
pub(crate) fn counted(count: u32, noun: &str) -> String {
    let ending = if count == 1 { "" } else { "s" };
    format!("{count} {noun}{ending}")
}

/// Returns the shortest of the times that `percent` of them do not exceed, or zero if there are
/// none.
pub(crate) fn percentile(mut times: Vec<Duration>, percent: usize) -> Duration {
    let Some(index) = (times.len() * percent).div_ceil(100).checked_sub(1) else {
        return Duration::ZERO;
    };
    *times.select_nth_unstable(index).1
}

#[cfg(test)]
mod tests {
    use super::*;

    fn table(millis: [u64; 2]) -> String {
        let row = |millis| {
            let cell = Cell::seconds(Duration::from_millis(millis));
            ("row", vec![cell.with_bar()])
        };
        let table = Table {
            scenario: String::new(),
            columns: &["wait"],
            rows: millis.map(row).into(),
            lesson: "",
        };
        table.to_string()
    }

    #[test]
    fn bars_show_only_what_the_figures_show() {
        assert_eq!(table([100, 200]).matches('█').count(), 15);
        assert_eq!(table([40, 100]).matches('█').count(), 10);
        assert_eq!(table([100, 110]).matches('█').count(), 0);
    }

    #[test]
    fn a_percentile_is_the_time_at_its_rank() {
        let times = || (1..=150).rev().map(Duration::from_millis).collect();
        assert_eq!(percentile(times(), 50), Duration::from_millis(75));
        assert_eq!(percentile(times(), 99), Duration::from_millis(149));
        assert_eq!(percentile(Vec::new(), 99), Duration::ZERO);
    }
}
