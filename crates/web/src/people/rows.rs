use std::time::Duration;

use serde_json::json;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError, Tx, TxKind};

use super::model::{Account, Browser, ListedSession, NewPerson, Person, SignInMethods, public_id};
use crate::role::Role;

const BY_EMAIL: &str =
    "SELECT id, name, email, role, process_tag, password_hash, created_at, created_by, removed_at,
        oidc_issuer, oidc_subject, oidc_email, role_group
    FROM stanchion_web.people WHERE email = $1 AND removed_at IS NULL";
const BY_ACCOUNT: &str =
    "SELECT id, name, email, role, process_tag, password_hash, created_at, created_by, removed_at,
        oidc_issuer, oidc_subject, oidc_email, role_group
    FROM stanchion_web.people WHERE oidc_issuer = $1 AND oidc_subject = $2 AND removed_at IS NULL";
const BY_LINK: &str = include_str!("by_link.sql");
const ORPHANED: &str = include_str!("orphaned.sql");
const ORPHAN_KEYS: &str = "UPDATE stanchion_web.keys SET orphaned_at = now() WHERE creator_person = $1 AND orphaned_at IS NULL";
const DELETE_LINKS: &str =
    "DELETE FROM stanchion_web.password_links WHERE person_id = $1 OR creator_id = $1";
const TRIM_SESSIONS: &str = "DELETE FROM stanchion_web.sessions WHERE person_id = $1
    AND id NOT IN (SELECT id FROM stanchion_web.sessions WHERE person_id = $1 ORDER BY expires_at DESC LIMIT $2)
    RETURNING id";
const SESSIONS_OF: &str = "SELECT id, id = $1 AS is_current, address, user_agent, created_at, expires_at FROM stanchion_web.sessions
    WHERE person_id = (SELECT person_id FROM stanchion_web.sessions WHERE id = $1) AND expires_at > now() ORDER BY created_at DESC";
const MAX_USER_AGENT_CHARS: usize = 256;

/// Begins a transaction that no other writer of people runs beside. SQLite has only one writer
/// anyway.
pub(super) async fn lock(store: &Store) -> Result<Tx, StoreError> {
    let mut tx = store.begin().await?;
    if matches!(tx.kind(), TxKind::Postgres(_)) {
        let sql = "LOCK TABLE stanchion_web.people IN SHARE ROW EXCLUSIVE MODE";
        execute(&mut tx, Query::new("person_lock", sql)).await?;
    }
    Ok(tx)
}

pub(super) fn list(before: Uuid, limit: u32) -> Query {
    let sql = "SELECT id, name, email, role, process_tag, password_hash, created_at, created_by, removed_at,
        oidc_issuer, oidc_subject, oidc_email, role_group
        FROM stanchion_web.people WHERE id < $1 ORDER BY id DESC LIMIT $2";
    Query::new("person_list", sql)
        .bind(before)
        .bind(i64::from(limit))
}

pub(super) fn by_id(id: Uuid) -> Query {
    let sql = "SELECT id, name, email, role, process_tag, password_hash, created_at, created_by, removed_at,
        oidc_issuer, oidc_subject, oidc_email, role_group
        FROM stanchion_web.people WHERE id = $1";
    Query::new("person_by_id", sql).bind(id)
}

pub(super) fn by_email(email: String) -> Query {
    Query::new("person_by_email", BY_EMAIL).bind(email)
}

/// Finds the person of a valid link. With `must_sign_in`, only a sign-in link counts.
pub(super) fn by_link(hash: [u8; 32], must_sign_in: bool) -> Query {
    Query::new("person_by_link", BY_LINK)
        .bind(hash.to_vec())
        .bind(must_sign_in)
}

pub(super) async fn find_one(tx: &mut Tx, query: Query) -> Result<Option<Person>, StoreError> {
    Ok(query.run_in(tx, person).await?.pop())
}

pub(super) async fn find_by_account(
    tx: &mut Tx,
    account: &Account,
) -> Result<Option<Person>, StoreError> {
    let find = Query::new("person_by_account", BY_ACCOUNT)
        .bind(account.issuer.clone())
        .bind(account.subject.clone());
    find_one(tx, find).await
}

/// Whether a removed person had this account or address. Only a group's new member needs this, so
/// it may read all people.
pub(super) async fn was_removed(
    tx: &mut Tx,
    account: &Account,
    email: String,
) -> Result<bool, StoreError> {
    let sql = "SELECT 1 FROM stanchion_web.people
        WHERE removed_at IS NOT NULL AND (email = $3 OR former_oidc_subject = $2 OR (oidc_issuer = $1 AND oidc_subject = $2)) LIMIT 1";
    let find = Query::new("person_was_removed", sql)
        .bind(account.issuer.clone())
        .bind(account.subject.clone())
        .bind(email);
    exists(tx, find).await
}

