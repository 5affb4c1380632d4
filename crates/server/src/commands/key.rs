use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context as _, bail, ensure};
use clap::{Args, Subcommand};
use serde_json::{Value, json};
use stanchion_kernel::Uuid;
use stanchion_store::Store;
use stanchion_web::auth::{ApiKey, NameSet, Scope};
use stanchion_web::keys::{KeyRecord, Keys, NewKey, Revocation};

use super::{Session, print, print_json, table};
use crate::{database, secret};

/// Create, list and revoke API keys
#[derive(Debug, Args)]
#[command(
    after_help = "Example: stanchion key create --name shop --scopes catalog:read --expires 30d"
)]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
    /// Print JSON
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Create an API key and print it
    #[command(
        after_help = "Example: stanchion key create --name shop --scopes catalog:read,stock:write"
    )]
    Create {
        /// Name of the key, 1 to 100 characters
        #[arg(long, value_parser = parse_name)]
        name: String,
        /// Scopes of the key, separated by commas
        #[arg(long, value_delimiter = ',', required = true)]
        scopes: Vec<Scope>,
        /// Queues to which the key is limited, separated by commas; by default the key can use all
        /// queues
        #[arg(long, value_delimiter = ',')]
        queues: Option<Vec<String>>,
        /// Rate limits to which the key is restricted, separated by commas; by default the key can
        /// use all limits
        #[arg(long, value_delimiter = ',')]
        limits: Option<Vec<String>>,
        /// Lifetime, such as 90s, 15m, 12h or 30d; by default the key does not expire
        #[arg(long, value_parser = parse_lifetime)]
        expires: Option<Duration>,
    },
    /// List all keys, newest first
    #[command(after_help = "Example: stanchion key list --json")]
    List,
    /// Revoke a key; running servers reject it within a second
    #[command(
        after_help = "Example: stanchion key revoke 01973c1e-5a0b-7c3e-9f0e-6d2b8a4c1f57 --descendants"
    )]
    Revoke {
        /// Id of the key, as printed by `key list`
        id: Uuid,
        /// Also revoke the keys that it created, directly or through other keys
        #[arg(long)]
        descendants: bool,
        /// Leave the keys that it created valid; if there are any, this or --descendants is
        /// required
        #[arg(long, conflicts_with = "descendants")]
        keep_descendants: bool,
    },
    /// Switch the database to the configured `auth.secret` after the old one has leaked or been
    /// lost; then restart all servers and workers
    #[command(after_help = "Example: stanchion key adopt-secret --revoke-keys")]
    AdoptSecret {
        /// Revoke all API keys, since they cannot work with a new secret; required if any exist
        #[arg(long)]
        revoke_keys: bool,
    },
}

/// Number of keys in one query.
const PAGE: u32 = 200;

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let store = match arguments.action {
        Action::AdoptSecret { .. } => database::open_with_any_secret(session).await?,
        _ => database::open(session).await?,
    };
    if !matches!(arguments.action, Action::List) {
        session.replicate_at_end(&store);
    }
    let keys = Keys::new(&store, session.ids.clone());
    match arguments.action {
        Action::Create {
            name,
            scopes,
            queues,
            limits,
            expires,
        } => {
            let scopes = scopes.iter().map(Scope::to_string).collect();
            let queues = queues.as_deref().map(NameSet::queues).transpose();
            let limits = limits.as_deref().map(NameSet::limits).transpose();
            let new = NewKey {
                name,
                scopes,
                queues: queues.context("invalid `--queues`")?.unwrap_or_default(),
                limits: limits.context("invalid `--limits`")?.unwrap_or_default(),
                expires_in: expires,
                created_by: None,
            };
            create(&keys, new, arguments.json).await?;
        }
        Action::List if arguments.json => {
            for record in all(&keys).await? {
                print_json(&view(&record))?;
            }
        }
        Action::List => table::print(all(&keys).await?.iter().map(row))?,
        Action::AdoptSecret { revoke_keys } => {
            adopt_secret(&store, &keys, revoke_keys, arguments.json).await?;
        }
        Action::Revoke {
            id,
            descendants,
            keep_descendants,
        } => {
            let choice = (descendants || keep_descendants).then_some(descendants);
            revoke(&keys, id, choice, arguments.json).await?;
        }
    }
    Ok(ExitCode::SUCCESS)
}

async fn create(keys: &Keys, new: NewKey, json: bool) -> anyhow::Result<()> {
    let made = keys.create(new).await?;
    let id = made.record.id;
    let key = ApiKey {
        id,
        secret: made.secret,
    };
    if json {
        return print_json(&json!({ "id": id, "key": key.to_string() }));
    }
    print(format_args!(
        "id   {id}\nkey  {key}\nStore the key now: it cannot be printed again."
    ))?;
    Ok(())
}

