//! What a person has set up, and what therefore outlives their account.

use std::collections::HashSet;

use serde::Serialize;
use stanchion_kernel::Uuid;
use stanchion_store::query::Query;
use stanchion_store::{Store, StoreError};
use stanchion_web::keys::{KeyCreator, Keys};
use utoipa::ToSchema;

/// These tables are small. They are read directly, because the command line needs the list too, and
/// runs none of their modules.
const CANDIDATES: &str = "SELECT 'person' AS kind, id, email AS name, created_by AS authors
    FROM stanchion_web.people WHERE removed_at IS NULL AND created_by IS NOT NULL
    UNION ALL SELECT 'person', id, email, role_set_by FROM stanchion_web.people WHERE removed_at IS NULL AND role_set_by IS NOT NULL
    UNION ALL SELECT 'person', id, email, reset_by FROM stanchion_web.people WHERE removed_at IS NULL AND reset_by IS NOT NULL
    UNION ALL SELECT 'schedule', NULL, name, producer FROM stanchion_jobs.schedules WHERE producer IS NOT NULL
    UNION ALL SELECT 'webhook', NULL, name, definition FROM stanchion_events.webhooks
    ORDER BY kind, name";

/// Something that a person has set up.
#[derive(Debug, PartialEq, Eq, Serialize, ToSchema)]
#[schema(as = PersonCreation)]
pub struct Creation {
    /// `schedule`, `webhook`, or `person` for someone who got an invitation, a role or a reset link
    /// from them.
    pub kind: String,
    /// Id of the person; `null` for the other kinds.
    pub id: Option<Uuid>,
    /// The person's email address, or the name of the schedule or the webhook.
    pub name: String,
}

impl Creation {
    /// Lists what a person has set up, either directly or with an API key that stems from them,
    /// even a revoked one.
    pub async fn list(store: &Store, keys: &Keys, person: Uuid) -> Result<Vec<Self>, StoreError> {
        let mut theirs = HashSet::from([KeyCreator::Person(person).to_string()]);
        for id in keys.created_by_person(person).await? {
            theirs.insert(KeyCreator::Key(id).to_string());
        }
        let candidates: Vec<(Self, String)> = Query::new("person_creations", CANDIDATES)
            .read(store, |row| {
                let creation = Self {
                    kind: row.get("kind")?,
                    id: row.get("id")?,
                    name: row.get("name")?,
                };
                Ok((creation, row.get::<String>("authors")?))
            })
            .await?;
        // A webhook's definition is JSON, and names several authors: whoever has set its URL can be
        // as dangerous as its creator.
        let mut creations: Vec<Self> = candidates
            .into_iter()
            .filter(|(_, authors)| authors.split('"').any(|author| theirs.contains(author)))
            .map(|(creation, _)| creation)
            .collect();
        creations.dedup();
        Ok(creations)
    }
}