/// Lists those of the API keys that are orphaned.
pub(super) fn orphaned(keys: &[Uuid]) -> Query {
    Query::new("key_orphaned", ORPHANED).bind(json!(keys).to_string())
}

pub(super) fn person(row: &Row<'_>) -> Result<Person, StoreError> {
    let issuer: Option<String> = row.get("oidc_issuer")?;
    let subject: Option<String> = row.get("oidc_subject")?;
    let email = row.get("oidc_email")?;
    Ok(Person {
        account: issuer.zip(subject).map(|(issuer, subject)| Account {
            issuer,
            subject,
            email,
        }),
        group: row.get("role_group")?,
        id: row.get("id")?,
        name: row.lossy_text("name")?,
        email: row.lossy_text("email")?,
        role: row.get("role")?,
        process_tag: row.get("process_tag")?,
        password_hash: row.get("password_hash")?,
        created_at: row.time("created_at")?,
        created_by: row.get("created_by")?,
        removed_at: row.optional_time("removed_at")?,
    })
}

/// Inserts a person. Returns `None` if the email address is in use.
pub(super) async fn insert(
    tx: &mut Tx,
    id: Uuid,
    new: NewPerson,
    created_by: Option<String>,
) -> Result<Option<Person>, StoreError> {
    let sql = "INSERT INTO stanchion_web.people (id, name, email, role, created_at, created_by)
        VALUES ($1, $2, $3, $4, now(), $5) ON CONFLICT DO NOTHING
        RETURNING id, name, email, role, process_tag, password_hash, created_at, created_by, removed_at,
            oidc_issuer, oidc_subject, oidc_email, role_group";
    let insert = Query::new("person_insert", sql)
        .bind(id)
        .bind(new.name)
        .bind(new.email)
        .bind(new.role.as_str().to_owned())
        .bind(created_by);
    Ok(insert.run_in(tx, person).await?.pop())
}

pub(super) async fn update(tx: &mut Tx, person: &Person) -> Result<(), StoreError> {
    let sql = "UPDATE stanchion_web.people
        SET name = $2, password_hash = $3, process_tag = $4, oidc_issuer = $5, oidc_subject = $6, role_group = $7, oidc_email = $8,
            former_oidc_subject = coalesce(nullif(oidc_subject, $6), former_oidc_subject)
        WHERE id = $1";
    let account = person.account.as_ref();
    let update = Query::new("person_update", sql)
        .bind(person.id)
        .bind(person.name.clone())
        .bind(person.password_hash.clone())
        .bind(person.process_tag.clone())
        .bind(account.map(|account| account.issuer.clone()))
        .bind(account.map(|account| account.subject.clone()))
        .bind(person.group.clone())
        .bind(account.and_then(|account| account.email.clone()));
    execute(tx, update).await
}

pub(super) async fn set_role(
    tx: &mut Tx,
    id: Uuid,
    role: Role,
    by: Option<String>,
) -> Result<(), StoreError> {
    let sql = "UPDATE stanchion_web.people SET role = $2, role_set_by = $3 WHERE id = $1";
    let update = Query::new("person_set_role", sql)
        .bind(id)
        .bind(role.as_str().to_owned())
        .bind(by);
    execute(tx, update).await
}

pub(super) async fn record_reset(
    tx: &mut Tx,
    id: Uuid,
    by: Option<String>,
) -> Result<(), StoreError> {
    let sql = "UPDATE stanchion_web.people SET reset_by = $2 WHERE id = $1";
    execute(tx, Query::new("person_reset", sql).bind(id).bind(by)).await
}

pub(super) async fn remove(tx: &mut Tx, id: Uuid) -> Result<(), StoreError> {
    let sql =
        "UPDATE stanchion_web.people SET removed_at = now(), password_hash = NULL WHERE id = $1";
    execute(tx, Query::new("person_remove", sql).bind(id)).await
}

