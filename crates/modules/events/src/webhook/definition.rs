//! A webhook of the API, as the database stores it.

use std::collections::BTreeMap;

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use serde::{Deserialize, Serialize};
use stanchion_kernel::Timestamp;
use stanchion_store::Store;
use stanchion_web::auth::{Caller, Scope};

use crate::cloud_event::Types;
use crate::job_filter::JobFilter;
use crate::settings::DEFAULT_WINDOW;

/// Purpose of the key that is derived from `auth.secret`.
const CONTEXT: &str = "stanchion 2026-12 webhook secrets";

#[derive(Clone, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct Definition {
    /// Names without patterns, so that an upgrade adds no type whose scope was never checked.
    pub(crate) types: Vec<String>,
    pub(crate) window: u16,
    pub(crate) created_by: String,
    pub(crate) updated_by: Option<String>,
    /// Separate from `updated_by`, so that a later change does not hide who has redirected the
    /// events.
    pub(crate) url_set_by: Option<String>,
    /// The caller who was shown the current signing secret.
    pub(crate) secret_set_by: Option<String>,
    /// Whether events name the slugs of drafts. The creator, and everyone who has set the URL
    /// since, had `catalog:write`.
    #[serde(default)]
    pub(crate) reveals_drafts: bool,
    /// The jobs that the first caller to ask for `job.completed` or `job.cancelled` could read. It
    /// never changes, because failed events are stored without their jobs' producers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) jobs: Option<JobFilter>,
    /// The part of the URL that responses show.
    pub(crate) origin: String,
    /// Whether the secrets include headers. It is still known when they can no longer be decrypted.
    pub(crate) has_headers: bool,
    /// The encrypted [`Secrets`].
    pub(crate) sealed: String,
}

/// The secret part of a definition. The URL belongs to it, because its path or query is often a
/// password.
#[derive(Clone, Default, PartialEq, Eq, Deserialize, Serialize)]
pub(crate) struct Secrets {
    pub(crate) url: String,
    pub(crate) headers: BTreeMap<String, String>,
    pub(crate) current: String,
    /// Earlier secrets, with the times until which they sign too.
    pub(crate) old: Vec<(String, Timestamp)>,
}

impl Definition {
    /// Returns the defaults of a new webhook, without types or a URL.
    pub(crate) fn new(creator: &Caller) -> Self {
        Self {
            window: DEFAULT_WINDOW,
            created_by: creator.key(),
            reveals_drafts: creator.scopes.allows(Scope::CatalogWrite),
            ..Self::default()
        }
    }

    /// Parses a stored definition. An unreadable one has no secrets, so that its events wait until
    /// it is replaced.
    pub(crate) fn parse(json: &str) -> Self {
        serde_json::from_str(json).unwrap_or_else(|_| Self {
            types: Types::all().names(),
            window: DEFAULT_WINDOW,
            created_by: "unknown".to_owned(),
            jobs: Some(JobFilter::ALL),
            ..Self::default()
        })
    }

    pub(crate) fn event_types(&self) -> Types {
        Types::known(&self.types, self.jobs.clone())
    }

    pub(crate) fn to_json(&self) -> String {
        serde_json::to_string(self).expect("all keys are strings")
    }

    /// Decrypts the secrets of the webhook `id`; `None` after a change of `auth.secret`.
    pub(crate) fn secrets(&self, store: &Store, id: &str) -> Option<Secrets> {
        let mut bytes = BASE64_STANDARD.decode(&self.sealed).ok()?;
        let (nonce, text) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        let json = key(store).open_in_place(nonce, Aad::from(id), text).ok()?;
        serde_json::from_slice(json).ok()
    }
}

impl Secrets {
    /// Returns a new signing secret, without a URL.
    pub(crate) fn new(store: &Store) -> Self {
        Self {
            current: Self::generate(store),
            ..Self::default()
        }
    }

    /// Creates a secret in the format of Standard Webhooks.
    pub(crate) fn generate(store: &Store) -> String {
        let bytes: [u8; 32] = store.entropy().bytes();
        format!("whsec_{}", BASE64_STANDARD.encode(bytes))
    }

    /// Encrypts the secrets, so that only the webhook `id` can use them.
    pub(crate) fn seal(&self, store: &Store, id: &str) -> String {
        let random: [u8; NONCE_LEN] = store.entropy().bytes();
        let mut text = serde_json::to_vec(self).expect("all keys are strings");
        let nonce = Nonce::assume_unique_for_key(random);
        let sealed = key(store).seal_in_place_append_tag(nonce, Aad::from(id), &mut text);
        sealed.expect("the text is short");
        BASE64_STANDARD.encode([&random[..], &text].concat())
    }
}

fn key(store: &Store) -> LessSafeKey {
    let key = UnboundKey::new(&CHACHA20_POLY1305, &store.instance().derive_key(CONTEXT));
    LessSafeKey::new(key.expect("the key has 32 bytes"))
}
