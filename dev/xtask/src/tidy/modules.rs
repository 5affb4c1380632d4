//! Every source file is part of a crate. The compiler ignores a file without a `mod` line, so its
//! tests would silently never run.

use super::File;
use crate::violation::Violation;

/// Directories in which each file is a crate of its own.
const CRATE_DIRECTORIES: &[&str] = &["bin", "examples", "fuzz_targets"];

pub(super) fn check(files: &[File]) -> Vec<Violation> {
    files
        .iter()
        .filter(|file| is_undeclared(&file.path, files))
        .map(|file| Violation::new(&file.path, "is never compiled; declare it with `mod`"))
        .collect()
}

fn is_undeclared(path: &str, files: &[File]) -> bool {
    let module = path.strip_suffix(".rs");
    let Some((directory, name)) = module.and_then(|module| module.rsplit_once('/')) else {
        return false;
    };
    let (above, last) = directory.rsplit_once('/').unwrap_or(("", directory));
    let is_integration_test = last == "tests" && !above.contains("/src");
    let is_build_script = name == "build" && !path.contains("/src/") && !path.contains("/tests/");
    if ["lib", "main"].contains(&name)
        || is_build_script
        || CRATE_DIRECTORIES.contains(&last)
        || is_integration_test
    {
        return false;
    }
    let parents = [".rs", "/lib.rs", "/main.rs"].map(|ending| format!("{directory}{ending}"));
    let declaration = format!("mod {name};");
    !files
        .iter()
        .any(|file| parents.contains(&file.path) && file.text.contains(&declaration))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::{file, shown};

    #[test]
    fn a_file_without_a_mod_line_is_found() {
        let files = [
            file("a/src/lib.rs", "pub mod stock;"),
            file("a/src/stock.rs", "mod levels;"),
            file("a/src/stock/levels.rs", ""),
            file("a/tests/drills.rs", ""),
            file("a/tests/it/main.rs", "mod research;"),
            file("a/tests/it/research.rs", ""),
            file("a/tests/it/search.rs", ""),
        ];
        let found = shown(&check(&files));
        assert_eq!(found.len(), 1, "{found:?}");
        assert!(found[0].starts_with("a/tests/it/search.rs"), "{found:?}");
    }
}