/// Lists the owners who can sign in for good. Someone with a role from a group may have left it
/// without our knowledge.
pub(super) async fn lasting_owners(
    tx: &mut Tx,
    methods: &SignInMethods,
) -> Result<Vec<Uuid>, StoreError> {
    let sql = "SELECT id FROM stanchion_web.people
        WHERE role = 'owner' AND removed_at IS NULL AND process_tag IS NULL AND role_group IS NULL
            AND (($1 AND password_hash IS NOT NULL) OR oidc_issuer = $2)
        LIMIT 2";
    let list = Query::new("person_lasting_owners", sql)
        .bind(methods.passwords)
        .bind(methods.issuer.clone());
    list.run_in(tx, |row| row.get("id")).await
}

/// Returns a row if an owner can sign in. Unlike in [`lasting_owners`], a group's member counts.
pub(super) fn any_owner(methods: &SignInMethods) -> Query {
    let sql = "SELECT 1 FROM stanchion_web.people
        WHERE role = 'owner' AND removed_at IS NULL AND process_tag IS NULL
            AND (($1 AND password_hash IS NOT NULL) OR oidc_issuer = $2)
        LIMIT 1";
    Query::new("person_any_owner", sql)
        .bind(methods.passwords)
        .bind(methods.issuer.clone())
}

/// Returns a row if there is a person or an API key, even a removed or revoked one.
pub(super) fn any_person_or_key() -> Query {
    let sql =
        "SELECT 1 FROM stanchion_web.people UNION ALL SELECT 1 FROM stanchion_web.keys LIMIT 1";
    Query::new("person_or_key", sql)
}

/// Whether this is the id of a session or an API key that no one has ended.
pub(super) async fn is_unrevoked(tx: &mut Tx, id: Uuid) -> Result<bool, StoreError> {
    let sql = "SELECT 1 FROM stanchion_web.sessions WHERE id = $1
        UNION ALL SELECT 1 FROM stanchion_web.keys WHERE id = $1 AND revoked_at IS NULL";
    exists(tx, Query::new("person_caller", sql).bind(id)).await
}

pub(super) async fn is_recent_session(
    tx: &mut Tx,
    id: Uuid,
    max_age: Duration,
) -> Result<bool, StoreError> {
    let sql = "SELECT 1 FROM stanchion_web.sessions WHERE id = $1 AND coalesce(authenticated_at, created_at) + $2 > now()";
    exists(
        tx,
        Query::new("session_recent", sql)
            .bind(id)
            .bind_duration(max_age),
    )
    .await
}

pub(super) async fn has_unexpired_link(tx: &mut Tx, person: Uuid) -> Result<bool, StoreError> {
    let sql =
        "SELECT 1 FROM stanchion_web.password_links WHERE person_id = $1 AND expires_at > now()";
    exists(tx, Query::new("link_unexpired", sql).bind(person)).await
}

/// Inserts a link, and returns its expiry.
pub(super) async fn insert_link(
    tx: &mut Tx,
    person: Uuid,
    hash: [u8; 32],
    creator: Option<Uuid>,
    signs_in: bool,
    lifetime: Duration,
) -> Result<Timestamp, StoreError> {
    let sql = "INSERT INTO stanchion_web.password_links (person_id, hash, creator_id, signs_in, expires_at)
        VALUES ($1, $2, $3, $4, now() + $5) RETURNING expires_at";
    let insert = Query::new("link_insert", sql)
        .bind(person)
        .bind(hash.to_vec())
        .bind(creator)
        .bind(signs_in)
        .bind_duration(lifetime);
    let mut stored = insert.run_in(tx, |row| row.time("expires_at")).await?;
    Ok(stored.pop().expect("an insert returns its row"))
}

pub(super) async fn delete_link(tx: &mut Tx, person: Uuid) -> Result<(), StoreError> {
    let sql = "DELETE FROM stanchion_web.password_links WHERE person_id = $1";
    execute(tx, Query::new("link_use", sql).bind(person)).await
}

/// Deletes a person's sessions and returns their ids. Also deletes their link, and those that they
/// created for others and may have kept. Their API keys stay orphaned for good, even if the person
/// becomes an owner again.
pub(super) async fn end_access(tx: &mut Tx, person: Uuid) -> Result<Vec<Uuid>, StoreError> {
    execute(tx, Query::new("key_orphan", ORPHAN_KEYS).bind(person)).await?;
    execute(tx, Query::new("link_delete", DELETE_LINKS).bind(person)).await?;
    trim_sessions(tx, person, 0).await
}

/// Deletes a person's sessions, except for the `keep` that expire last, and returns their ids.
pub(super) async fn trim_sessions(
    tx: &mut Tx,
    person: Uuid,
    keep: u32,
) -> Result<Vec<Uuid>, StoreError> {
    let trim = Query::new("session_trim", TRIM_SESSIONS)
        .bind(person)
        .bind(i64::from(keep));
    trim.run_in(tx, |row| row.get("id")).await
}

