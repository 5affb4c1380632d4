//! The command line and its exit codes.

use std::io::ErrorKind;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::LazyLock;
use std::time::Duration;

use anyhow::Context as _;
use clap::{CommandFactory as _, Parser, Subcommand};
use stanchion_images::sandbox;
use stanchion_kernel::settings::redact;
use stanchion_ops::telemetry::Telemetry;

use crate::commands::health::Target;
use crate::commands::signals::until_signal;
use crate::commands::{self, Session};
use crate::config::{Config, Draft};
use crate::{demo, permissions};

/// Timeout for blocked threads at the end of the process.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// Optional features, and whether this build has them.
const FEATURES: [(&str, bool); 8] = [
    ("amqp", cfg!(feature = "amqp")),
    ("azure", cfg!(feature = "azure")),
    ("gossip", cfg!(feature = "gossip")),
    ("kafka", cfg!(feature = "kafka")),
    ("otlp", cfg!(feature = "otlp")),
    ("s3", cfg!(feature = "s3")),
    ("sqs", cfg!(feature = "sqs")),
    ("turbojpeg", cfg!(feature = "turbojpeg")),
];

/// Output of `--version`. `cargo xtask dist` sets the commit; reading it from git would rebuild the
/// binary after each commit.
static VERSION: LazyLock<String> = LazyLock::new(|| {
    let commit = option_env!("STANCHION_COMMIT").unwrap_or("unknown");
    let features = FEATURES.map(|(name, has)| format!("{}{name}", if has { '+' } else { '-' }));
    let version = stanchion_store::Release::current();
    let features = features.join(" ");
    let mut text = format!("{version}\ncommit: {commit}\nfeatures: {features}");
    if let Some(note) = development_note() {
        text.push_str(&format!("\nbuild: {note}"));
    }
    text
});

/// Returns the warning with which an unoptimized build introduces itself, so that it is neither
/// measured nor deployed by mistake.
pub(crate) fn development_note() -> Option<&'static str> {
    let note = "development, several times slower than `cargo build --release`";
    (env!("STANCHION_OPT_LEVEL") == "0").then_some(note)
}

/// A product-catalog backend that stays up.
#[derive(Debug, Parser)]
#[command(
    version = VERSION.as_str(),
    after_help = "Exit codes: 0 success, 1 failure, 2 invalid command line.\n\
                  Example: stanchion serve --demo"
)]
struct Cli {
    /// Configuration file (TOML); an environment variable such as STANCHION_SECTION__KEY overrides
    /// a setting
    #[arg(long, global = true, value_name = "FILE", env = "STANCHION_CONFIG")]
    config: Option<PathBuf>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Audit(commands::audit::Arguments),
    Backup(commands::backup::Arguments),
    Cache(commands::cache::Arguments),
    Completions(commands::completions::Arguments),
    Drill(commands::drill::Arguments),
    Events(commands::events::Arguments),
    Export(commands::export::Arguments),
    Health(commands::health::Arguments),
    Import(commands::import::Arguments),
    Investigate(commands::investigate::Arguments),
    Jobs(commands::jobs::Arguments),
    Key(commands::key::Arguments),
    Media(commands::media::Arguments),
    Migrate(commands::migrate::Arguments),
    Mitigate(commands::mitigate::Arguments),
    People(commands::people::Arguments),
    /// Render an image for a worker process, which sends the request on standard input
    #[command(hide = true)]
    Render,
    Restore(commands::restore::Arguments),
    Serve(commands::serve::Arguments),
    Work(commands::work::Arguments),
}

/// Parses the command line and runs the command.
///
/// Returns the exit code: 0 on success, 1 on failure, 2 for an invalid command line.
pub fn run() -> ExitCode {
    permissions::restrict_new_files();
    let cli = Cli::parse();
    match run_command(cli) {
        Ok(code) => code,
        Err(error) if is_broken_pipe(&error) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("stanchion: {}", redact(&describe(&error)));
            ExitCode::FAILURE
        }
    }
}

/// Joins an error and its causes. A cause at the end of the message before it is not repeated.
fn describe(error: &anyhow::Error) -> String {
    let mut text = error.to_string();
    for cause in error.chain().skip(1).map(ToString::to_string) {
        if !text.ends_with(&cause) {
            text = format!("{text}: {cause}");
        }
    }
    text
}

fn run_command(cli: Cli) -> anyhow::Result<ExitCode> {
    // The sandbox must be set up before the process has threads.
    if let Command::Render = cli.command {
        return render();
    }
    // Shells run this at their start, when the configuration may be missing.
    if let Command::Completions(arguments) = &cli.command {
        return commands::completions::run(arguments, Cli::command());
    }
    // TLS needs one cryptography provider per process. A second installation fails without an
    // effect.
    let _ = rustls::crypto::ring::default_provider().install_default();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .context("cannot start the runtime")?;
    let result = runtime.block_on(async {
        // A health check has no logs. It reads the configuration only if it has no URL.
        if let Command::Health(arguments) = &cli.command {
            return commands::health::run(arguments, || health_target(&cli, arguments.pid)).await;
        }
        let session = Session::new(load(cli.config.as_deref(), &cli.command)?, cli.config);
        let telemetry = Telemetry::install(&session.config.telemetry, session.clock.clone())?;
        for warning in &session.config.warnings {
            tracing::warn!("{warning}");
        }
        let handles_signals = matches!(cli.command, Command::Serve(_) | Command::Work(_));
        let command = dispatch(cli.command, &session, &telemetry);
        let result = if handles_signals {
            command.await
        } else {
            until_signal(command).await
        };
        session.end().await;
        telemetry.stop();
        result
    });
    // A thread that waits for standard input does not end.
    runtime.shutdown_timeout(SHUTDOWN_TIMEOUT);
    result
}

