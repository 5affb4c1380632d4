//! State that a restore makes valid again, although it may have ended after the backup.

use clap::ValueEnum;
use rusqlite::Connection;
use serde::Serialize;
use stanchion_guard::{Action, Entry, Origin};
use stanchion_images::RenderImage;
use stanchion_jobs::backend::cancel_offline;
use stanchion_jobs::{Job as _, JobId};
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;

const AUTHOR: &str = "stanchion restore";

const REVIVED: &str = include_str!("revived.sql");
const REVOKE_KEYS: &str =
    "UPDATE stanchion_web_keys SET revoked_at_us = ?1 WHERE revoked_at_us IS NULL";
/// A removed person keeps their account, which keeps them out, and so does a group's member, who
/// needs no link.
const DELETE_PASSWORDS: &str = "UPDATE stanchion_web_people SET password_hash = NULL;
    UPDATE stanchion_web_people SET former_oidc_subject = coalesce(oidc_subject, former_oidc_subject), oidc_issuer = NULL, oidc_subject = NULL
    WHERE removed_at_us IS NULL AND role_group IS NULL";
const FORGET_SECRET: &str = include_str!("forget_secret.sql");
const EXPIRE_RESERVATIONS: &str = include_str!("expire_reservations.sql");
const DELETE_SCHEDULES: &str = include_str!("delete_schedules.sql");
const CANCEL_ACTIONS: &str = "UPDATE stanchion_catalog_runs SET phase = 'finished', canceled_by = ?1 WHERE phase <> 'finished'";
const JOBS: &str = "SELECT id FROM stanchion_jobs_jobs WHERE kind <> ?1";

/// State that a restore can end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(super) enum End {
    /// Revoke all API keys
    Keys,
    /// Delete all passwords and unlink company accounts, so that each invited person needs a new
    /// link to sign in
    Passwords,
    /// End the mitigations
    Mitigations,
    /// Let the held reservations expire
    Reservations,
    /// Cancel the unfinished jobs, except those that render images
    Jobs,
    /// Delete the schedules, which would keep running even if their API keys are revoked; schedules
    /// from the configuration start again
    Schedules,
    /// Cancel the unfinished bulk changes and undos
    Actions,
}

/// One item, or a group of similar ones.
#[derive(Debug, Serialize)]
pub(super) struct Revived {
    pub(super) state: String,
    pub(super) name: String,
    pub(super) description: String,
    pub(super) ended: bool,
}

/// Lists the state in the database of a backup, and ends the chosen kinds. The end is part of the
/// restored data, so that no crash can separate the two.
pub(super) fn list_and_end(
    file: &Connection,
    ends: &[End],
    id: Uuid,
    now: Timestamp,
) -> Result<Vec<Revived>, StoreError> {
    let mut statement = file.prepare(REVIVED)?;
    let rows = statement.query_map((now.as_micros(), RenderImage::KIND), |row| {
        let state: String = row.get(0)?;
        let name: String = row.get(1)?;
        // SQLite accepts names that are not UTF-8, and one of them must not prevent a restore.
        let description = String::from_utf8_lossy(row.get_ref(2)?.as_bytes()?).into_owned();
        let ended = End::from_str(&state, false).is_ok_and(|end| ends.contains(&end));
        Ok(Revived {
            state,
            name,
            description,
            ended,
        })
    })?;
    let all = rows.collect::<Result<Vec<_>, _>>()?;
    for end in End::value_variants()
        .iter()
        .filter(|end| ends.contains(end))
    {
        match end {
            End::Keys => {
                file.execute(REVOKE_KEYS, [now.as_micros()])?;
                file.execute_batch(FORGET_SECRET)?;
            }
            End::Passwords => file.execute_batch(DELETE_PASSWORDS)?,
            End::Mitigations => {
                for item in all.iter().filter(|item| item.state == "mitigations") {
                    end_mitigation(file, &item.name, id, now)?;
                }
            }
            End::Reservations => _ = file.execute(EXPIRE_RESERVATIONS, [now.as_micros()])?,
            End::Jobs => {
                let mut jobs = file.prepare(JOBS)?;
                let jobs = jobs.query_map([RenderImage::KIND], |row| row.get(0))?;
                for job in jobs.collect::<Result<Vec<_>, _>>()? {
                    cancel_offline(file, now, JobId(Uuid::from_bytes(job)))?;
                }
            }
            End::Schedules => file.execute_batch(DELETE_SCHEDULES)?,
            End::Actions => _ = file.execute(CANCEL_ACTIONS, [AUTHOR])?,
        }
    }
    Ok(all)
}

fn end_mitigation(
    file: &Connection,
    name: &str,
    id: Uuid,
    at: Timestamp,
) -> Result<(), StoreError> {
    let invalid = |_| StoreError::Corrupt("a mitigation has an invalid name".to_owned());
    let entry = Entry {
        id,
        at,
        server: String::new(),
        action: Action::End(name.parse().map_err(invalid)?),
        origin: Origin {
            credential: AUTHOR.to_owned(),
            author: None,
            reason: None,
            ..Origin::default()
        },
    };
    stanchion_guard::append_offline(file, entry)
}
