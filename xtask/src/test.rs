//! `cargo xtask test`: runs the tests. `--all` adds the tests that need servers, and all features. `--servers` runs only
//! those.

mod needs;

use std::path::Path;
use std::process::Command;

pub(crate) use self::needs::Need;
use crate::metadata::Metadata;
use crate::shell;

/// Programs that only `--all` starts. A test that starts one has its name in its path, for example `postgres::a_lost_connection…`.
///
/// `testkit` refuses to start a server in a run without `--all`, so a test with a wrong name fails.
const SERVERS: &[&str] = &[
    "postgres", "redis", "sentinel", "envoy", "s3", "azure", "programs",
];

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Include the tests that need PostgreSQL, Redis, Envoy or other programs, and build all features
    #[arg(long)]
    all: bool,
    /// Only the tests that `--all` adds, with all features
    #[arg(long, conflicts_with = "all")]
    servers: bool,
    /// Test only this package
    #[arg(short, long)]
    package: Option<String>,
    /// Arguments for the test binaries, after `--`
    #[arg(last = true)]
    rest: Vec<String>,
}

pub(crate) fn run(options: &Options) -> anyhow::Result<()> {
    let mut command = shell::cargo();
    command.args(["test", "--locked", "--no-fail-fast"]);
    match &options.package {
        Some(name) => command.args(["--package", name]),
        None => command.arg("--workspace"),
    };
    announce_data();
    if options.all || options.servers {
        prepare(options, &mut command)?;
        command.arg("--");
        command.args(SERVERS.iter().filter(|_| options.servers));
    } else {
        command.env("STANCHION_TEST_SERVERS", "none").arg("--");
        command.args(SERVERS.iter().flat_map(|name| ["--skip", name]));
    }
    shell::run(command.args(&options.rest))
}

/// Installs the programs that the tests start, and adds them to the environment of the command.
fn prepare(options: &Options, command: &mut Command) -> anyhow::Result<()> {
    let metadata = Metadata::load()?;
    let packages: Vec<&str> = match &options.package {
        Some(name) => vec![metadata.package(name)?.name.as_str()],
        None => {
            let members = metadata.members();
            members.map(|package| package.name.as_str()).collect()
        }
    };
    let tools = metadata.target_directory.join("tools");
    for need in needs::of(&packages) {
        need.provide(&tools)?;
    }
    command.arg("--all-features");
    command.env("PATH", path_with(&tools)?);
    command.env("STANCHION_JDBC_JAR", needs::jdbc_driver(&tools));
    command.env(
        "STANCHION_OPENAPI_GENERATOR_JAR",
        needs::openapi_generator(&tools),
    );
    command.env("STANCHION_NODE_MODULES", tools.join("node_modules"));
    Ok(())
}

fn announce_data() {
    match std::env::var_os("STANCHION_DATA") {
        Some(folder) => eprintln!("STANCHION_DATA: {}", Path::new(&folder).display()),
        None => eprintln!("STANCHION_DATA is not set: the tests generate their input"),
    }
}

fn path_with(tools: &Path) -> anyhow::Result<std::ffi::OsString> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    let ours = [tools.join("bin"), tools.join("node_modules/.bin")];
    let folders = ours.into_iter().chain(std::env::split_paths(&path));
    Ok(std::env::join_paths(folders)?)
}
