//! Rules for source files: file names, forbidden code, long comments, sleeps in tests.

use super::File;
use super::rust::{Parts, divide, line_of, test_lines};
use crate::violation::Violation;

const EMPTY_NAMES: &[&str] = &["util", "utils", "common", "helper", "helpers", "misc"];

/// Forbidden code, with the reason.
const BANNED_CODE: &[(&str, &str)] = &[
    (
        "#[ignore]",
        "say what the test needs, as in #[ignore = \"needs Redis\"]",
    ),
    ("todo!", "unfinished code must not be committed"),
    ("unimplemented!", "unfinished code must not be committed"),
    ("unsafe ", "unsafe code is forbidden"),
    ("unsafe{", "unsafe code is forbidden"),
];

/// The width at which rustfmt wraps code. It leaves comments alone.
const MAX_COLUMNS: usize = 100;

const SLEEPS: &[&str] = &["thread::sleep", "time::sleep", " sleep(", "(sleep("];

pub(super) fn check(files: &[File]) -> Vec<Violation> {
    let mut violations = Vec::new();
    for file in files {
        violations.extend(empty_name(&file.path));
        long_comments(file, &mut violations);
        if file.has_ending(".rs") {
            let parts = divide(&file.text);
            banned_code(file, &parts, &mut violations);
            uncompiled_blocks(file, &parts.comments, &mut violations);
            sleeps(file, &parts, &mut violations);
        }
        if is_crate_document(&file.path) {
            uncompiled_blocks(file, &file.text, &mut violations);
        }
        if is_member_manifest(&file.path)
            && !["[lints]\nworkspace = true", "[workspace]"]
                .iter()
                .any(|text| file.text.contains(text))
        {
            let what = "does not use the workspace lints; add `[lints] workspace = true`";
            violations.push(Violation::new(&file.path, what));
        }
    }
    violations
}

fn empty_name(path: &str) -> Option<Violation> {
    if path.ends_with("/mod.rs") {
        return Some(Violation::new(
            path,
            "use foo.rs and foo/ instead of mod.rs",
        ));
    }
    let names = path
        .split('/')
        .map(|name| name.split('.').next().unwrap_or(name));
    let empty = names.into_iter().find(|name| EMPTY_NAMES.contains(name))?;
    let what = format!("`{empty}` is not a description; name the file after its content");
    Some(Violation::new(path, what))
}

fn banned_code(file: &File, parts: &Parts, violations: &mut Vec<Violation>) {
    for (word, why) in BANNED_CODE {
        for (at, _) in parts.code.match_indices(word) {
            let begins = parts.code[..at].chars().next_back();
            if begins.is_none_or(|before| !before.is_alphanumeric() && before != '_') {
                let what = format!("`{}`: {why}", word.trim());
                violations.push(at_line(file, &parts.code, at, &what));
            }
        }
    }
}

/// Tables and code blocks cannot be wrapped. Migrations and generated files must not change.
fn long_comments(file: &File, violations: &mut Vec<Violation>) {
    let marker = match file.path.rsplit('.').next() {
        _ if file.path.contains("/migrations/") => return,
        _ if file.path.starts_with("compatibility/releases/") => return,
        _ if file.text.starts_with("//! Generated from") => return,
        Some("rs") => "//",
        Some("sql" | "lua") => "--",
        _ => return,
    };
    let mut is_code = false;
    for (index, line) in file.text.lines().enumerate() {
        let Some(comment) = line.trim_start().strip_prefix(marker) else {
            continue;
        };
        let text = comment.trim_start_matches(['/', '!', ' ']);
        if text.starts_with("```") {
            is_code = !is_code;
        }
        if line.chars().count() > MAX_COLUMNS && !is_code && !text.starts_with('|') {
            let place = format!("{}:{}", file.path, index + 1);
            let what = format!("wrap this comment at {MAX_COLUMNS} columns");
            violations.push(Violation::new(place, what));
        }
    }
}

/// The README of a crate is also its documentation.
fn is_crate_document(path: &str) -> bool {
    path.ends_with("/README.md") && (path.starts_with("crates/") || path.starts_with("dev/"))
}

fn is_member_manifest(path: &str) -> bool {
    path.ends_with("/Cargo.toml") && path != "dev/fuzz/Cargo.toml"
}

