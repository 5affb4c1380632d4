use serde::Serialize;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_store::StoreError;
use stanchion_web::keys::KeyRecord;
use stanchion_web::people::People;
use utoipa::ToSchema;

/// API key without its secret.
#[derive(Serialize, ToSchema)]
#[schema(as = Key)]
pub(crate) struct KeyView {
    /// Id of the key.
    id: Uuid,
    /// Name of the key.
    name: String,
    /// Scopes of the key.
    #[schema(example = json!(["catalog:read"]))]
    scopes: Vec<String>,
    /// Queues to which the key is limited; `null` for all queues.
    #[schema(example = json!(["mail"]))]
    queues: Option<Vec<String>>,
    /// Rate limits to which the key is restricted; `null` for all limits.
    #[schema(example = json!(["searches"]))]
    limits: Option<Vec<String>>,
    /// Creation time.
    #[schema(value_type = String, format = DateTime)]
    created_at: Timestamp,
    /// Expiry time; `null` if the key does not expire.
    #[schema(value_type = Option<String>, format = DateTime)]
    expires_at: Option<Timestamp>,
    /// Revocation time.
    #[schema(value_type = Option<String>, format = DateTime)]
    revoked_at: Option<Timestamp>,
    /// Creator: `key:ID` for another key, `person:ID` for a person, or `token:SUBJECT` for a token.
    /// `null` for the command line.
    #[schema(example = "key:01973c1e-5a0b-7c3e-9f0e-6d2b8a4c1f57")]
    created_by: Option<String>,
    /// Whether the key stems from a person who was removed, got another role or password, or has
    /// their role from a group. It can then manage neither people nor keys, but keeps its other
    /// rights until you revoke it.
    #[schema(required = false)]
    orphaned: bool,
}

impl KeyView {
    pub(crate) async fn list(
        people: &People,
        records: Vec<KeyRecord>,
    ) -> Result<Vec<Self>, StoreError> {
        let ids: Vec<Uuid> = records.iter().map(|record| record.id).collect();
        let orphaned = people.orphaned_keys(&ids).await?;
        Ok(records
            .into_iter()
            .map(|record| Self::new(record, &orphaned))
            .collect())
    }

    pub(super) fn new(record: KeyRecord, orphaned: &[Uuid]) -> Self {
        Self {
            orphaned: orphaned.contains(&record.id),
            id: record.id,
            name: record.name,
            scopes: record.scopes,
            queues: record.queues.names().map(<[String]>::to_vec),
            limits: record.limits.names().map(<[String]>::to_vec),
            created_at: record.created_at,
            expires_at: record.expires_at,
            revoked_at: record.revoked_at,
            created_by: record.created_by.map(|creator| creator.to_string()),
        }
    }
}
