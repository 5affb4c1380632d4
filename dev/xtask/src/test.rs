//! `cargo xtask test`: runs the tests that `cargo test --workspace` cannot run, because they need a server or an optional feature.

mod needs;

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::Child;

use anyhow::Context as _;

pub(crate) use self::needs::{ASSEMBLER, CARGO_DENY, GENERATORS, add_to, conda_tool};
use crate::metadata::Metadata;
use crate::shell;

/// Packages with features that the default build lacks. Their ignored tests run with all features.
const WITH_FEATURES: &[&str] = &[
    "stanchion",
    "stanchion-brokers",
    "stanchion-limiter",
    "stanchion-media",
    "stanchion-store",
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
    /// Run the tests whose name starts with `slow_`
    #[arg(long)]
    slow: bool,
}

impl Options {
    /// Selects packages as a user of `cargo test` does, because another selection would build our crates with other features.
    fn selection(&self) -> Vec<&str> {
        match &self.package {
            Some(name) => vec!["--package", name],
            None => vec!["--workspace"],
        }
    }
}

impl Suite {
    fn contains(&self, test: &str) -> bool {
        self.all
            || self.slow
                == test
                    .rsplit(':')
                    .next()
                    .is_some_and(|name| name.starts_with("slow_"))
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
    let tools = metadata.target_directory.join("tools");
    for need in needs::of(&packages, !options.suite.servers) {
        need.provide(&tools)?;
    }
    let postgres = SharedPostgres::start(&metadata.target_directory)?;
    let nextest = |action: &str, build: &[&str]| {
        let mut command = shell::cargo(&format!("nextest {action} --locked"));
        shell::isolate(&mut command).args(build);
        needs::add_to(&mut command, &tools).env("STANCHION_TEST_POSTGRES", &postgres.directory);
        command
    };
    let list = |build: &[&str], ignored: &str| -> anyhow::Result<BTreeSet<String>> {
        let mut command = nextest("list", build);
        command.args(["--message-format=oneline", "--run-ignored", ignored]);
        let lines = shell::output(command.args(&options.names))?;
        Ok(lines.lines().map(str::to_owned).collect())
    };
    let run = |build: &[&str], tests: Vec<&String>| {
        let mut command = nextest("run", build);
        command.args(["--run-ignored=all", "--no-tests=pass", "--filterset=none()"]);
        let tests = tests.into_iter().filter_map(|test| test.split_once(' '));
        for (binary, name) in tests.filter(|(_, name)| options.suite.contains(name)) {
            command.arg(format!("--filterset=binary_id(={binary}) & test(={name})"));
        }
        shell::run_as(
            &format!("cargo nextest run {}", build.join(" ")),
            &mut command,
        )
    };

    let done = list(&default_build, "default")?;
    let ignored = list(&default_build, "only")?;
    let is_plain = |test: &&String| !WITH_FEATURES.contains(&package_of(test));
    let plain = run(&default_build, ignored.iter().filter(is_plain).collect());
    let featured = packages
        .into_iter()
        .filter(|name| WITH_FEATURES.contains(name));
    let mut full_build: Vec<_> = featured.flat_map(|name| ["--package", name]).collect();
    if full_build.is_empty() {
        return plain;
    }
    full_build.push("--all-features");
    let is_new = |test: &&String| !done.contains(*test) || package_of(test) == CODECS;
    let all = list(&full_build, "all")?;
    run(&full_build, all.iter().filter(is_new).collect()).and(plain)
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
