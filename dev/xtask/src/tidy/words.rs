//! Plain English in comments and Markdown: a noun for a thing, not a clause such as "what is over".
//!
//! The rule counts clauses that stand in for a noun. It finds a difficult style early; it does not prove an easy one.

use std::collections::BTreeMap;

use super::File;
use crate::violation::Violation;

/// Most clauses for each 1,000 lines of prose in a crate or top-level directory.
const LIMIT: usize = 15;
/// A part with fewer lines of prose than this counts towards the whole repository only.
const SMALLEST: usize = 100;
/// Generated or historical text.
const SKIPPED: &[&str] = &["docs/benchmarks/", "CHANGELOG"];
/// Words that always stand in for a noun.
const NOUNLESS: &[&str] = &[
    "what", "whoever", "whomever", "whatever", "nobody", "somebody",
];
/// Words that do so at the beginning of a clause only: "clients who retry" is ordinary English.
const RELATIVE: &[&str] = &["who", "whom", "whose"];
/// Words before a relative one that begin a clause.
const OPENERS: &[&str] = &[
    "and", "or", "but", "to", "of", "for", "by", "from", "with", "is", "say", "says", "tell",
    "tells", "know", "knows",
];

#[derive(Clone, Copy, Debug, Default)]
struct Count {
    lines: usize,
    clauses: usize,
}

impl Count {
    fn is_over(self) -> bool {
        self.clauses * 1000 > LIMIT * self.lines
    }

    fn violation(self, place: &str) -> Violation {
        let Self { lines, clauses } = self;
        let what = format!(
            "{clauses} clauses such as \"what is over\" in {lines} lines of prose; use a noun instead (at most {LIMIT} for 1,000 lines)"
        );
        Violation::new(place, what)
    }
}

pub(super) fn check(files: &[File]) -> Vec<Violation> {
    let mut parts: BTreeMap<&str, Count> = BTreeMap::new();
    let mut whole = Count::default();
    for file in files {
        if SKIPPED.iter().any(|skipped| file.path.contains(skipped)) {
            continue;
        }
        for line in prose(file) {
            let clauses = clauses(line);
            for count in [parts.entry(part(&file.path)).or_default(), &mut whole] {
                count.lines += 1;
                count.clauses += clauses;
            }
        }
    }
    let parts = parts.into_iter();
    let over = parts.filter(|(_, count)| count.lines >= SMALLEST && count.is_over());
    let mut violations: Vec<Violation> = over.map(|(part, count)| count.violation(part)).collect();
    if violations.is_empty() && whole.is_over() {
        violations.push(whole.violation("the repository"));
    }
    violations
}

/// The crate that a file belongs to, or its top-level directory.
fn part(path: &str) -> &str {
    let depth = match path.split('/').take(2).collect::<Vec<_>>()[..] {
        ["crates", "base" | "domain" | "modules"] => 3,
        ["crates" | "dev", _] => 2,
        _ => 1,
    };
    let end = path.match_indices('/').nth(depth - 1);
    end.map_or(path, |(end, _)| &path[..end])
}

/// Lines of comments, or of Markdown outside of code blocks.
fn prose(file: &File) -> Vec<&str> {
    if file.has_ending(".md") {
        let mut in_block = false;
        let lines = file.text.lines().filter(move |line| {
            let is_fence = line.trim_start().starts_with("```");
            in_block ^= is_fence;
            !in_block && !is_fence && !line.trim().is_empty()
        });
        return lines.collect();
    }
    let marks: &[&str] = match file.path.rsplit('.').next() {
        Some("rs") => &["///", "//!", "//"],
        Some("sql" | "lua") => &["--"],
        _ => return Vec::new(),
    };
    let comment = |line: &'_ str| -> Option<usize> {
        let trimmed = line.trim_start();
        let mark = marks.iter().find(|mark| trimmed.starts_with(**mark))?;
        Some(line.len() - trimmed.len() + mark.len())
    };
    let lines = file.text.lines();
    let texts = lines.filter_map(|line| comment(line).map(|start| line[start..].trim()));
    texts.filter(|text| !text.is_empty()).collect()
}

fn clauses(line: &str) -> usize {
    let lower = line.to_lowercase();
    let is_part = |symbol: char| symbol.is_alphanumeric() || symbol == '_';
    let mut count = 0;
    let mut before = "";
    let mut rest = lower.as_str();
    while let Some(start) = rest.find(is_part) {
        let (between, word) = rest.split_at(start);
        let end = word.find(|symbol| !is_part(symbol)).unwrap_or(word.len());
        let (word, after) = word.split_at(end);
        let begins_clause = (before.is_empty() && between.trim().is_empty())
            || between.trim_end().ends_with(['.', ':', ';', ',', '('])
            || (between.trim().is_empty() && OPENERS.contains(&before));
        if NOUNLESS.contains(&word) || (begins_clause && RELATIVE.contains(&word)) {
            count += 1;
        }
        (before, rest) = (word, after);
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::{file, shown};

    #[test]
    fn clauses_that_replace_a_noun_are_counted() {
        for (line, expected) in [
            ("Whoever holds an old one is refused.", 1),
            ("Who has lost the lease does neither, whatever happens.", 2),
            ("Tells who asks.", 1),
            ("Clients who retry get the first response.", 0),
            ("Somewhat whatnot.", 0),
            ("A worker whose lease expired can do neither.", 0),
        ] {
            assert_eq!(clauses(line), expected, "{line}");
        }
    }

    #[test]
    fn code_is_not_prose() {
        let rust = "let what = 1;\n// Nobody waits.\n    /// What is over.\n//\n";
        assert_eq!(
            prose(&file("a.rs", rust)),
            ["Nobody waits.", "What is over."]
        );
        let markdown = "Text.\n\n```sh\nwhat\n```\nMore.\n";
        assert_eq!(prose(&file("a.md", markdown)), ["Text.", "More."]);
        assert!(prose(&file("a.json", "what")).is_empty());
    }

    #[test]
    fn a_crate_over_the_limit_is_a_violation_and_a_small_part_is_not() {
        let plain = "// A lease.\n".repeat(SMALLEST);
        let riddles = "// What is over.\n".repeat(2);
        let over = file("crates/a/src/a.rs", &format!("{plain}{riddles}"));
        let small = file("dev/fuzz/a.rs", "// What is over.\n");
        let fine = file("crates/b/src/b.rs", &plain);
        let violations = check(&[over, small, fine]);
        assert_eq!(violations.len(), 1);
        assert!(shown(&violations)[0].starts_with("crates/a: 2 clauses"));
    }
}
