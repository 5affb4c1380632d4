//! `cargo xtask test`: runs the tests that `cargo test --workspace` cannot run, because they need a server or an optional feature.

mod needs;

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use anyhow::Context as _;

pub(crate) use self::needs::{ASSEMBLER, CARGO_DENY, GENERATORS, add_to, conda_tool, go_tool};
use crate::metadata::Metadata;
use crate::shell;

/// Packages with features that the default build lacks, each with those of its features that `--servers` tests.
///
/// The other features only add another library's client or codec. They would compile nearly all our crates again, so `--slow` tests them.
const WITH_FEATURES: &[(&str, &[&str])] = &[
    ("stanchion", &["amqp", "gossip", "otlp"]),
    ("stanchion-brokers", &["amqp"]),
    ("stanchion-limiter", &["gossip"]),
    ("stanchion-media", &[]),
    ("stanchion-store", &[]),
];
/// Package whose feature replaces a codec, so that all its tests run with both.
const CODECS: &str = "stanchion-media";

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    #[command(flatten)]
    suite: Suite,
    /// Test only this package
    #[arg(short, long)]
    package: Option<String>,
    /// Run only the tests whose name contains one of these strings, after `--`
    #[arg(last = true)]
    names: Vec<String>,
}

#[derive(Debug, clap::Args)]
#[group(required = true, multiple = false)]
struct Suite {
    /// Run all tests: `cargo test`, and those of `--servers` and `--slow`
    #[arg(long)]
    all: bool,
    /// Run the tests that need a server, another tool or an optional feature, except for the slow ones
    #[arg(long)]
    servers: bool,
    /// Run the tests of a release, which the profile `slow` in .config/nextest.toml selects, and those of the remaining features
    #[arg(long)]
    slow: bool,
}

impl Options {
    /// Selects packages as a user of `cargo test` does, because another selection would build our crates with other features.
    fn selection(&self) -> Vec<String> {
        match &self.package {
            Some(name) => vec![format!("--package={name}")],
            None => vec!["--workspace".to_owned()],
        }
    }
}

pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let metadata = Metadata::load()?;
    let packages: Vec<&str> = match &options.package {
        Some(name) => vec![metadata.package(name)?.name.as_str()],
        None => metadata.members().map(|package| &*package.name).collect(),
    };
    let default_build = options.selection();
    if options.suite.all {
        let mut test = shell::cargo("test --locked --no-fail-fast");
        shell::run(test.args(&default_build).arg("--").args(&options.names))?;
    }
    let with_fast = !options.suite.slow;
    let with_slow = !options.suite.servers;
    let tools = metadata.target_directory.join("tools");
    for need in needs::of(&packages, with_slow) {
        need.provide(&tools)?;
    }
    let nextest = Nextest {
        postgres: SharedPostgres::start(&metadata.target_directory)?,
        tools,
        names: &options.names,
    };

    let in_default_build = nextest.list(&default_build, &[ALL])?;
    let mut ignored = nextest.list(&default_build, &[IGNORED])?;
    if with_fast && std::env::var_os("STANCHION_DATA").is_none() {
        for test in nextest.list(&default_build, &[IGNORED, DATA])? {
            eprintln!("test {test} ... ignored, needs STANCHION_DATA");
            ignored.remove(&test);
        }
    }
    let slow = nextest.list(&default_build, &[IGNORED, SLOW])?;
    // A slow test can need any feature, such as `s3`, without saying so in a `cfg`.
    let needs_features = |test: &String| slow.contains(test) && has_features(package_of(test));
    let is_in_suite = |test: &String| {
        if slow.contains(test) {
            with_slow
        } else {
            with_fast
        }
    };
    let tests = ignored
        .iter()
        .filter(|test| is_in_suite(test) && !needs_features(test));
    let first_result = nextest.run(&default_build, tests);

    let Some(second_build) = build_with_features(&packages, with_slow) else {
        return first_result;
    };
    let mut tests = nextest.list(&second_build, &[ALL])?;
    tests.retain(|test| {
        !in_default_build.contains(test) || needs_features(test) || package_of(test) == CODECS
    });
    if !with_slow {
        let slow = nextest.list(&second_build, &[ALL, SLOW])?;
        tests.retain(|test| !slow.contains(test));
    }
    nextest.run(&second_build, tests.iter()).and(first_result)
}

