use std::net::Ipv4Addr;
use std::process::ExitCode;

use anyhow::Context as _;
use clap::{Args, Subcommand};
use serde_json::{Value, json};
use stanchion_ops::Creation;
use stanchion_store::Store;
use stanchion_web::keys::Keys;
use stanchion_web::people::{NewPerson, PasswordLink, People, Person, Role};

use super::{Session, key, print, print_json, table};
use crate::config::Config;
use crate::database;

/// Invite, list and remove the people who can sign in to the console
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion people invite ada@shop.example --name Ada --role owner")]
pub(crate) struct Arguments {
    #[command(subcommand)]
    action: Action,
    /// Print JSON
    #[arg(long, global = true)]
    json: bool,
}

#[derive(Debug, Subcommand)]
enum Action {
    /// Add a person, and print the link with which they choose a password or link their company
    /// account
    #[command(
        after_help = "Example: stanchion people invite ada@shop.example --name Ada --role owner"
    )]
    Invite {
        /// Email address with which the person signs in
        email: String,
        /// Name of the person, 1 to 100 characters
        #[arg(long)]
        name: String,
        /// Role of the person: owner, manager, editor, warehouse or viewer
        #[arg(long)]
        role: Role,
    },
    /// List all people, newest first
    #[command(after_help = "Example: stanchion people list --json")]
    List,
    /// End a person's password, company account and sessions, and print the link with which they
    /// set up a new one
    #[command(after_help = "Example: stanchion people reset-password ada@shop.example")]
    ResetPassword {
        /// Email address of the person
        email: String,
    },
    /// Print a link that signs a person in without a password or the identity provider, for example
    /// while the provider is down
    #[command(after_help = "Example: stanchion people sign-in-link ada@shop.example")]
    SignInLink {
        /// Email address of the person
        email: String,
    },
    /// Remove a person and list what they have set up; running servers sign the person out within a
    /// second
    #[command(after_help = "Example: stanchion people delete ada@shop.example")]
    Delete {
        /// Email address of the person
        email: String,
    },
}

/// Number of people in one query.
const PAGE: u32 = 200;

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let Arguments { action, json } = arguments;
    let store = database::open(session).await?;
    if !matches!(action, Action::List) {
        session.replicate_at_end(&store);
    }
    let keys = Keys::new(&store, session.ids.clone());
    let methods = session.config.sign_in_methods();
    let people = People::new(&store, session.ids.clone(), keys.clone(), methods);
    match action {
        Action::Invite { email, name, role } => {
            let link = people
                .invite(NewPerson { name, email, role }, None)
                .await
                .context("cannot invite this person")?;
            print_link(&link, "token", &session.config, json)?;
        }
        Action::List if json => {
            for person in all(&people).await? {
                print_json(&view(&person))?;
            }
        }
        Action::List => table::print(all(&people).await?.iter().map(row))?,
        Action::ResetPassword { email } => {
            let person = find(&people, &email).await?;
            let link = people.create_link(person.id, None).await?;
            print_link(&link, "token", &session.config, json)?;
        }
        Action::SignInLink { email } => {
            let person = find(&people, &email).await?;
            let link = people.create_sign_in_link(person.id).await?;
            print_link(&link, "sign-in", &session.config, json)?;
        }
        Action::Delete { email } => remove(&store, &people, &keys, &email, json).await?,
    }
    Ok(ExitCode::SUCCESS)
}

async fn find(people: &People, email: &str) -> anyhow::Result<Person> {
    let person = people.find_by_email(email).await?;
    person.context("no one has this email address; see `stanchion people list`")
}

async fn all(people: &People) -> anyhow::Result<Vec<Person>> {
    let mut all: Vec<Person> = Vec::new();
    loop {
        let page = people.list(all.last().map(|last| last.id), PAGE).await?;
        if page.is_empty() {
            return Ok(all);
        }
        all.extend(page);
    }
}

async fn remove(
    store: &Store,
    people: &People,
    keys: &Keys,
    email: &str,
    json: bool,
) -> anyhow::Result<()> {
    let id = find(people, email).await?.id;
    people
        .remove(id, None)
        .await
        .context("cannot remove this person")?;
    let valid = keys.descendants(id).await?;
    let creations = Creation::list(store, keys, id).await?;
    if json {
        let valid: Vec<_> = valid.iter().map(key::view).collect();
        return print_json(&json!({ "removed": id, "valid_keys": valid, "creations": creations }));
    }
    print(format_args!("removed {email}"))?;
    if !creations.is_empty() {
        print("They set up the following, which keeps working:")?;
    }
    table::print(creations.into_iter().map(|item| [item.kind, item.name]))?;
    if !valid.is_empty() {
        print(
            "They created these API keys, which are still valid but can no longer manage people or keys:",
        )?;
    }
    Ok(table::print(valid.iter().map(key::row))?)
}

/// `parameter` tells the console which page to show for the link.
fn print_link(
    link: &PasswordLink,
    parameter: &str,
    config: &Config,
    json: bool,
) -> anyhow::Result<()> {
    let token = link.token.encode();
    let expires_at = link.expires_at;
    if json {
        let person = view(&link.person);
        return print_json(&json!({ "person": person, "token": token, "expires_at": expires_at }));
    }
    let console = console_url(config);
    print(format_args!(
        "{console}#{parameter}={token}\n\
         Open this link to sign in. It works once, until {expires_at}.\n\
         If the console has another address, replace the part before the #."
    ))?;
    Ok(())
}

fn console_url(config: &Config) -> String {
    if let Some(url) = &config.oidc.redirect_uri {
        return url.clone();
    }
    let scheme = if config.server.tls() { "https" } else { "http" };
    let mut address = config.server.listen;
    if address.ip().is_unspecified() {
        address.set_ip(Ipv4Addr::LOCALHOST.into());
    }
    format!("{scheme}://{address}/")
}

fn view(person: &Person) -> Value {
    json!({
        "id": person.id,
        "name": person.name,
        "email": person.email,
        "role": person.role,
        "has_password": person.has_password(),
        "oidc_account": person.account,
        "group": person.group,
        "created_at": person.created_at,
        "created_by": person.created_by,
        "removed_at": person.removed_at,
    })
}

fn row(person: &Person) -> [String; 5] {
    let state = match person.removed_at {
        Some(at) => format!("removed {at}"),
        None if person.has_password() || person.account.is_some() => "active".to_owned(),
        None => "invited".to_owned(),
    };
    [
        person.id.to_string(),
        person.name.clone(),
        person.email.clone(),
        person.role.clone(),
        state,
    ]
}
