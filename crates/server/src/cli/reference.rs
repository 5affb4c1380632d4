//! The sections of `docs/cli.md`, from the definitions of the commands.

use clap::{Arg, Command, CommandFactory as _};

/// Returns a section for each subcommand, at any depth. `path` is the command line up to `parent`.
fn sections(path: &str, parent: &Command) -> String {
    let section = |command: &Command| {
        let path = format!("{path} {}", command.get_name());
        let about = command.get_about().expect("a description");
        let arguments: String = command.get_arguments().map(item).collect();
        let own = format!("\n## `{path}`\n\n{about}.\n\n{arguments}");
        format!("{}\n{}", own.trim_end(), sections(&path, command))
    };
    let visible = parent
        .get_subcommands()
        .filter(|command| !command.is_hide_set());
    visible.map(section).collect()
}

fn item(argument: &Arg) -> String {
    let mut words: Vec<_> = argument
        .get_long()
        .map(|name| format!("--{name}"))
        .into_iter()
        .collect();
    let mut help = argument.get_help().expect("a description").to_string();
    if argument.get_action().takes_values() {
        let names = argument.get_value_names().unwrap_or_default();
        words.extend(names.iter().map(ToString::to_string));
        let values = argument.get_possible_values();
        let values: Vec<_> = values
            .iter()
            .map(|value| format!("`{}`", value.get_name()))
            .collect();
        if !values.is_empty() {
            help = format!("{help}: {}", values.join(", "));
        }
    }
    let defaults = argument.get_default_values().iter();
    let mut notes: Vec<_> = defaults
        .map(|value| format!(" (default `{}`)", value.display()))
        .collect();
    notes.extend(
        argument
            .get_env()
            .map(|variable| format!(" (`${}`)", variable.display())),
    );
    notes.extend(argument.is_required_set().then(|| " (required)".to_owned()));
    format!("* `{}`{}: {help}\n", words.join(" "), notes.concat())
}

#[test]
fn docs_cli_contains_the_generated_reference() {
    let path = &stanchion_testkit::in_repository("docs/cli.md");
    let page = std::fs::read_to_string(path).expect("docs/cli.md");
    let (head, _) = page.split_once("\n## `stanchion ").expect("the sections");
    let fresh = format!("{head}{}", sections("stanchion", &super::Cli::command()));
    if std::env::var_os("STANCHION_BLESS").is_some() {
        std::fs::write(path, &fresh).expect("writable");
    } else {
        assert_eq!(page, fresh, "run the test with STANCHION_BLESS=1");
    }
}
