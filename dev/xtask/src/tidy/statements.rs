//! SQL belongs into `.sql` files, so that it can be reviewed and its query plan tested.

use super::File;
use super::rust::{divide, test_lines};
use crate::violation::Violation;

const VERBS: &[&str] = &[
    "SELECT", "INSERT", "UPDATE", "DELETE", "CREATE", "ALTER", "DROP", "WITH",
];

/// Paths where a string literal may contain SQL, with the reason.
const ALLOWED: &[(&str, &str)] = &[(
    "dev/testkit/src/postgres/",
    "names of throw-away databases cannot be parameters of a statement",
)];

pub(super) fn check(files: &[File]) -> Vec<Violation> {
    files
        .iter()
        .filter(|file| is_ruled(&file.path))
        .flat_map(check_file)
        .collect()
}

fn is_ruled(path: &str) -> bool {
    (path.starts_with("crates/") || path.starts_with("dev/") && !path.starts_with("dev/xtask/"))
        && path.contains("/src/")
        && path.ends_with(".rs")
        && !path.ends_with("/tests.rs")
        && !ALLOWED.iter().any(|(allowed, _)| path.starts_with(allowed))
}

fn check_file(file: &File) -> Vec<Violation> {
    let parts = divide(&file.text);
    let tests = test_lines(&parts.code);
    parts
        .strings
        .iter()
        .filter(|(line, text)| is_sql(text) && !tests.iter().any(|lines| lines.contains(line)))
        .map(|(line, text)| {
            let place = format!("{}:{line}", file.path);
            let start: String = text.trim().chars().take(30).collect();
            Violation::new(place, format!("`{start}…` belongs into a .sql file"))
        })
        .collect()
}

fn is_sql(text: &str) -> bool {
    let mut words = text.split_whitespace();
    let verb = words.next().is_some_and(|word| VERBS.contains(&word));
    verb && words.next().is_some()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::{file, shown};

    fn violations(path: &str, text: &str) -> Vec<String> {
        shown(&check(&[file(path, text)]))
    }

    #[test]
    fn sql_in_a_literal_is_found_with_its_line() {
        let found = violations("crates/a/src/x.rs", "\nquery(\"SELECT 1\");");
        assert_eq!(
            found,
            ["crates/a/src/x.rs:2: `SELECT 1…` belongs into a .sql file"]
        );
        assert_eq!(
            violations("crates/a/src/x.rs", "r#\"\n  DELETE\n FROM t\"#").len(),
            1
        );
    }

    #[test]
    fn other_literals_and_tests_are_left_alone() {
        for text in [
            "\"DELETE\"",
            "\"Select one\"",
            "// SELECT 1",
            "\"UPDATED on\"",
        ] {
            assert_eq!(violations("crates/a/src/x.rs", text), [""; 0], "{text}");
        }
        let sql = "\"SELECT 1\"";
        assert_eq!(violations("crates/a/tests/it/x.rs", sql), [""; 0]);
        let module = format!("#[cfg(test)]\nmod tests {{\n{sql}\n}}");
        assert_eq!(violations("crates/a/src/x.rs", &module), [""; 0]);
    }

    #[test]
    fn what_is_allowed_has_a_reason() {
        assert_eq!(
            violations("dev/testkit/src/postgres/x.rs", "\"DROP DATABASE x\""),
            [""; 0]
        );
        assert!(ALLOWED.iter().all(|(_, reason)| reason.len() > 20));
    }
}
