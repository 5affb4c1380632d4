//! `cargo xtask test`: runs the tests that `cargo test --workspace` cannot run, because they need a
//! server or an optional feature.

mod needs;

use std::collections::BTreeSet;
use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command};

use anyhow::Context as _;

pub(crate) use self::needs::{
    ASSEMBLER, CARGO_DENY, GENERATORS, Need, add_to, conda_tool, go_tool,
};
use crate::metadata::Metadata;
use crate::shell;

/// The features that the default build lacks.
pub(crate) const OPTIONAL_FEATURES: &[&str] = &[
    "amqp",
    "azure",
    "gossip",
    "kafka",
    "object-store",
    "otlp",
    "s3",
    "sqs",
    "turbojpeg",
];
/// Packages with tests that need one of these features.
const WITH_FEATURES: &[&str] = &[
    "stanchion",
    "stanchion-brokers",
    "stanchion-limiter",
    CODECS,
    "stanchion-store",
];
/// Package whose feature replaces a codec, so that all its tests run with both.
const CODECS: &str = "stanchion-media";

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    #[command(flatten)]
    suite: Suite,
    /// Test only this package; can be repeated
    #[arg(short, long)]
    package: Vec<String>,
    /// Test all packages, which is the default
    #[arg(long, conflicts_with = "package")]
    workspace: bool,
    /// Run only the tests whose name contains one of these strings, after `--`
    #[arg(last = true)]
    names: Vec<String>,
}

#[derive(Debug, clap::Args)]
#[group(required = true, multiple = false)]
struct Suite {
    /// Run all tests: `cargo test`, and those of `--servers`, `--features` and `--slow`
    #[arg(long)]
    all: bool,
    /// Run the tests of the default build that need a server or another tool, except for the slow
    /// ones
    #[arg(long)]
    servers: bool,
    /// Build all features, and run the tests of the optional ones
    #[arg(long)]
    features: bool,
    /// Run the other tests of a release, which the profile `slow` in .config/nextest.toml selects
    #[arg(long)]
    slow: bool,
    /// Run the tests that start the server, including the drills, against this release binary
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
}

impl Options {
    /// Selects packages as a user of `cargo test` does, because another selection would build our
    /// crates with other features.
    fn selection(&self) -> Vec<String> {
        if self.package.is_empty() {
            return vec!["--workspace".to_owned()];
        }
        let names = self.package.iter();
        names.map(|name| format!("--package={name}")).collect()
    }

    fn packages<'a>(&self, metadata: &'a Metadata) -> anyhow::Result<Vec<&'a str>> {
        if self.package.is_empty() {
            return Ok(metadata.members().map(|package| &*package.name).collect());
        }
        let find = |name: &String| Ok(metadata.package(name)?.name.as_str());
        self.package.iter().map(find).collect()
    }

    /// Keeps a misspelled name from passing. With `--all`, the names may have selected only tests
    /// of `cargo test`.
    fn check_names(&self, tests_run: usize) -> anyhow::Result<()> {
        let is_fine = tests_run > 0 || self.names.is_empty() || self.suite.all;
        anyhow::ensure!(is_fine, "no test of this suite matches {:?}", self.names);
        Ok(())
    }
}

pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let suite = &options.suite;
    let metadata = Metadata::load()?;
    let packages = options.packages(&metadata)?;
    let default_build = options.selection();
    if suite.all {
        let mut test = shell::cargo("test --locked --no-fail-fast");
        shell::run(test.args(&default_build).arg("--").args(&options.names))?;
    }
    let with_servers = suite.all || suite.servers;
    let with_features = suite.all || suite.features;
    let with_slow = suite.all || suite.slow;
    let needs_second_build = with_features || with_slow || suite.binary.is_some();
    let tools = metadata.target_directory.join("tools");
    for need in needs::of(&packages, needs_second_build) {
        need.provide(&tools)?;
    }
    let nextest = Nextest {
        postgres: SharedPostgres::start(&metadata.target_directory)?,
        tools,
        names: &options.names,
        binary: suite
            .binary
            .as_ref()
            .map(fs::canonicalize)
            .transpose()
            .context("cannot find the binary")?,
    };
    if nextest.binary.is_some() {
        // A release has all features, and the tests expect those of their own build.
        let build = build_with_features(&packages).unwrap_or(default_build);
        let tests = nextest.list(&build, &[ALL, BINARY])?;
        anyhow::ensure!(!tests.is_empty(), "no selected test starts the server");
        return nextest.run(&build, &tests.iter().collect::<Vec<_>>());
    }

    let mut ignored = nextest.list(&default_build, &[IGNORED])?;
    if with_servers && std::env::var_os("STANCHION_DATA").is_none() {
        for test in nextest.list(&default_build, &[IGNORED, DATA])? {
            eprintln!("test {test} ... ignored, needs STANCHION_DATA");
            ignored.remove(&test);
        }
    }
    let slow = nextest.list(&default_build, &[IGNORED, SLOW])?;
    // A slow test can need any feature, such as `s3`, without saying so in a `cfg`.
    let needs_features = |test: &String| WITH_FEATURES.contains(&package_of(test));
    let tests = ignored.iter().filter(|test| {
        if slow.contains(*test) {
            with_slow && !needs_features(test)
        } else {
            with_servers
        }
    });
    let first_tests: Vec<&String> = tests.collect();
    let first_result = nextest.run(&default_build, &first_tests);

    let Some(second_build) = build_with_features(&packages).filter(|_| needs_second_build) else {
        return first_result.and(options.check_names(first_tests.len()));
    };
    let in_default_build = nextest.list(&default_build, &[ALL])?;
    let slow_with_features = nextest.list(&second_build, &[ALL, SLOW])?;
    let mut tests = nextest.list(&second_build, &[ALL])?;
    tests.retain(|test| {
        let is_new = !in_default_build.contains(test);
        let is_slow = slow.contains(test) || (is_new && slow_with_features.contains(test));
        let tests_a_feature =
            is_new || package_of(test) == CODECS || (is_slow && names_a_feature(test));
        (with_features && tests_a_feature) || (with_slow && is_slow)
    });
    let second_tests: Vec<&String> = tests.iter().collect();
    nextest.run(&second_build, &second_tests)?;
    first_result.and(options.check_names(first_tests.len() + second_tests.len()))
}

