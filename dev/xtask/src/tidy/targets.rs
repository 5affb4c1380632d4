//! A library without unit tests or examples sets `test = false` or `doctest = false`, which saves
//! its second compilation. Cargo would then silently skip the first test or example that is added.

use super::File;
use super::rust::divide;
use crate::violation::Violation;

pub(super) fn check(files: &[File]) -> Vec<Violation> {
    let mut violations = Vec::new();
    for manifest in files {
        let Some(package) = manifest.path.strip_suffix("Cargo.toml") else {
            continue;
        };
        let sources = format!("{package}src/");
        let readme = format!("{package}README.md");
        let library: Vec<&File> = files
            .iter()
            .filter(|file| file.path.starts_with(&sources) || file.path == readme)
            .collect();
        let rules = [
            ("test = false", has_unit_test as fn(&File) -> bool),
            ("doctest = false", has_example),
        ];
        for (setting, is_skipped) in rules {
            if sets_for_library(&manifest.text, setting) {
                let what = format!("is never tested; remove `{setting}` from {}", manifest.path);
                let skipped = library.iter().filter(|file| is_skipped(file));
                violations.extend(skipped.map(|file| Violation::new(&file.path, &what)));
            }
        }
    }
    violations
}

fn sets_for_library(manifest: &str, setting: &str) -> bool {
    let lines = manifest.lines().skip_while(|line| *line != "[lib]").skip(1);
    lines
        .take_while(|line| !line.starts_with('['))
        .any(|line| line == setting)
}

fn has_unit_test(file: &File) -> bool {
    if !file.has_ending(".rs") {
        return false;
    }
    let code = divide(&file.text).code;
    code.contains("#[cfg(test)]") || code.contains("#[test]") || code.contains("#[tokio::test")
}

fn has_example(file: &File) -> bool {
    let documentation = if file.has_ending(".rs") {
        divide(&file.text).comments
    } else if file.has_ending(".md") {
        file.text.clone()
    } else {
        return false;
    };
    let fences = documentation
        .lines()
        .filter_map(|line| line.trim_start_matches(['/', '!', ' ']).strip_prefix("```"));
    // Every second fence closes a block. A block without a language is Rust.
    fences.step_by(2).any(|attributes| {
        let first = attributes.split(',').next().unwrap_or_default().trim();
        ["", "rust", "no_run", "should_panic", "compile_fail"].contains(&first)
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::{file, shown};

    fn violations(manifest: &str, path: &str, text: &str) -> Vec<String> {
        shown(&check(&[file("a/Cargo.toml", manifest), file(path, text)]))
    }

    #[test]
    fn a_unit_test_that_cargo_would_skip_is_found() {
        let test = "#[test]\nfn it_works() {}";
        let found = violations("[lib]\ntest = false\n", "a/src/lib.rs", test);
        assert!(found[0].starts_with("a/src/lib.rs"), "{found:?}");
        for (manifest, path) in [
            ("[lib]\ntest = false\n", "a/tests/it/main.rs"),
            ("[lib]\ndoctest = false\n", "a/src/lib.rs"),
            ("[lib]\n[[bin]]\ntest = false\n", "a/src/lib.rs"),
        ] {
            assert_eq!(violations(manifest, path, test), [""; 0], "{manifest}");
        }
    }

    #[test]
    fn an_example_that_cargo_would_skip_is_found() {
        let count = |path, text| violations("[lib]\ndoctest = false\n", path, text).len();
        assert_eq!(count("a/src/lib.rs", "/// ```\n/// run();\n/// ```"), 1);
        assert_eq!(count("a/README.md", "```no_run\nrun();\n```"), 1);
        assert_eq!(count("a/README.md", "```sh\nrun\n```"), 0);
    }
}
