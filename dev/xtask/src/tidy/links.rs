//! Links in Markdown files lead to a file and a heading that exist. `cargo xtask book` also checks
//! that those of the handbook stay inside it.

use std::path::Path;

use super::File;
use crate::violation::Violation;

/// The lab copies these texts into its reports, so their links are relative to the reports.
const FRAGMENTS: &str = "dev/lab/src/";

pub(super) fn check(files: &[File]) -> Vec<Violation> {
    let documents = files
        .iter()
        .filter(|file| file.has_ending(".md") && !file.path.starts_with(FRAGMENTS));
    let mut violations = Vec::new();
    for file in documents {
        for (number, line) in prose(&file.text) {
            for link in links(line).filter(|link| is_broken(link, file, files)) {
                let place = format!("{}:{number}", file.path);
                let what = format!("`{link}` leads to no file or heading");
                violations.push(Violation::new(place, what));
            }
        }
    }
    violations
}

/// Returns the lines outside of code blocks, with their numbers.
fn prose(text: &str) -> Vec<(usize, &str)> {
    let mut in_block = false;
    let mut lines = Vec::new();
    for (index, line) in text.lines().enumerate() {
        if line.trim_start().starts_with("```") {
            in_block = !in_block;
        } else if !in_block {
            lines.push((index + 1, line));
        }
    }
    lines
}

fn links(line: &str) -> impl Iterator<Item = &str> {
    line.split("](")
        .skip(1)
        .filter_map(|rest| rest.split(')').next())
        .filter(|link| !link.contains("://"))
}

fn is_broken(link: &str, source: &File, files: &[File]) -> bool {
    let (name, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = if name.is_empty() {
        Some(source)
    } else if name.contains(['.', '/']) {
        let path = resolve(&source.path, name);
        files
            .iter()
            .find(|file| Path::new(&file.path).starts_with(&path))
    } else {
        // A Rust item.
        return false;
    };
    target.is_none_or(|file| !anchor.is_empty() && !has_heading(&file.text, anchor))
}

/// Returns the path of the file that `source` calls `name`.
fn resolve(source: &str, name: &str) -> String {
    let mut parts: Vec<&str> = source.split('/').collect();
    parts.pop();
    for part in name.split('/').filter(|part| *part != ".") {
        if part == ".." && !parts.is_empty() {
            parts.pop();
        } else {
            parts.push(part);
        }
    }
    parts.join("/")
}

fn has_heading(text: &str, anchor: &str) -> bool {
    prose(text)
        .into_iter()
        .any(|(_, line)| line.starts_with('#') && anchor_of(line) == anchor)
}

/// Returns the anchor that GitHub and mdBook give a heading.
fn anchor_of(heading: &str) -> String {
    let title = heading.trim_start_matches('#').trim();
    let mut anchor = title.to_lowercase().replace(' ', "-");
    anchor.retain(|symbol| symbol.is_alphanumeric() || matches!(symbol, '-' | '_'));
    anchor
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::{file, shown};

    fn violations(text: &str) -> Vec<String> {
        let guide = "# The shop's `currency`\n```sh\n# comment\n```\n";
        let files = [
            file("docs/a.md", guide),
            file("docs/a.png", ""),
            file("crates/b/RULES.md", text),
        ];
        shown(&check(&files))
    }

    #[test]
    fn a_link_needs_its_file_and_its_heading() {
        for text in [
            "[a](../../docs/a.md) and [b](./RULES.md)",
            "[a](../../docs/a.md#the-shops-currency)",
            "![a](../../docs/a.png) in [b](../../docs/)",
            "## Top\n[a](#top)",
            "[a](https://example.com/a.md) and [b](store::Statement)",
            "```text\n[a](missing.md)\n```",
        ] {
            assert!(violations(text).is_empty(), "{text}");
        }
        for link in [
            "a.md",
            "../../docs/a.md#comment",
            "#top",
            "../../docs/a.svg",
            "../../doc",
        ] {
            let expected = format!("crates/b/RULES.md:2: `{link}` leads to no file or heading");
            assert_eq!(violations(&format!("\nSee [a]({link}).")), [expected]);
        }
    }
}
