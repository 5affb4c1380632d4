//! The runbook and the reference name only log lines, panels, settings and metrics that exist.

use std::path::Path;

use stanchion::config;
use stanchion_testkit::in_repository;

use crate::alerts::read;
use crate::dashboard::titles;

/// First words of the commands in the runbook. All other code spans with several words are log
/// lines.
const COMMANDS: &[&str] = &[
    "curl",
    "journalctl",
    "kubectl",
    "mdbook",
    "sqlite3",
    "stanchion",
    "ulimit",
    "GET",
    "POST",
    "PUT",
    "REINDEX",
    "SELECT",
];

/// Crates that are not part of the binary.
const DEVELOPMENT: &[&str] = &["lab", "sim", "testkit"];

/// Adds the source files of the binary in a directory, without tests.
fn add_sources(directory: &Path, files: &mut Vec<String>) {
    for entry in std::fs::read_dir(directory).expect("a directory").flatten() {
        let path = entry.path();
        let name = entry.file_name();
        if path.is_dir() && name != "tests" {
            if !DEVELOPMENT.iter().any(|other| name == *other) {
                add_sources(&path, files);
            }
        } else if path.extension().is_some_and(|ending| ending == "rs") {
            let text = std::fs::read_to_string(&path).expect("a source file");
            let (code, _) = text.split_once("#[cfg(test)]").unwrap_or((&text, ""));
            files.push(code.to_owned());
        }
    }
}

fn sources() -> Vec<String> {
    let mut files = Vec::new();
    add_sources(&in_repository("crates"), &mut files);
    files
}

/// The last text in the arguments of a call, without details. `rest` begins after the opening
/// parenthesis.
fn last_text(rest: &str) -> Option<&str> {
    let mut depth = 1;
    let mut last = None;
    // Code and string literals alternate.
    for (n, part) in rest.split('"').enumerate() {
        if n % 2 == 1 {
            last = Some(part);
            continue;
        }
        for symbol in part.chars() {
            depth += i32::from(symbol == '(') - i32::from(symbol == ')');
            if depth == 0 {
                let text = last?.split([';', ':', '{']).next()?;
                return Some(text.trim());
            }
        }
    }
    None
}

#[test]
fn every_error_and_every_reason_of_a_busy_database_is_in_the_runbook() {
    let page = runbook().replace('\n', " ");
    let mut count = 0;
    for file in sources() {
        for call in ["tracing::error!(", "StoreError::Busy(", "Self::Busy("] {
            for line in file.split(call).skip(1).filter_map(last_text) {
                assert!(page.contains(line), "the runbook does not contain {line:?}");
                count += 1;
            }
        }
    }
    assert!(count >= 30, "{count} lines");
}

#[test]
fn no_log_line_contains_a_value_in_debug_form() {
    for file in sources() {
        for call in ["tracing::error!(", "tracing::warn!(", "tracing::info!("] {
            for rest in file.split(call).skip(1) {
                let (fields, _) = rest.split_once('"').unwrap_or((rest, ""));
                assert!(!fields.contains('?'), "{call}{fields}");
            }
        }
    }
}

/// `/metrics` takes its `HELP` from the reference, so this covers the metrics that no test makes
/// appear.
#[test]
fn the_reference_lists_exactly_the_metrics_of_the_source() {
    let page = read("docs/metrics.md");
    let source = sources().concat();
    let code: String = source.split_whitespace().collect();
    for kind in ["counter", "gauge", "histogram"] {
        for rest in code.split(&format!("{kind}!(\"")).skip(1) {
            let (name, _) = rest.split_once('"').expect("a name");
            assert!(
                page.contains(&format!("| `{name}` | {kind} |")),
                "docs/metrics.md lacks the {kind} {name}"
            );
        }
    }
    for name in between(&page, '`').filter(|name| name.starts_with("stanchion_")) {
        assert!(source.contains(&format!("\"{name}\"")), "no metric {name}");
    }
}

fn runbook() -> String {
    read("docs/operations.md")
}

/// Strings between two marks.
fn between(text: &str, mark: char) -> impl Iterator<Item = &str> {
    text.split(mark).skip(1).step_by(2)
}

#[test]
fn every_log_line_of_the_runbook_is_in_the_source() {
    let source = sources().concat();
    let page = runbook();
    let mut count = 0;
    for text in between(&page, '`') {
        let Some((first, _)) = text.split_once(char::is_whitespace) else {
            continue;
        };
        if !COMMANDS.contains(&first) && !text.contains(" = ") {
            let line = text.replace('\n', " ");
            assert!(source.contains(&line), "no log line contains {line:?}");
            count += 1;
        }
    }
    assert!(count >= 10, "{count} log lines");
}

#[test]
fn every_row_of_the_runbook_names_a_panel() {
    let page = runbook();
    let (_, table) = page.split_once("| log line |").expect("the table");
    let (table, _) = table.split_once("\n\n").expect("its end");
    let titles = titles();
    let mut count = 0;
    for row in table.lines().skip(2) {
        let cells: Vec<_> = row.split('|').map(str::trim).collect();
        assert!(
            titles.iter().any(|title| title == cells[2]),
            "no panel {}",
            cells[2]
        );
        count += 1;
    }
    assert!(count >= 10, "{count} rows");
}

#[test]
fn every_panel_and_setting_of_the_runbook_exists() {
    let page = runbook().replace("\n* ", "\n").replace("**", "");
    let titles = titles();
    for panel in between(&page, '*') {
        let panel = panel.replace('\n', " ");
        assert!(titles.contains(&panel), "no panel {panel:?}");
    }
    let reference = config::reference::markdown();
    // `feed.gap` is the type of an event.
    for name in between(&page, '`').filter(|name| *name != "feed.gap") {
        let Some((section, key)) = name.split_once('.') else {
            continue;
        };
        let is_key = key
            .chars()
            .all(|symbol| symbol.is_ascii_lowercase() || symbol == '_');
        if is_key && reference.contains(&format!("## `[{section}]`")) {
            let variable = format!("STANCHION_{section}__{key}").to_uppercase();
            assert!(reference.contains(&variable), "no setting {name}");
        }
    }
}
