use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use stanchion_kernel::AtomicFile;

/// Directory of the published reports, relative to the root of the repository.
pub(crate) const DIRECTORY: &str = "dev/lab/reports";
/// Directory of their charts. The handbook shows them too, and mdBook copies only the files below
/// `docs`.
const CHARTS: &str = "docs/benchmarks";
const TABLE_HEAD: &str =
    "| measurement | result | comparison in the same run | target | met |\n|---|---|---|---|---|\n";

/// Results of a benchmark.
#[derive(Default)]
pub(crate) struct Report {
    title: String,
    machine: String,
    rows: Vec<Row>,
    /// Markdown text after the table.
    sections: String,
}

struct Row {
    what: String,
    measured: String,
    beside: String,
    target: String,
    met: Option<bool>,
}

impl Report {
    pub(crate) fn new(title: &str) -> Self {
        let cpu = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
        let model = cpu
            .lines()
            .find_map(|line| line.strip_prefix("model name")?.split_once(": "));
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let machine = format!(
            "{cores} cores, {}",
            model.map_or("unknown", |(_, name)| name)
        );
        Self {
            title: title.to_owned(),
            machine,
            ..Self::default()
        }
    }

    /// Adds a row and prints it immediately, because a benchmark takes minutes.
    pub(crate) fn row(
        &mut self,
        what: &str,
        measured: String,
        beside: String,
        target: &str,
        met: Option<bool>,
    ) {
        eprintln!("{what}: {measured}; {beside} {target}");
        self.rows.push(Row {
            what: what.to_owned(),
            measured,
            beside,
            target: target.to_owned(),
            met,
        });
    }

    /// Adds a row without a target.
    pub(crate) fn note(&mut self, what: &str, measured: String, beside: String) {
        self.row(what, measured, beside, "", None);
    }

    /// Adds a section after the table.
    pub(crate) fn section(&mut self, title: &str, text: &str) {
        let _ = write!(self.sections, "\n## {title}\n\n{text}\n");
    }

    pub(crate) fn has_rows(&self) -> bool {
        !self.rows.is_empty()
    }

    fn markdown(&self, introduction: &str) -> String {
        let mut text = format!("# {}\n\nMeasured on {}.\n\n", self.title, self.machine);
        text += introduction;
        text += TABLE_HEAD;
        for row in &self.rows {
            let met = match row.met {
                Some(true) => "yes",
                Some(false) => "no",
                None => "",
            };
            let _ = writeln!(
                text,
                "| {} | {} | {} | {} | {met} |",
                row.what, row.measured, row.beside, row.target
            );
        }
        text + &self.sections
    }

    /// Prints the report, and writes `NAME.md` to `directory`, with the command line of this run.
    /// If the file exists, the handwritten text above its table is kept.
    pub(crate) fn write(&self, directory: &Path, name: &str) -> anyhow::Result<()> {
        eprintln!("{}", self.markdown(""));
        std::fs::create_dir_all(directory)?;
        let command = command_line(std::env::args().skip(1));
        let path = directory.join(name).with_extension("md");
        let previous = std::fs::read_to_string(&path).unwrap_or_default();
        let markdown = self.markdown(introduction(&previous).unwrap_or_default());
        AtomicFile::write(&path, format!("{markdown}\nCreated by `{command}`.\n"))
            .with_context(|| format!("cannot write to {}", directory.display()))
    }
}

/// Returns the path of a chart, and the link to it from a report in `directory`. Only a published
/// report replaces the handbook's chart.
pub(crate) fn chart(directory: &Path, name: &str) -> (PathBuf, String) {
    if directory == Path::new(DIRECTORY) {
        let link = format!("../../../{CHARTS}/{name}");
        (Path::new(CHARTS).join(name), link)
    } else {
        (directory.join(name), name.to_owned())
    }
}

/// Returns the text between a report's first two paragraphs (its title and the machine) and its
/// table.
fn introduction(report: &str) -> Option<&str> {
    let (head, _) = report.split_once(TABLE_HEAD)?;
    head.splitn(3, "\n\n").nth(2)
}

/// Returns the command that repeats a run, without the paths of this machine.
fn command_line(mut arguments: impl Iterator<Item = String>) -> String {
    let mut command = "cargo lab".to_owned();
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            "--out" => drop(arguments.next()),
            _ if argument.starts_with('/') => command += " DIRECTORY",
            _ => command = format!("{command} {argument}"),
        }
    }
    command
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_new_run_keeps_the_handwritten_introduction() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("carts.md");
        let kept = format!("\n\n## By hand\n\nSome text.\n\n{TABLE_HEAD}");
        std::fs::write(&path, format!("# Stale\n\nStale machine.{kept}| Stale |\n")).unwrap();
        Report::new("Carts")
            .write(directory.path(), "carts")
            .unwrap();
        let text = std::fs::read_to_string(path).unwrap();
        assert!(text.contains(&kept) && !text.contains("Stale"), "{text}");
    }

    #[test]
    fn only_a_published_report_draws_into_the_handbook() {
        let (path, link) = chart(Path::new(DIRECTORY), "stock.svg");
        assert_eq!(path, Path::new("docs/benchmarks/stock.svg"));
        assert_eq!(link, "../../../docs/benchmarks/stock.svg");
        let (path, link) = chart(Path::new("results"), "stock.svg");
        assert_eq!(path, Path::new("results/stock.svg"));
        assert_eq!(link, "stock.svg");
    }

    #[test]
    fn the_command_of_a_report_has_no_local_paths() {
        let arguments = "shop --out results --catalog /data/big --only sqlite/day".split(' ');
        let command = command_line(arguments.map(str::to_owned));
        assert_eq!(
            command,
            "cargo lab shop --catalog DIRECTORY --only sqlite/day"
        );
    }
}
