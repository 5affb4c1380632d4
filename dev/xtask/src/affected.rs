//! `cargo xtask affected`: finds the packages whose tests a change can break, for
//! `.ci/run --since`.
//!
//! A change of `stanchion-stock` affects that package and all that depend on it. A change of
//! `docs/jobs.md` counts as a change of each source that has its path in a string. Any other file
//! outside of the packages affects everything, because Cargo cannot tell what depends on it.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::path::Path;
use std::process::Command;

use anyhow::Context as _;

use crate::metadata::{Metadata, Package};
use crate::shell;
use crate::test::OPTIONAL_FEATURES;

/// Directories of documents. The Markdown files in the repository's root are documents too.
const DOCUMENTS: [&str; 3] = ["contributing", "dev/lab/reports", "docs"];
/// Start of the paths of the benchmarks' page and charts. Tests that go through the whole handbook
/// leave them out, so that new figures do not need the server's tests.
const BENCHMARKS: &str = "docs/benchmarks";

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Commit that has passed the checks
    since: String,
    /// Print instead the changed files that have code for an optional feature
    #[arg(long)]
    optional: bool,
}

pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let files = changed_files(&options.since)?;
    let root = shell::root();
    // A deleted file is empty.
    let read = |path: &str| std::fs::read_to_string(root.join(path)).unwrap_or_default();
    let lines: Vec<String> = if options.optional {
        // The change may have removed a file's only `cfg`.
        let read_old = |path: &str| read_at(&options.since, path);
        let is_optional =
            |file: &String| has_optional_code(file, &read) || has_optional_code(file, &read_old);
        files.into_iter().filter(is_optional).collect()
    } else {
        let sources = shell::git(&[
            "ls-files",
            "-z",
            "crates/*.rs",
            "dev/sim/*.rs",
            "dev/testkit/*.rs",
        ])?;
        let sources: Vec<&str> = sources.split_terminator('\0').collect();
        let files = with_includers(files, &sources, &read);
        let metadata = Metadata::load()?;
        let packages: Vec<&Package> = metadata.members().collect();
        match affected(root, &packages, &files) {
            Some(names) => names
                .iter()
                .map(|name| format!("--package={name}"))
                .collect(),
            None => vec!["--workspace".to_owned()],
        }
    };
    for line in lines {
        writeln!(std::io::stdout(), "{line}")?;
    }
    Ok(())
}

/// Returns a file as it was in a commit; empty if it did not exist.
fn read_at(commit: &str, path: &str) -> String {
    let mut git = Command::new("git");
    git.args(["show", &format!("{commit}:{path}")]);
    let output = git.current_dir(shell::root()).output();
    let bytes = output.map(|output| output.stdout).unwrap_or_default();
    String::from_utf8_lossy(&bytes).into_owned()
}

/// Lists the files in which the working tree differs from a commit. A renamed file is listed with
/// both paths.
fn changed_files(since: &str) -> anyhow::Result<BTreeSet<String>> {
    let commit = format!("{since}^{{commit}}");
    let commit = shell::git(&["rev-parse", "--verify", "--quiet", &commit])
        .with_context(|| format!("`{since}` is not a commit"))?;
    let tracked = shell::git(&["diff", "-z", "--name-only", "--no-renames", commit.trim()])?;
    let new = shell::git(&["ls-files", "-z", "--others", "--exclude-standard"])?;
    let paths = tracked + &new;
    Ok(paths.split_terminator('\0').map(str::to_owned).collect())
}

/// Adds the sources that name a changed document or test file. The server's tests include the
/// sample images of `stanchion-media`, for example.
fn with_includers(
    mut files: BTreeSet<String>,
    sources: &[&str],
    read: &impl Fn(&str) -> String,
) -> BTreeSet<String> {
    let names: Vec<String> = files
        .iter()
        .filter_map(|file| file.split_once("/tests/"))
        .map(|(package, test)| {
            let directory = package.rsplit('/').next().unwrap_or(package);
            format!("{directory}/tests/{test}")
        })
        .collect();
    let documents: Vec<String> = files
        .iter()
        .filter(|file| is_document(file))
        .cloned()
        .collect();
    for &source in sources {
        let text = read(source);
        if names.iter().any(|name| text.contains(name))
            || documents
                .iter()
                .any(|document| names_document(source, &text, document))
        {
            files.insert(source.to_owned());
        }
    }
    files
}

fn is_document(file: &str) -> bool {
    let path = Path::new(file);
    let is_in_root = !file.contains('/') && path.extension() == Some("md".as_ref());
    is_in_root || is_in_documents(file)
}