fn uncompiled_blocks(file: &File, text: &str, violations: &mut Vec<Violation>) {
    for (index, line) in text.lines().enumerate() {
        let line = line.trim_start_matches(['/', '!', '*', ' ']);
        let Some(language) = line.strip_prefix("```") else {
            continue;
        };
        if language.split(',').any(|word| word.trim() == "ignore") {
            let place = format!("{}:{}", file.path, index + 1);
            violations.push(Violation::new(
                place,
                "this code block is never compiled; remove `ignore`",
            ));
        }
    }
}

fn sleeps(file: &File, parts: &Parts, violations: &mut Vec<Violation>) {
    let is_test = file.path.contains("/tests/") || file.path.ends_with("/tests.rs");
    let modules = test_lines(&parts.code);
    for pattern in SLEEPS {
        for (at, _) in parts.code.match_indices(pattern) {
            let line = line_of(&parts.code, at);
            if is_test || modules.iter().any(|module| module.contains(&line)) {
                let what = "a sleep in a test; wait for a condition with testkit's `eventually`, or keep a fault going with `hold`";
                violations.push(at_line(file, &parts.code, at, what));
            }
        }
    }
}

fn at_line(file: &File, text: &str, at: usize, what: &str) -> Violation {
    Violation::new(format!("{}:{}", file.path, line_of(text, at)), what)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::{file, shown};

    fn violations(path: &str, text: &str) -> Vec<String> {
        shown(&check(&[file(path, text)]))
    }

    #[test]
    fn names_without_meaning_are_found() {
        for path in [
            "crates/a/src/util.rs",
            "crates/a/src/common/x.rs",
            "a/src/b/mod.rs",
        ] {
            assert_eq!(violations(path, "").len(), 1, "{path}");
        }
        assert_eq!(violations("crates/a/src/utility_bill.rs", ""), [""; 0]);
    }

    #[test]
    fn unfinished_and_unrun_code_is_found_with_its_line() {
        let found = violations("crates/a/src/x.rs", "\nfn f() { todo!() }");
        assert!(
            found[0].starts_with("crates/a/src/x.rs:2: `todo!`"),
            "{found:?}"
        );
    }

    #[test]
    fn banned_code_and_uncompiled_blocks_are_found_but_no_words_in_comments_and_literals() {
        for (text, count) in [
            ("#[ignore]\nfn f() {}", 1),
            ("#[ignore = \"needs Redis\"]", 0),
            ("unsafe { f() }", 1),
            ("unsafe fn f() {}", 1),
            ("// todo! unsafe \nlet a = \"todo!\";", 0),
            ("my_todo!();", 0),
            ("//! ```ignore\n//! x\n//! ```", 1),
            ("/// ```rust,ignore\n/// x\n/// ```", 1),
            ("/// ```no_run\n/// x\n/// ```", 0),
        ] {
            assert_eq!(violations("a.rs", text).len(), count, "{text}");
        }
        assert_eq!(violations("crates/a/README.md", "```ignore\n```").len(), 1);
    }

    #[test]
    fn a_long_comment_is_found_unless_it_cannot_be_wrapped() {
        let words = "é".repeat(97);
        for (path, text, count) in [
            ("a.rs", format!("// {words}"), 0),
            ("a.rs", format!("/// {words}"), 1),
            ("a.sql", format!("  -- {words}"), 1),
            ("a/migrations/1.sql", format!("  -- {words}"), 0),
            ("a.rs", format!("//! | {words} |"), 0),
            ("a.rs", format!("/// ```\n/// {words}\n/// ```"), 0),
            ("a.rs", format!("/// ```\n/// ```\n/// {words}"), 1),
        ] {
            assert_eq!(violations(path, &text).len(), count, "{text}");
        }
    }

    #[test]
    fn sleeps_are_found_in_tests_only() {
        let sleep = "fn f() { tokio::time::sleep(d).await }";
        assert_eq!(violations("crates/a/tests/it/x.rs", sleep).len(), 1);
        let module = format!("#[cfg(test)]\nmod tests {{ {sleep} }}");
        assert_eq!(violations("crates/a/src/x.rs", &module).len(), 1);
        assert_eq!(violations("crates/a/src/x.rs", sleep), [""; 0]);
        assert_eq!(
            violations("crates/a/tests/it/x.rs", "hold(\"x\", d).await;"),
            [""; 0]
        );
    }

    #[test]
    fn every_member_takes_part_in_the_lints() {
        assert_eq!(violations("crates/a/Cargo.toml", "[package]").len(), 1);
        assert_eq!(
            violations("crates/a/Cargo.toml", "[lints]\nworkspace = true\n"),
            [""; 0]
        );
    }
}
