//! The tests use the features of the default build, and share one build of third-party crates.

use std::collections::BTreeSet;

use crate::metadata::Metadata;
use crate::shell;
use crate::violation::Violation;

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
    if released.iter().any(|package| package.starts_with("sqlx ")) {
        violations.push(Violation::new(
            "stanchion",
            "compiles sqlx, which only an application's own transactions need",
        ));
    }
    for member in metadata.members() {
        let alone = packages(&["--package", &member.name])?;
        if let Some(package) = alone.difference(&tested).find(|package| !is_ours(package)) {
            let what = format!("its tests rebuild {package}; see dev/workspace-hack/README.md");
            violations.push(Violation::new(&member.name, what));
        }
    }
    violations.extend(sql_drivers_of_the_limiter()?);
    Ok(violations)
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

/// Lists the packages of a build, each with its features. `conformance` is omitted, because it only adds tests, and so
/// is the store's `sqlx`, which only adds another kind of transaction.
fn packages(selection: &[&str]) -> anyhow::Result<BTreeSet<String>> {
    let mut tree = shell::cargo("tree --locked --prefix none");
    tree.args(["--format", "{p} {f}"]);
    // The tree would merge the features of a package that both a macro and the binary use.
    tree.arg("--edges=no-proc-macro");
    let text = shell::output(tree.args(selection))?;
    let text = text
        .replace(" (*)", "")
        .replace("conformance,", "")
        .replace("conformance", "")
        .replace(",sqlx\n", "\n");
    Ok(text
        .lines()
        .filter(|line| !line.is_empty())
        .map(str::to_owned)
        .collect())
}