fn is_in_documents(path: &str) -> bool {
    DOCUMENTS
        .iter()
        .any(|directory| Path::new(path).starts_with(directory))
}

/// Returns whether a string in a source is the document's path, or its start, such as `docs` or
/// `docs/design/{name}.md`. The path can be relative to the repository or to the source.
fn names_document(source: &str, text: &str, document: &str) -> bool {
    let to_root = "../".repeat(source.matches('/').count());
    text.split('"').any(|string| {
        let path = string.strip_prefix(to_root.as_str()).unwrap_or(string);
        let start = path.split_once('{').map_or(path, |(start, _)| start);
        if !document.starts_with(start) {
            return false;
        }
        if document.starts_with(BENCHMARKS) {
            return start.starts_with(BENCHMARKS);
        }
        start == document || is_in_documents(start)
    })
}

/// Returns the names of the packages whose tests depend on these files; `None` if that is unknown.
fn affected<'a>(
    root: &Path,
    members: &[&'a Package],
    files: &BTreeSet<String>,
) -> Option<BTreeSet<&'a str>> {
    let mut rebuilt = BTreeSet::new();
    let mut retested = BTreeSet::new();
    // A document acts through the sources that name it.
    for file in files.iter().filter(|file| !is_document(file)) {
        let path = root.join(file);
        let owner = members
            .iter()
            .find(|package| path.starts_with(package.directory()))?;
        // A manifest can change the features of any other package, and this program runs the
        // checks.
        if path == owner.manifest_path || owner.name == env!("CARGO_PKG_NAME") {
            return None;
        }
        if path.starts_with(owner.directory().join("tests")) {
            retested.insert(owner.name.as_str());
        } else {
            rebuilt.insert(owner.name.as_str());
        }
    }
    let mut pending: Vec<&str> = rebuilt.iter().copied().collect();
    while let Some(changed) = pending.pop() {
        for package in members {
            for dependency in package.dependencies.iter().filter(|on| on.name == changed) {
                if dependency.kind.as_deref() == Some("dev") {
                    retested.insert(&package.name);
                } else if rebuilt.insert(&package.name) {
                    pending.push(&package.name);
                }
            }
        }
    }
    if !files.is_empty() {
        // Its tests read documents and the files of other packages, such as the generated messages
        // of gRPC.
        retested.insert(env!("CARGO_PKG_NAME"));
    }
    Some(&rebuilt | &retested)
}