/// Recognizes a test such as `a_backup_can_be_stored_on_s3`.
fn names_a_feature(test: &str) -> bool {
    let mut words = test.split([':', ' ', '_']);
    words.any(|word| OPTIONAL_FEATURES.contains(&word))
}

/// Returns the arguments of Cargo for the second build; `None` if none of the packages needs one.
fn build_with_features(packages: &[&str]) -> Option<Vec<String>> {
    let mut arguments: Vec<String> = WITH_FEATURES
        .iter()
        .filter(|package| packages.contains(package))
        .map(|package| format!("--package={package}"))
        .collect();
    if arguments.is_empty() {
        return None;
    }
    arguments.push("--all-features".to_owned());
    Some(arguments)
}

/// Arguments of `cargo nextest list` that select tests.
const ALL: &str = "--run-ignored=all";
const IGNORED: &str = "--run-ignored=only";
const SLOW: &str = "--profile=slow";
const DATA: &str = "--profile=data";
const BINARY: &str = "--profile=binary";

/// Runs cargo-nextest with the tools and the PostgreSQL server of the tests.
struct Nextest<'a> {
    postgres: SharedPostgres,
    tools: PathBuf,
    /// Parts of the names of the wanted tests; empty for all.
    names: &'a [String],
    /// The server that the tests start instead of the one that Cargo has built.
    binary: Option<PathBuf>,
}

impl Nextest<'_> {
    fn command(&self, action: &str, build: &[String]) -> Command {
        let mut command = shell::cargo(&format!("nextest {action} --locked"));
        shell::isolate(&mut command).args(build);
        needs::add_to(&mut command, &self.tools)
            .env("STANCHION_TEST_POSTGRES", &self.postgres.directory);
        if let Some(binary) = &self.binary {
            command.env("STANCHION_TEST_BINARY", binary);
        }
        command
    }

    /// Builds the tests, and returns a line such as `stanchion::it tls::a_test` for each selected
    /// one.
    fn list(&self, build: &[String], selection: &[&str]) -> anyhow::Result<BTreeSet<String>> {
        let mut command = self.command("list --message-format=oneline --color=never", build);
        let lines = shell::output(command.args(selection).args(self.names))?;
        Ok(lines.lines().map(str::to_owned).collect())
    }

    /// Runs the tests of these lines of [`Nextest::list`].
    fn run(&self, build: &[String], tests: &[&String]) -> anyhow::Result<()> {
        let mut command = self.command("run", build);
        command.args([ALL, "--no-tests=pass", "--filterset=none()"]);
        for (binary, name) in tests.iter().filter_map(|test| test.split_once(' ')) {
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

/// The server of `testkit::Postgres::shared`. It stops when its input is closed, so also if this
/// process is killed.
pub(crate) struct SharedPostgres {
    process: Child,
    /// URL of its empty default database.
    pub(crate) url: String,
    directory: String,
}

impl SharedPostgres {
    pub(crate) fn start(target: &Path) -> anyhow::Result<Self> {
        let mut process = shell::testkit(target, "private-postgres")?.spawn()?;
        let output = BufReader::new(process.stdout.take().context("no output")?);
        let mut lines = output.lines();
        let url = lines.next().context("PostgreSQL has not started")??;
        let directory = lines.nth(1).context("PostgreSQL has not started")??;
        Ok(Self {
            process,
            url,
            directory,
        })
    }
}

impl Drop for SharedPostgres {
    fn drop(&mut self) {
        // `wait` closes the input first.
        let _already_ended = self.process.wait();
    }
}
