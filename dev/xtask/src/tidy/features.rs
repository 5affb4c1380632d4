//! The tests use the features of the default build and share one build of third-party crates, and a
//! release has none of their features.

use std::collections::BTreeSet;

use crate::metadata::Metadata;
use crate::shell;
use crate::violation::Violation;

/// Packages and features that only tests may need. sqlx is for the transactions of an application
/// that uses our crates.
const ONLY_FOR_TESTS: [&str; 4] = [
    "conformance",
    "sqlx",
    "stanchion-workspace-hack",
    "test-util",
];

pub(super) fn check(metadata: &Metadata) -> anyhow::Result<Vec<Violation>> {
    let is_ours =
        |package: &&String| package.starts_with("stanchion") || package.starts_with("xtask");
    let tested = packages(&["--workspace"])?;
    let released = packages(&["--package", "stanchion", "--edges", "no-dev"])?;
    let is_released = |package: &&String| {
        released
            .iter()
            .any(|other| other.split(' ').next() == package.split(' ').next())
    };
    let optional = tested
        .difference(&released)
        .filter(is_ours)
        .filter(is_released);
    let mut violations: Vec<_> = optional
        .map(|package| {
            Violation::new(
                package,
                "a dev-dependency enables a feature that the default build lacks",
            )
        })
        .collect();
    violations.extend(test_features_of_a_release()?);
    for member in metadata.members() {
        let alone = packages(&["--package", &member.name])?;
        if let Some(package) = alone.difference(&tested).find(|package| !is_ours(package)) {
            let what = format!("its tests rebuild {package}; see dev/workspace-hack/README.md");
            violations.push(Violation::new(&member.name, what));
        }
    }
    violations.extend(dependencies_that_the_simulator_rebuilds()?);
    violations.extend(sql_drivers_of_the_limiter()?);
    Ok(violations)
}

fn test_features_of_a_release() -> anyhow::Result<Vec<Violation>> {
    let release = tree(&["--package=stanchion", "--features=full", "--edges=no-dev"])?;
    let words: BTreeSet<&str> = release.split([' ', ',', '\n']).collect();
    let found = ONLY_FOR_TESTS.iter().filter(|name| words.contains(*name));
    Ok(found
        .map(|name| Violation::new("stanchion", format!("a release contains `{name}`")))
        .collect())
}

/// After `cargo demo`, `cargo sim` must compile only its own package. The selections are those of
/// the two aliases.
fn dependencies_that_the_simulator_rebuilds() -> anyhow::Result<Vec<Violation>> {
    let demo = tree(&["--package=stanchion", "--features=dev", "--edges=no-dev"])?;
    let demo: BTreeSet<&str> = demo.lines().collect();
    let simulator = tree(&[
        "--package=stanchion-sim",
        "--no-default-features",
        "--features=dev",
        "--edges=no-dev",
    ])?;
    let dependencies: BTreeSet<&str> = simulator.lines().skip(1).collect();
    let violation = |package| {
        let what = format!("`cargo sim` rebuilds {package}; see dev/workspace-hack/README.md");
        Violation::new("stanchion-sim", what)
    };
    Ok(dependencies.difference(&demo).map(violation).collect())
}

/// A service that keeps its limits in Redis must not have to compile a SQL driver.
fn sql_drivers_of_the_limiter() -> anyhow::Result<Vec<Violation>> {
    let selection = [
        "--package=stanchion-limiter",
        "--features=redis,tower",
        "--edges=no-dev",
    ];
    let drivers = packages(&selection)?
        .into_iter()
        .filter(|package| package.contains("sql"));
    let violation = |driver| {
        Violation::new(
            "stanchion-limiter",
            format!("compiles {driver} without its feature `store`"),
        )
    };
    Ok(drivers.map(violation).collect())
}

/// Lists the packages of a build, each with its features. It omits `conformance`, which only adds
/// tests, the store's `sqlx`, which only adds another kind of transaction, and the server's `dev`,
/// which selects them.
fn packages(selection: &[&str]) -> anyhow::Result<BTreeSet<String>> {
    let text = tree(selection)?
        .replace("conformance,", "")
        .replace("conformance", "")
        .replace(",sqlx\n", "\n")
        .replace("default,dev\n", "default\n");
    Ok(text
        .lines()
        .filter(|line| !line.is_empty())
        .map(str::to_owned)
        .collect())
}

/// Returns lines such as `tokio v1.54.0 fs,net`.
fn tree(selection: &[&str]) -> anyhow::Result<String> {
    let mut tree = shell::cargo("tree --locked --prefix none");
    tree.args(["--format", "{p} {f}"]);
    // The tree would merge the features of a package that both a macro and the binary use.
    tree.arg("--edges=no-proc-macro");
    Ok(shell::output(tree.args(selection))?.replace(" (*)", ""))
}
