//! Checks of the dependencies with the rules of `deny.toml`: `cargo xtask deny` and
//! `cargo xtask advisories`.

use std::path::Path;
use std::process::Command;

use crate::metadata::Metadata;
use crate::shell;
use crate::test::CARGO_DENY;

/// Checks that need only the lock file and the downloaded packages.
const OFFLINE: &[&str] = &["bans", "licenses", "sources"];
const RULES: &str = "deny.toml";

pub(crate) fn run() -> anyhow::Result<()> {
    shell::run(&mut check(&install()?, Path::new(RULES), OFFLINE))
}

/// Compares the dependencies with the RustSec advisory database, which git downloads.
pub(crate) fn advisories() -> anyhow::Result<()> {
    shell::run(&mut check(&install()?, Path::new(RULES), &["advisories"]))
}

/// Installs cargo-deny and returns its path.
fn install() -> anyhow::Result<std::path::PathBuf> {
    let tools = Metadata::load()?.target_directory.join("tools");
    CARGO_DENY.provide(&tools)?;
    Ok(tools.join("bin/cargo-deny"))
}

fn check(binary: &Path, rules: &Path, checks: &[&str]) -> Command {
    let mut command = Command::new(binary);
    command
        .current_dir(shell::root())
        .arg("--config")
        .arg(rules);
    command.args(["--locked", "check"]).args(checks);
    command
}

#[cfg(test)]
mod tests {
    /// Tests that start cargo-deny.
    mod tool {
        use std::fs;

        use super::super::*;

        /// Runs checks with changed rules. Returns whether they pass, and their output.
        fn checked(
            change: impl Fn(&str) -> String,
            checks: &[&str],
            variables: &[(&str, &str)],
        ) -> (bool, String) {
            let directory = tempfile::tempdir().unwrap();
            let rules = directory.path().join(RULES);
            let text = fs::read_to_string(shell::root().join(RULES)).unwrap();
            fs::write(&rules, change(&text)).unwrap();
            let mut command = check(Path::new("cargo-deny"), &rules, checks);
            let output = command.envs(variables.iter().copied()).output();
            let output = output.expect("`cargo xtask test --all -p xtask` installs cargo-deny");
            let text = String::from_utf8_lossy(&output.stderr).into_owned();
            (output.status.success(), text)
        }

        #[test]
        #[ignore = "needs cargo-deny"]
        fn a_license_outside_of_the_list_is_an_error() {
            let (passed, text) = checked(str::to_owned, OFFLINE, &[]);
            assert!(passed, "{text}");
            let without = |rules: &str| rules.replace("\"Unicode-3.0\",", "");
            let (passed, text) = checked(without, OFFLINE, &[]);
            assert!(!passed && text.contains("Unicode-3.0"), "{text}");
        }

        /// Creates a copy of the advisory database with one advisory for `serde`.
        fn database(directory: &Path) {
            let advisory = "```toml\n[advisory]\nid = \"RUSTSEC-2020-0001\"\npackage = \"serde\"\ndate = \"2020-01-01\"\n\
                [versions]\npatched = [\">= 99.0.0\"]\n```\n\n# A test\n\nText.\n";
            fs::create_dir_all(directory.join("crates/serde")).unwrap();
            let file = directory.join("crates/serde/RUSTSEC-2020-0001.md");
            fs::write(file, advisory).unwrap();
            for arguments in [
                "init --quiet --initial-branch=main",
                "add .",
                "-c user.name=t -c user.email=t@t commit --quiet --message=t",
            ] {
                let mut git = Command::new("git");
                git.args(arguments.split(' ')).current_dir(directory);
                assert!(shell::succeeds(&mut git));
            }
        }

        #[test]
        #[ignore = "needs cargo-deny"]
        fn an_advisory_for_a_dependency_is_an_error() {
            let directory = tempfile::tempdir().unwrap();
            let origin = directory.path().join("origin");
            let copy = directory.path().join("copy");
            database(&origin);
            // The address of the database stays the same, and git reads the local one instead.
            let name = format!("url.file://{}.insteadOf", origin.display());
            let variables = [
                ("GIT_CONFIG_COUNT", "1"),
                ("GIT_CONFIG_KEY_0", &*name),
                (
                    "GIT_CONFIG_VALUE_0",
                    "https://github.com/RustSec/advisory-db",
                ),
            ];
            let section = format!("[advisories]\ndb-path = \"{}\"", copy.display());
            let change = |rules: &str| rules.replace("[advisories]", &section);
            let (passed, text) = checked(change, &["advisories"], &variables);
            assert!(!passed && text.contains("RUSTSEC-2020-0001"), "{text}");
        }
    }
}