fn has_features(package: &str) -> bool {
    WITH_FEATURES.iter().any(|(name, _)| *name == package)
}

/// Returns the arguments of Cargo for the second build; `None` if none of the packages needs one.
fn build_with_features(packages: &[&str], with_slow: bool) -> Option<Vec<String>> {
    let mut arguments = Vec::new();
    for (package, features) in WITH_FEATURES {
        if packages.contains(package) && (with_slow || !features.is_empty()) {
            arguments.push(format!("--package={package}"));
            arguments.extend(
                features
                    .iter()
                    .map(|feature| format!("--features={package}/{feature}")),
            );
        }
    }
    if arguments.is_empty() {
        return None;
    }
    if with_slow {
        arguments.push("--all-features".to_owned());
    } else {
        // Only these targets have tests that depend on a feature.
        arguments.extend(["--lib".to_owned(), "--test=it".to_owned()]);
    }
    Some(arguments)
}

/// Arguments of `cargo nextest list` that select tests.
const ALL: &str = "--run-ignored=all";
const IGNORED: &str = "--run-ignored=only";
const SLOW: &str = "--profile=slow";
const DATA: &str = "--profile=data";

/// Runs cargo-nextest with the tools and the PostgreSQL server of the tests.
struct Nextest<'a> {
    postgres: SharedPostgres,
    tools: PathBuf,
    /// Parts of the names of the wanted tests; empty for all.
    names: &'a [String],
}

impl Nextest<'_> {
    fn command(&self, action: &str, build: &[String]) -> Command {
        let mut command = shell::cargo(&format!("nextest {action} --locked"));
        shell::isolate(&mut command).args(build);
        needs::add_to(&mut command, &self.tools)
            .env("STANCHION_TEST_POSTGRES", &self.postgres.directory);
        command
    }

    /// Builds the tests, and returns a line such as `stanchion::it tls::a_test` for each selected one.
    fn list(&self, build: &[String], selection: &[&str]) -> anyhow::Result<BTreeSet<String>> {
        let mut command = self.command("list --message-format=oneline", build);
        let lines = shell::output(command.args(selection).args(self.names))?;
        Ok(lines.lines().map(str::to_owned).collect())
    }

    /// Runs the tests of these lines of [`Nextest::list`].
    fn run<'a>(
        &self,
        build: &[String],
        tests: impl Iterator<Item = &'a String>,
    ) -> anyhow::Result<()> {
        let mut command = self.command("run", build);
        command.args([ALL, "--no-tests=pass", "--filterset=none()"]);
        for (binary, name) in tests.filter_map(|test| test.split_once(' ')) {
            command.arg(format!("--filterset=binary_id(={binary}) & test(={name})"));
        }
        let line = format!("cargo nextest run {}", build.join(" "));
        shell::run_as(&line, &mut command)
    }
}

/// Returns the package of a line of `cargo nextest list`, such as `stanchion::it tls::a_test`.
fn package_of(test: &str) -> &str {
    test.split([':', ' ']).next().unwrap_or(test)
}

/// The server of `testkit::Postgres::shared`. It stops when its input is closed, so also if this process is killed.
struct SharedPostgres {
    process: Child,
    directory: String,
}

impl SharedPostgres {
    fn start(target: &Path) -> anyhow::Result<Self> {
        let mut process = shell::testkit(target, "private-postgres")?.spawn()?;
        let output = BufReader::new(process.stdout.take().context("no output")?);
        let directory = output
            .lines()
            .nth(2)
            .context("PostgreSQL has not started")??;
        Ok(Self { process, directory })
    }
}

impl Drop for SharedPostgres {
    fn drop(&mut self) {
        // `wait` closes the input first.
        let _already_ended = self.process.wait();
    }
}