/// Returns whether a crate's source or test has a `cfg` for an optional feature, or belongs to a
/// module that is compiled only with one. The lock file and the manifests count too, because they
/// have the versions and the features of the optional libraries.
fn has_optional_code(file: &str, read: &impl Fn(&str) -> String) -> bool {
    let names_a_feature = |code: &str| {
        let is_named = |feature| code.contains(&format!("feature = \"{feature}\""));
        OPTIONAL_FEATURES.iter().any(is_named)
    };
    let is_rust = file.starts_with("crates/") && file.ends_with(".rs");
    let is_manifest = file.ends_with("Cargo.toml") && !file.starts_with("dev/");
    if file == "Cargo.lock" || is_manifest || (is_rust && names_a_feature(&read(file))) {
        return true;
    }
    let mut module = file.trim_end_matches(".rs");
    while let Some((directory, name)) = module.rsplit_once('/') {
        for ending in [".rs", "/lib.rs", "/main.rs"] {
            let parent = read(&format!("{directory}{ending}"));
            let before = parent.split_once(&format!("mod {name};"));
            let attributes = before.and_then(|(before, _)| before.rsplit(';').next());
            if attributes.is_some_and(names_a_feature) {
                return true;
            }
        }
        module = directory;
    }
    false
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::metadata::Dependency;

    fn package(name: &str, dependencies: &[(&str, Option<&str>)]) -> Package {
        let dependencies = dependencies.iter().map(|(name, kind)| Dependency {
            name: (*name).to_owned(),
            kind: kind.map(str::to_owned),
        });
        Package {
            name: name.to_owned(),
            manifest_path: format!("/shop/{name}/Cargo.toml").into(),
            dependencies: dependencies.collect(),
            ..Package::default()
        }
    }

    /// Returns the affected packages, separated by spaces.
    fn affected_by(files: &[&str]) -> Option<String> {
        let members = [
            package("server", &[("jobs-api", None)]),
            package("jobs", &[("store", None)]),
            package("jobs-api", &[("jobs", None)]),
            package("store", &[("testkit", Some("dev"))]),
            package("testkit", &[]),
            package("xtask", &[]),
        ];
        let files = files.iter().map(|&file| file.to_owned()).collect();
        let names = affected(Path::new("/shop"), &members.each_ref(), &files)?;
        Some(names.into_iter().collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn a_change_affects_its_package_and_all_that_are_built_from_it() {
        for (file, expected) in [
            ("store/src/feed.sql", "jobs jobs-api server store xtask"),
            ("jobs-api/README.md", "jobs-api server xtask"),
            ("store/tests/it/feed.rs", "store xtask"),
            ("testkit/src/lib.rs", "store testkit xtask"),
            ("docs/jobs.md", "xtask"),
            ("README.md", "xtask"),
        ] {
            assert_eq!(affected_by(&[file]).unwrap(), expected, "{file}");
        }
        assert_eq!(affected_by(&[]).unwrap(), "");
    }

    #[test]
    fn a_change_that_cargo_cannot_follow_affects_everything() {
        for file in [
            "deploy/compose.yml",
            "Cargo.lock",
            "jobs/Cargo.toml",
            "xtask/src/test.rs",
            "removed/src/lib.rs",
        ] {
            assert_eq!(affected_by(&["server/src/cli.rs", file]), None, "{file}");
        }
    }

    #[test]
    fn a_test_file_affects_the_other_package_that_includes_it() {
        let read = |path: &str| match path {
            "server/tests/images.rs" => "#[path = \"../../media/tests/samples.rs\"]".to_owned(),
            _ => String::new(),
        };
        let samples = "crates/media/tests/samples.rs";
        let sources = ["server/tests/images.rs", "server/tests/jobs.rs"];
        let files = with_includers(BTreeSet::from([samples.to_owned()]), &sources, &read);
        assert_eq!(files, [samples, sources[0]].map(str::to_owned).into());
    }

    #[test]
    fn a_document_affects_the_sources_that_name_it_or_its_directory() {
        let sources = [
            ("jobs/src/lib.rs", r#"include_str!("../README.md")"#),
            (
                "jobs/src/states.rs",
                r#"include_str!("../../docs/jobs.md")"#,
            ),
            (
                "ops/src/routes.rs",
                r#"page("/docs/{file}"); cfg!(feature = "dev")"#,
            ),
            ("server/tests/cors.rs", r#"in_repository("docs")"#),
            (
                "sim/tests/lab.rs",
                r#"format!("dev/lab/reports/{name}.md")"#,
            ),
        ];
        let paths = sources.map(|(path, _)| path);
        let texts = BTreeMap::from(sources);
        let read = |path: &str| texts.get(path).copied().unwrap_or_default().to_owned();
        for (document, expected) in [
            ("docs/jobs.md", "jobs/src/states.rs server/tests/cors.rs"),
            ("docs/design/cache.md", "server/tests/cors.rs"),
            ("dev/lab/reports/stock.md", "sim/tests/lab.rs"),
            ("docs/benchmarks.md", ""),
            ("docs/benchmarks/stock.svg", ""),
            ("README.md", ""),
        ] {
            let mut files = with_includers(BTreeSet::from([document.to_owned()]), &paths, &read);
            assert!(files.remove(document), "{document}");
            let readers: Vec<String> = files.into_iter().collect();
            assert_eq!(readers.join(" "), expected, "{document}");
        }
    }

    #[test]
    fn optional_code_is_found_by_its_own_condition_or_that_of_its_module() {
        let read = |path: &str| match path {
            "crates/a/src/lib.rs" => {
                "#[cfg(feature = \"kafka\")]\npub mod kafka;\nmod model;".to_owned()
            }
            "crates/a/tests/it.rs" => "#[cfg(feature = \"gossip\")]\nfn test() {}".to_owned(),
            "crates/a/src/suite.rs" => "#[cfg(feature = \"conformance\")]\nfn run() {}".to_owned(),
            _ => String::new(),
        };
        for file in [
            "Cargo.lock",
            "crates/a/Cargo.toml",
            "crates/a/src/lib.rs",
            "crates/a/src/kafka.rs",
            "crates/a/src/kafka/receiver.rs",
            "crates/a/tests/it.rs",
        ] {
            assert!(has_optional_code(file, &read), "{file}");
        }
        for file in ["crates/a/src/model.rs", "crates/a/src/suite.rs"] {
            assert!(!has_optional_code(file, &read), "{file}");
        }
    }
}