pub(super) async fn insert_session(
    tx: &mut Tx,
    id: Uuid,
    person: Uuid,
    hash: [u8; 32],
    browser: &Browser,
    expires_in: Duration,
    authentication_age: Option<Duration>,
) -> Result<(), StoreError> {
    let sql = "INSERT INTO stanchion_web.sessions (id, person_id, hash, created_at, expires_at, address, user_agent, authenticated_at)
        VALUES ($1, $2, $3, now(), now() + $4, $5, $6, now() - $7)";
    let user_agent: Option<String> = browser
        .user_agent
        .as_ref()
        .map(|text| text.chars().take(MAX_USER_AGENT_CHARS).collect());
    let insert = Query::new("session_insert", sql)
        .bind(id)
        .bind(person)
        .bind(hash.to_vec())
        .bind_duration(expires_in)
        .bind(browser.address.to_string())
        .bind(user_agent)
        .bind_duration(authentication_age);
    execute(tx, insert).await
}

/// Lists the valid sessions of the person who has the session `current`, newest first.
pub(super) fn sessions_beside(current: Uuid) -> Query {
    Query::new("session_list", SESSIONS_OF).bind(current)
}

pub(super) fn listed_session(row: &Row<'_>) -> Result<ListedSession, StoreError> {
    Ok(ListedSession {
        public_id: public_id(row.get("id")?),
        is_current: row.get("is_current")?,
        address: row.get("address")?,
        user_agent: row.get("user_agent")?,
        created_at: row.time("created_at")?,
        expires_at: row.time("expires_at")?,
    })
}

pub(super) async fn extend_session(
    store: &Store,
    id: Uuid,
    idle_timeout: Duration,
    lifetime: Duration,
) -> Result<(), StoreError> {
    let sql = "UPDATE stanchion_web.sessions
        SET expires_at = least(now() + $2, created_at + $3)
        WHERE id = $1 AND expires_at > now()
            AND EXISTS (SELECT 1 FROM stanchion_web.people AS p WHERE p.id = person_id AND role_group IS NULL)";
    let extend = Query::new("session_extend", sql)
        .bind(id)
        .bind_duration(idle_timeout)
        .bind_duration(lifetime);
    extend.execute(store).await
}

pub(super) async fn delete_session(tx: &mut Tx, id: Uuid) -> Result<(), StoreError> {
    let sql = "DELETE FROM stanchion_web.sessions WHERE id = $1";
    execute(tx, Query::new("session_delete", sql).bind(id)).await
}

/// Deletes the session of a cookie, and returns its id. The table has at most ten rows for each
/// person, so it needs no index for this.
pub(super) async fn delete_session_by_hash(
    tx: &mut Tx,
    hash: [u8; 32],
) -> Result<Vec<Uuid>, StoreError> {
    let sql = "DELETE FROM stanchion_web.sessions WHERE hash = $1 RETURNING id";
    let delete = Query::new("session_replace", sql).bind(hash.to_vec());
    delete.run_in(tx, |row| row.get("id")).await
}

async fn execute(tx: &mut Tx, query: Query) -> Result<(), StoreError> {
    query.run_in(tx, |_| Ok(())).await.map(drop)
}

pub(super) async fn exists(tx: &mut Tx, query: Query) -> Result<bool, StoreError> {
    Ok(!query.run_in(tx, |_| Ok(())).await?.is_empty())
}

#[cfg(test)]
mod tests {
    use stanchion_store::query::for_sqlite;
    use stanchion_testkit::{SqliteFile, assert_lacks};

    use super::*;

    #[test]
    fn the_statements_of_a_sign_in_use_indexes() {
        let file = SqliteFile::temporary();
        for migration in crate::keys::MIGRATIONS.sqlite {
            file.execute(migration.sql);
        }
        for sql in [
            BY_ACCOUNT,
            BY_EMAIL,
            BY_LINK,
            DELETE_LINKS,
            ORPHANED,
            ORPHAN_KEYS,
            SESSIONS_OF,
            TRIM_SESSIONS,
        ] {
            // These are not tables, but rows that the statement has already found.
            let plan = file
                .plan(for_sqlite(sql))
                .replace("SCAN ancestor", "")
                .replace("SCAN json_each", "")
                .replace("SCAN link", "")
                .replace("SCAN orphan", "");
            assert_lacks(&plan, "SCAN");
        }
    }
}
