//! The tests that the OWASP checklist names exist.

use super::File;
use crate::violation::Violation;

const CHECKLIST: &str = "contributing/owasp.md";
/// A shorter list means that its format has changed, and that this rule no longer finds the tests.
const MIN_TESTS: usize = 41;

pub(super) fn check(files: &[File]) -> Vec<Violation> {
    let text_of = |path: &str| {
        let file = files.iter().find(|file| file.path == path);
        file.map_or("", |file| &file.text)
    };
    let tests: Vec<(&str, &str)> = text_of(CHECKLIST)
        .lines()
        .filter(|line| line.starts_with("* `crates/"))
        .filter_map(|line| {
            line.strip_prefix("* `")?
                .strip_suffix('`')?
                .split_once("::")
        })
        .collect();
    if tests.len() < MIN_TESTS {
        return vec![Violation::new(CHECKLIST, "the list of tests is incomplete")];
    }
    tests
        .iter()
        .filter(|(path, test)| !text_of(path).contains(&format!("fn {test}(")))
        .map(|(path, test)| Violation::new(CHECKLIST, format!("{path} has no test `{test}`")))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::file;

    #[test]
    fn a_renamed_test_and_a_short_list_are_violations() {
        let violations = |tests: usize, source: &str| {
            let list = "* `crates/a/tests/it.rs::keys_expire`\n".repeat(tests);
            check(&[file(CHECKLIST, &list), file("crates/a/tests/it.rs", source)]).len()
        };
        assert_eq!(violations(MIN_TESTS, "fn keys_expire() {}"), 0);
        assert_eq!(violations(MIN_TESTS, "fn keys_expire_soon() {}"), MIN_TESTS);
        assert_eq!(violations(1, "fn keys_expire() {}"), 1);
    }
}