async fn revoke(
    keys: &Keys,
    id: Uuid,
    with_descendants: Option<bool>,
    json: bool,
) -> anyhow::Result<()> {
    let (revoked, valid) = match keys.revoke_as_chosen(id, with_descendants, None).await? {
        Revocation::Done {
            revoked,
            valid_descendants,
        } => (revoked, valid_descendants),
        Revocation::NeedsChoice(descendants) => {
            if !json {
                table::print(descendants.iter().map(row))?;
            }
            bail!(
                "nothing was revoked, because key {id} has created other keys; add `--descendants` to revoke them too, \
                 as after a leak, or `--keep-descendants` to keep them valid"
            );
        }
    };
    if revoked == 0 && valid.is_empty() {
        bail!("cannot revoke key {id}: it does not exist or is already revoked");
    }
    if revoked == 0 {
        bail!("key {id} is already revoked; `--descendants` revokes the keys that it created");
    }
    if json {
        let valid: Vec<_> = valid.iter().map(view).collect();
        return print_json(&json!({ "revoked": id, "keys": revoked, "valid_descendants": valid }));
    }
    match revoked {
        1 => print(format_args!("revoked {id}"))?,
        _ => print(format_args!(
            "revoked {revoked} keys: {id} and its descendants"
        ))?,
    }
    if !valid.is_empty() {
        print(
            "These keys were created by it and are still valid; `--descendants` revokes them too:",
        )?;
    }
    Ok(table::print(valid.iter().map(row))?)
}

/// Revokes the keys first, so that an interrupted change can be repeated.
async fn adopt_secret(store: &Store, keys: &Keys, revoke: bool, json: bool) -> anyhow::Result<()> {
    let changes = secret::matches(store).await? != Some(true);
    let mut revoked = all(keys).await?;
    revoked.retain(|key| changes && key.revoked_at.is_none());
    let count = revoked.len();
    ensure!(
        revoke || count == 0,
        "changing the secret invalidates all API keys ({count} not revoked): confirm with `--revoke-keys`"
    );
    for key in &revoked {
        keys.revoke(key.id, None).await?;
    }
    if changes {
        secret::replace(store).await?;
    }
    if json {
        return print_json(&json!({ "changed": changes, "keys": count }));
    }
    Ok(print(if changes {
        format!(
            "changed the secret and revoked {count} keys; restart all servers and workers with it"
        )
    } else {
        "the database already has this secret; no key was revoked".to_owned()
    })?)
}

/// Reads all keys, newest first.
async fn all(keys: &Keys) -> anyhow::Result<Vec<KeyRecord>> {
    let mut all: Vec<KeyRecord> = Vec::new();
    loop {
        let page = keys.list(all.last().map(|last| last.id), PAGE).await?;
        if page.is_empty() {
            return Ok(all);
        }
        all.extend(page);
    }
}

pub(super) fn view(record: &KeyRecord) -> Value {
    json!({
        "id": record.id,
        "name": record.name,
        "scopes": record.scopes,
        "queues": record.queues.names(),
        "limits": record.limits.names(),
        "created_at": record.created_at,
        "expires_at": record.expires_at,
        "revoked_at": record.revoked_at,
        "created_by": record.created_by.as_ref().map(ToString::to_string),
    })
}

pub(super) fn row(record: &KeyRecord) -> [String; 4] {
    let state = match (record.revoked_at, record.expires_at) {
        (Some(at), _) => format!("revoked {at}"),
        (None, Some(at)) => format!("expires {at}"),
        (None, None) => "no expiry".to_owned(),
    };
    let creator = record.created_by.as_ref();
    let creator = creator.map_or_else(String::new, |creator| format!("  created by {creator}"));
    let queues = record.queues.names();
    let queues = queues.map_or_else(String::new, |names| format!(" in {}", names.join(",")));
    let limits = record.limits.names();
    let limits = limits.map_or_else(String::new, |names| {
        format!(" for the limits {}", names.join(","))
    });
    [
        record.id.to_string(),
        record.name.clone(),
        record.scopes.join(",") + &queues + &limits,
        state + &creator,
    ]
}

fn parse_name(text: &str) -> Result<String, &'static str> {
    let fits = (1..=100).contains(&text.chars().count()) && !text.chars().any(char::is_control);
    if fits {
        Ok(text.to_owned())
    } else {
        Err("must have 1 to 100 characters without control characters")
    }
}

/// Maximum lifetime of a key, ten years, in seconds.
const MAX_LIFETIME_S: u64 = 10 * 366 * 24 * 60 * 60;

pub(super) fn parse_lifetime(text: &str) -> Result<Duration, String> {
    let seconds = text
        .len()
        .checked_sub(1)
        .and_then(|at| text.split_at_checked(at));
    let seconds = seconds.and_then(|(number, unit)| {
        let number: u64 = number.parse().ok()?;
        let unit_s = match unit {
            "s" => 1,
            "m" => 60,
            "h" => 60 * 60,
            "d" => 24 * 60 * 60,
            _ => return None,
        };
        number.checked_mul(unit_s)
    });
    match seconds {
        Some(seconds @ 1..=MAX_LIFETIME_S) => Ok(Duration::from_secs(seconds)),
        _ => Err("must be a number followed by s, m, h or d, at most ten years".to_owned()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_lifetime_is_a_number_and_a_unit() {
        assert_eq!(parse_lifetime("30d"), Ok(Duration::from_hours(30 * 24)));
        assert_eq!(parse_lifetime("90s"), Ok(Duration::from_secs(90)));
        for wrong in [
            "",
            "d",
            "0s",
            "-1d",
            "1y",
            "30",
            "1.5h",
            "99999999999999999999d",
            "4000d",
            "1é",
        ] {
            assert!(parse_lifetime(wrong).is_err(), "{wrong}");
        }
    }
}
