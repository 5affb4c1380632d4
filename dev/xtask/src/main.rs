//! Development tasks of the workspace, each a subcommand of `cargo xtask`.

mod affected;
mod book;
mod compatibility;
mod deny;
mod dist;
mod fuzz;
mod lab;
mod metadata;
mod openapi;
#[cfg(test)]
mod profiles;
mod protobuf;
mod shell;
mod soak;
mod test;
mod tidy;
mod violation;
mod walk;
mod workflows;

use std::process::ExitCode;

use clap::{Parser, Subcommand};

#[derive(Debug, Parser)]
#[command(
    name = "cargo xtask",
    about = "Development tasks of the Stanchion workspace"
)]
struct Arguments {
    #[command(subcommand)]
    task: Task,
}

#[derive(Debug, Subcommand)]
enum Task {
    /// Run the tests that need servers or optional features, and install what they need
    Test(test::Options),
    /// Print the packages that the changes since a commit can affect, as options of Cargo
    Affected(affected::Options),
    /// Install the tools that a build with all features needs
    BuildTools,
    /// Check the project rules that no lint can check
    Tidy,
    /// Build the handbook into target/book, and check its links
    Book,
    /// Check the workflows of GitHub Actions with actionlint
    Workflows,
    /// Check the licenses and sources of the dependencies
    Deny,
    /// Check the dependencies for known vulnerabilities, before a release; needs internet access
    Advisories,
    /// Build the release archive with all features, the licenses and a bill of materials
    Dist(dist::Options),
    /// Print the licenses of all packages in the binary, for a container image
    Notices(dist::NoticesOptions),
    /// Start the demo and run the example commands twice
    Walk(walk::Options),
    /// Run a cargo command in the workspace of the benchmarks
    Lab(lab::Options),
    /// Update docs/openapi.json from the handlers, and the clients from it
    Openapi,
    /// Check docs/openapi.json for changes that break the clients of a release
    Breaking,
    /// Record this commit as a release, with a sample shop for the upgrade tests; needs PostgreSQL
    Freeze,
    /// Generate the messages of the gRPC service from `messages.proto`
    Protobuf,
    /// Run the long versions of tests and benchmarks
    Soak(soak::Options),
    /// Fuzz one parser of untrusted input
    Fuzz(fuzz::Options),
}

fn main() -> ExitCode {
    let outcome = match Arguments::parse().task {
        Task::Test(options) => test::run(&options),
        Task::Affected(options) => affected::run(&options),
        Task::BuildTools => dist::install_build_tools(),
        Task::Tidy => tidy::run(),
        Task::Book => book::run(),
        Task::Workflows => workflows::run(),
        Task::Deny => deny::run(),
        Task::Advisories => deny::advisories(),
        Task::Dist(options) => dist::run(&options),
        Task::Notices(options) => dist::print_notices(&options),
        Task::Walk(options) => walk::run(&options),
        Task::Lab(options) => lab::run(&options),
        Task::Openapi => openapi::run(),
        Task::Breaking => compatibility::find_breaking_changes(),
        Task::Freeze => compatibility::freeze(),
        Task::Protobuf => protobuf::run(),
        Task::Soak(options) => soak::run(&options),
        Task::Fuzz(options) => fuzz::run(&options),
    };
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Names of all tasks, for the rule that checks the commands in the documents.
fn tasks() -> Vec<String> {
    let command = <Arguments as clap::CommandFactory>::command();
    command
        .get_subcommands()
        .map(|task| task.get_name().to_owned())
        .collect()
}
