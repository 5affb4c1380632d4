//! Runs other tools: prints the command line first and checks the exit status.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::LazyLock;

use anyhow::{Context as _, bail};

/// Root directory of the workspace.
///
/// It is read at run time, because Cargo does not compile this binary again when the checkout has
/// moved.
pub(crate) fn root() -> &'static Path {
    static PACKAGE: LazyLock<PathBuf> = LazyLock::new(|| {
        let directory = std::env::var_os("CARGO_MANIFEST_DIR");
        directory.expect("`cargo xtask` sets this variable").into()
    });
    PACKAGE.ancestors().nth(2).unwrap_or(&PACKAGE)
}

/// A `cargo` command in the root directory, with the environment of a user's shell. Spaces separate
/// the `arguments`.
///
/// The variables that cargo sets for this binary are removed, because build scripts would run again
/// for each change of them.
pub(crate) fn cargo(arguments: &str) -> Command {
    let mut command = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    command.current_dir(root()).args(arguments.split(' '));
    for (name, _) in std::env::vars_os() {
        let text = name.to_string_lossy();
        if text.starts_with("CARGO_PKG_") || text.starts_with("CARGO_MANIFEST_") {
            command.env_remove(&name);
        }
    }
    command
}

/// Builds a binary of testkit in the build directory `target`, and returns its command with piped
/// input and output.
///
/// We run testkit instead of importing it, so that `cargo xtask` does not have to compile its
/// SQLite, TLS and HTTP dependencies.
pub(crate) fn testkit(target: &Path, name: &str) -> anyhow::Result<Command> {
    let mut build = cargo("test --locked --quiet --no-run --package stanchion-testkit");
    run(&mut build)?;
    let mut command = Command::new(target.join("debug").join(name));
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    Ok(command)
}

/// Keeps a developer's own settings for Stanchion, databases and clouds away from a command that
/// runs tests or examples.
///
/// The proxy stays for downloads, but tools such as curl and Python must not send their requests
/// for our private servers there.
pub(crate) fn isolate(command: &mut Command) -> &mut Command {
    for (name, _) in std::env::vars_os() {
        if is_setting(&name.to_string_lossy()) {
            command.env_remove(name);
        }
    }
    let given = std::env::var("no_proxy").or_else(|_| std::env::var("NO_PROXY"));
    let direct = format!("localhost,127.0.0.1,::1,{}", given.unwrap_or_default());
    command.envs(["no_proxy", "NO_PROXY"].map(|name| (name, direct.trim_end_matches(','))))
}

fn is_setting(name: &str) -> bool {
    match name.strip_prefix("STANCHION_") {
        // The other variables with this prefix belong to the tests, such as `STANCHION_DATA`.
        Some(rest) => rest.contains("__") || rest == "CONFIG" || rest.starts_with("KEY"),
        None => ["PG", "AWS_", "AZURE_", "OTEL_", "RUST_LOG"]
            .iter()
            .any(|prefix| name.starts_with(prefix)),
    }
}

/// Prints the command and runs it. An exit status other than 0 is an error.
pub(crate) fn run(command: &mut Command) -> anyhow::Result<()> {
    run_as(&line(command), command)
}

/// Like [`run`], but prints `line` instead of a command that is too long to read.
pub(crate) fn run_as(line: &str, command: &mut Command) -> anyhow::Result<()> {
    eprintln!("$ {line}");
    let status = command
        .status()
        .with_context(|| format!("cannot start {line}"))?;
    if !status.success() {
        bail!("{line}: {status}");
    }
    Ok(())
}

/// Runs the command and returns its standard output. An exit status other than 0 is an error.
pub(crate) fn output(command: &mut Command) -> anyhow::Result<String> {
    let line = line(command);
    let output = command
        .stdin(Stdio::null())
        .stderr(Stdio::inherit())
        .output()
        .with_context(|| format!("cannot start {line}"))?;
    if !output.status.success() {
        bail!("{line}: {}", output.status);
    }
    String::from_utf8(output.stdout).with_context(|| format!("{line}: the output is not UTF-8"))
}

/// Runs git in the root directory, and returns its standard output.
pub(crate) fn git(arguments: &[&str]) -> anyhow::Result<String> {
    output(Command::new("git").args(arguments).current_dir(root()))
}

/// Returns whether the command starts and exits with status 0. Its output is discarded.
pub(crate) fn succeeds(command: &mut Command) -> bool {
    command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status()
        .is_ok_and(|status| status.success())
}

fn line(command: &Command) -> String {
    let name = Path::new(command.get_program())
        .file_name()
        .unwrap_or_default();
    std::iter::once(name)
        .chain(command.get_args())
        .map(|word| word.to_string_lossy())
        .collect::<Vec<_>>()
        .join(" ")
}