fn render() -> anyhow::Result<ExitCode> {
    sandbox::run()?;
    Ok(ExitCode::SUCCESS)
}

async fn dispatch(
    command: Command,
    session: &Session,
    telemetry: &Telemetry,
) -> anyhow::Result<ExitCode> {
    let result = match command {
        Command::Audit(arguments) => commands::audit::run(arguments, session).await,
        Command::Backup(arguments) => commands::backup::run(arguments, session).await,
        Command::Cache(arguments) => commands::cache::run(arguments, session).await,
        Command::Completions(arguments) => commands::completions::run(&arguments, Cli::command()),
        Command::Drill(arguments) => commands::drill::run(arguments, session).await,
        Command::Events(arguments) => commands::events::run(arguments, session).await,
        Command::Export(arguments) => commands::export::run(arguments, session).await,
        Command::Health(arguments) => {
            commands::health::run(&arguments, || Ok(Target::Server(session.config.clone()))).await
        }
        Command::Import(arguments) => commands::import::run(arguments, session).await,
        Command::Investigate(arguments) => commands::investigate::run(arguments, session).await,
        Command::Jobs(arguments) => commands::jobs::run(arguments, session).await,
        Command::Key(arguments) => commands::key::run(arguments, session).await,
        Command::Media(arguments) => commands::media::run(arguments, session).await,
        Command::Migrate(arguments) => commands::migrate::run(arguments, session).await,
        Command::Mitigate(arguments) => commands::mitigate::run(arguments, session).await,
        Command::People(arguments) => commands::people::run(arguments, session).await,
        Command::Render => render(),
        Command::Restore(arguments) => commands::restore::run(arguments, session).await,
        Command::Serve(arguments) => commands::serve::run(arguments, session, telemetry).await,
        Command::Work(arguments) => commands::work::run(arguments, session, telemetry).await,
    };
    session.acknowledge(result).await
}

/// Finds out how to check the process `pid`. Without one, or if it is another program such as a
/// shell, the configured server is checked.
fn health_target(own: &Cli, pid: Option<u32>) -> anyhow::Result<Target> {
    let other = pid.map(command_line).transpose()?.flatten();
    let cli = other.as_ref().unwrap_or(own);
    let config = || load(cli.config.as_deref(), &cli.command);
    Ok(match &cli.command {
        Command::Health(_) | Command::Serve(_) => Target::Server(config()?),
        Command::Work(arguments) => Target::Worker(config()?, arguments.metrics_listen),
        _ => Target::Task,
    })
}

/// Parses the command line of another process. It may start with an init program, as in
/// `docker-init -- stanchion work`.
fn command_line(pid: u32) -> anyhow::Result<Option<Cli>> {
    let path = format!("/proc/{pid}/cmdline");
    let line = std::fs::read_to_string(&path).with_context(|| format!("cannot read {path}"))?;
    let words = line.split_terminator('\0');
    let words = words.skip_while(|word| !word.ends_with("stanchion"));
    Ok(Cli::try_parse_from(words).ok())
}

/// Loads the configuration from the file, the environment and the flags.
fn load(path: Option<&std::path::Path>, command: &Command) -> anyhow::Result<Config> {
    let mut draft = Draft::default();
    if let Some(path) = path {
        let shown = path.display().to_string();
        let text = std::fs::read_to_string(path)
            .with_context(|| format!("cannot read the configuration file {shown}"))?;
        draft = draft.file(&shown, &text);
        if draft.has_secret() && permissions::is_public(path) {
            draft = draft.warning(
                shown,
                "it contains a password or a secret, and every local user can read it: run `chmod 600`",
            );
        }
    }
    let variables = std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)));
    draft = draft.environment(variables);
    if let Command::Serve(arguments) = command
        && let Some(address) = &arguments.listen
    {
        draft = draft.flag("--listen", "server.listen", address);
    }
    let mut config = draft.finish()?;
    if let Command::Serve(arguments) = command {
        config.fit_timeouts();
        if arguments.demo {
            demo::receiver::allow_own_machine(&mut config);
        }
    }
    Ok(config)
}

/// Whether the reader of the output has closed it, as `head` does. This is not a failure.
fn is_broken_pipe(error: &anyhow::Error) -> bool {
    error.chain().any(|cause| {
        let cause = cause.downcast_ref::<std::io::Error>();
        cause.is_some_and(|cause| cause.kind() == ErrorKind::BrokenPipe)
    })
}

#[cfg(test)]
mod tests {
    use clap::{Command, CommandFactory as _};

    use super::Cli;

    fn check(command: &Command) {
        let help = command.get_after_help().map(ToString::to_string);
        let has_example = help.is_some_and(|help| help.contains("Example: stanchion "));
        assert!(has_example, "{} has no example", command.get_name());
        let name = command.get_name();
        assert!(command.get_about().is_some(), "{name} has no description");
        for argument in command.get_arguments() {
            let id = argument.get_id();
            assert!(argument.get_help().is_some(), "{name} {id} has no help");
        }
        let commands = command.get_subcommands();
        commands
            .filter(|command| !command.is_hide_set())
            .for_each(check);
    }

    #[test]
    fn the_help_of_every_command_has_descriptions_and_an_example() {
        let cli = Cli::command();
        cli.clone().debug_assert();
        check(&cli);
    }
}
