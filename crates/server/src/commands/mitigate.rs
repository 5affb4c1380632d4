mod output;

use std::process::ExitCode;
use std::time::Duration;

use clap::{ArgGroup, Args, Subcommand};
use reqwest::{Method, StatusCode, Url};
use serde_json::{Value, json};
use stanchion_guard::{Name, Scope, Switch};

use super::Session;
use super::key::parse_lifetime;
use super::servers::{self, Response, Servers};

/// Start, end and list time-limited mitigations on running servers
///
/// The server that receives a change passes it on to all others through the database. If the
/// database is unavailable, repeat --server for each server.
#[derive(Debug, Args)]
#[command(
    after_help = "Example: stanchion mitigate start no-search --disable search --ttl 10m --reason 'slow database'"
)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
    /// Server URL; can be repeated. Defaults to the configured server
    #[arg(long, global = true, value_name = "URL", value_parser = servers::parse_url)]
    server: Vec<Url>,
    /// API key with the scope ops
    #[arg(long, global = true, env = "STANCHION_KEY", hide_env_values = true)]
    key: Option<String>,
    /// Name for the audit trail
    #[arg(long, global = true, env = "USER")]
    author: Option<String>,
    /// Print JSON: one line for each server
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Start or replace a mitigation
    #[command(
        after_help = "Example: stanchion mitigate start crawler --limit client:203.0.113.7 --rate 5 --ttl 1h --reason crawler"
    )]
    Start(Start),
    /// End a mitigation early
    #[command(after_help = "Example: stanchion mitigate end no-search")]
    End {
        /// Name of the mitigation
        name: Name,
        /// Reason for the audit trail
        #[arg(long)]
        reason: Option<String>,
    },
    /// List the mitigations in effect, and the rejected requests by class
    #[command(after_help = "Example: stanchion mitigate list")]
    List,
    /// List the switches
    #[command(after_help = "Example: stanchion mitigate switches")]
    Switches,
    /// Print the latest 50 audit trail entries
    #[command(after_help = "Example: stanchion mitigate history")]
    History,
}

#[derive(Debug, Args)]
#[command(group = ArgGroup::new("effect").required(true))]
struct Start {
    /// Name of the mitigation
    name: Name,
    /// Switch to disable: search, renditions, imports, sort-popular, queue.NAME, source.NAME or
    /// webhook.NAME
    #[arg(long, value_name = "SWITCH", group = "effect")]
    disable: Option<Switch>,
    /// Switch to enable: stale-reads or read-only
    #[arg(long, value_name = "SWITCH", group = "effect")]
    enable: Option<Switch>,
    /// Requests to limit: class:NAME, 'route:METHOD PATH', client:ADDRESS, keyless:ADDRESS,ADDRESS
    /// or key:ID
    #[arg(long, value_name = "SCOPE", group = "effect", requires = "rate")]
    limit: Option<Scope>,
    /// Requests per second that each server admits; 0 rejects all
    #[arg(long, value_name = "N", conflicts_with_all = ["disable", "enable"])]
    rate: Option<u32>,
    /// Time to live, such as 90s, 10m or 2h
    #[arg(long, value_parser = parse_lifetime)]
    ttl: Duration,
    /// Reason for the audit trail
    #[arg(long)]
    reason: String,
    /// Only print how many requests in the last minute the mitigation would have affected
    #[arg(long)]
    dry_run: bool,
}

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let servers = Servers::new(arguments.server, arguments.key, &session.config.server)?;
    let author = arguments.author.as_deref().filter(|name| !name.is_empty());
    let get = |path| servers.send(Method::GET, path, &[], None);
    let (responses, text): (_, fn(&Value) -> Vec<String>) = match &arguments.action {
        Action::Start(new) => (start(&servers, new, author).await, output::result),
        Action::End { name, reason } => (
            end(&servers, name, author, reason.as_deref()).await,
            output::result,
        ),
        Action::List => (get("mitigations").await, output::mitigations),
        Action::Switches => (get("switches").await, output::switches),
        Action::History => (get("mitigation-history").await, output::history),
    };
    output::print_all(&responses, (!arguments.json).then_some(text))
}

async fn start(servers: &Servers, new: &Start, author: Option<&str>) -> Vec<Response> {
    let switch = new.disable.as_ref().or(new.enable.as_ref());
    let body = json!({
        "switch": switch, "enabled": switch.map(|_| new.enable.is_some()),
        "scope": new.limit, "requests_per_second": new.rate,
        "ttl_seconds": new.ttl.as_secs(), "reason": new.reason, "author": author,
    });
    let path = format!("mitigations/{}", new.name);
    let query = [("dry_run", new.dry_run.then_some("true"))];
    servers.send(Method::PUT, &path, &query, Some(&body)).await
}

async fn end(
    servers: &Servers,
    name: &Name,
    author: Option<&str>,
    reason: Option<&str>,
) -> Vec<Response> {
    let path = format!("mitigations/{name}");
    let query = [("author", author), ("reason", reason)];
    let mut responses = servers.send(Method::DELETE, &path, &query, None).await;
    // A server can learn of the end through the database before its own request arrives.
    if responses.iter().any(Response::is_success) {
        responses.retain(|response| {
            response.status != Some(StatusCode::NOT_FOUND) || response.body["detail"].is_null()
        });
    }
    responses
}
