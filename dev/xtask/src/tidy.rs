//! `cargo xtask tidy`: project rules that no lint can check. It prints one line for each violation.

mod checklist;
mod commands;
mod features;
mod figures;
mod layers;
mod links;
mod modules;
mod rust;
mod sources;
mod targets;

use std::io::Write as _;

use anyhow::{Context as _, bail};

use crate::metadata::Metadata;
use crate::shell;
use crate::violation::Violation;

/// A file of the repository.
#[derive(Debug)]
struct File {
    /// Path relative to the root directory, with `/`.
    path: String,
    /// Empty unless the file is UTF-8.
    text: String,
}

impl File {
    fn has_ending(&self, ending: &str) -> bool {
        self.path.ends_with(ending)
    }
}

pub(crate) fn run() -> anyhow::Result<()> {
    let metadata = Metadata::load()?;
    let files = files()?;
    let rules: &[(&str, Vec<Violation>)] = &[
        ("layers", layers::check(metadata.members())),
        ("features", features::check(&metadata)?),
        ("sources", sources::check(&files)),
        ("modules", modules::check(&files)),
        ("targets", targets::check(&files)),
        ("commands", commands::check(&files, &crate::tasks())),
        ("links", links::check(&files)),
        ("figures", figures::check(&files)),
        ("checklist", checklist::check(&files)),
    ];
    let mut output = std::io::stdout().lock();
    let mut count = 0;
    for (rule, violations) in rules {
        for violation in violations {
            writeln!(output, "{rule}: {violation}")?;
        }
        count += violations.len();
    }
    if count > 0 {
        bail!("{count} violations of the project rules");
    }
    Ok(())
}

/// Reads all files that git tracks, and new ones that it does not ignore.
fn files() -> anyhow::Result<Vec<File>> {
    let list = shell::git(&[
        "ls-files",
        "-z",
        "--cached",
        "--others",
        "--exclude-standard",
    ])?;
    let mut files = Vec::new();
    for path in list.split_terminator('\0') {
        let full = shell::root().join(path);
        // The file was deleted and the deletion is not committed yet, or it is a link to a
        // directory.
        if !full.is_file() {
            continue;
        }
        let bytes = std::fs::read(&full).with_context(|| path.to_owned())?;
        let path = path.to_owned();
        let text = String::from_utf8(bytes).unwrap_or_default();
        files.push(File { path, text });
    }
    Ok(files)
}

#[cfg(test)]
fn file(path: &str, text: &str) -> File {
    let path = path.to_owned();
    let text = text.to_owned();
    File { path, text }
}

#[cfg(test)]
fn shown(violations: &[Violation]) -> Vec<String> {
    violations.iter().map(ToString::to_string).collect()
}
