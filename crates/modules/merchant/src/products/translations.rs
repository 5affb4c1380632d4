//! Saves translators' rows.
//!
//! Subjects of the same type share a transaction. If that fails, each is planned again and written
//! alone, so one locked, deleted or damaged product does not hold up the others.

use std::collections::BTreeMap;
use std::{mem, slice};

use serde::Serialize;
use stanchion_catalog::history::{Action, ActionKind};
use stanchion_catalog::translating::{
    Entry, Outcome, RejectionReason, Subject, TranslationInput, translate_labels,
};
use stanchion_catalog::{CatalogError, LanguageTag, LocaleEdit};
use stanchion_kernel::{Author, Uuid};
use stanchion_shop::{ATTEMPTS, ShopError};
use stanchion_store::StoreError;
use utoipa::ToSchema;

use super::Products;
use super::save::stale;

/// Largest number of subjects in a transaction.
const BATCH_SIZE: usize = 200;
/// Size of the stored products, or of their new texts, after which a batch ends. On SQLite,
/// checkout waits while it is written.
const BATCH_BYTES: usize = 256 << 10;
/// Largest number of rejections that a report explains.
const MAX_REJECTIONS: usize = 1_000;
/// Largest length of an explanation, which can quote a label's id.
const MAX_MESSAGE: usize = 500;

/// The result of an upload. Rows with an empty `translation` are not counted.
#[derive(Default, Serialize, ToSchema)]
pub(crate) struct TranslationReport {
    /// Number of translations that were changed or confirmed.
    saved: u32,
    /// Number of translations that were already stored.
    unchanged: u32,
    /// Number of rows that were not saved.
    rejected: u32,
    /// The first 1,000 of those rows.
    rejections: Vec<TranslationRejection>,
    /// The action to undo; `null` if no product or category has changed. Labels have no undo.
    #[schema(required)]
    action_id: Option<Uuid>,
    /// For JSON: the `version` with which you can save each item again; `null` if it was rejected
    /// or empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    versions: Option<Vec<Option<String>>>,
}

/// A row that was not saved.
#[derive(Serialize, ToSchema)]
struct TranslationRejection {
    /// Its number in a CSV file, where the header is row 1, or its index in `items`.
    row: u32,
    /// The reason.
    reason: RejectionReason,
    /// The reason and the next step, for a person.
    message: String,
}

impl TranslationReport {
    fn add(&mut self, row: u32, outcome: Outcome) {
        let (count, version) = match outcome {
            Outcome::Saved(version) => (&mut self.saved, version),
            Outcome::Unchanged(version) => (&mut self.unchanged, version),
            Outcome::Rejected(reason, message) => return self.reject(row, reason, &message),
        };
        *count += 1;
        if let Some(versions) = &mut self.versions {
            versions[row as usize] = Some(version);
        }
    }

    fn reject(&mut self, row: u32, reason: RejectionReason, message: &str) {
        self.rejected += 1;
        let message = message.chars().take(MAX_MESSAGE).collect();
        let at = self.rejections.partition_point(|other| other.row < row);
        self.rejections.insert(
            at,
            TranslationRejection {
                row,
                reason,
                message,
            },
        );
        self.rejections.truncate(MAX_REJECTIONS);
    }
}

/// Translations to save.
pub(crate) enum Upload {
    /// The items of a JSON request, which the history lists as an edit.
    Items(Vec<TranslationInput>),
    /// The numbered rows of a file, which it lists as an import.
    File(Vec<(u32, TranslationInput)>),
}

/// A subject with all its entries.
type Group = (Subject, Vec<Entry>);

impl Products {
    /// Saves translations as one action. After an error, earlier batches stay saved, and the upload
    /// can be repeated.
    pub(crate) async fn save_translations(
        &self,
        upload: Upload,
        author: Author,
    ) -> Result<TranslationReport, ShopError> {
        self.shop.check_writable()?;
        let barrier = self.shop.host().store.barrier();
        let mut report = TranslationReport::default();
        let (kind, rows) = match upload {
            Upload::File(rows) => (ActionKind::Import, rows),
            Upload::Items(items) => {
                report.versions = Some(vec![None; items.len()]);
                (
                    ActionKind::Edit,
                    (0..)
                        .zip(items)
                        .filter(|(_, item)| !item.is_blank())
                        .collect(),
                )
            }
        };
        let tags = self.shop.catalog().locale_tags().await?;
        let mut groups: BTreeMap<Subject, Vec<Entry>> = BTreeMap::new();
        for (row, input) in rows {
            match input.parse(row, &tags) {
                Ok((subject, entry)) => groups.entry(subject).or_default().push(entry),
                Err(rejection) => report.add(row, rejection),
            }
            tokio::task::coop::consume_budget().await;
        }
        let groups: Vec<Group> = groups.into_iter().collect();

        let id = self.shop.host().ids.next();
        let products = self.acting(Action { id, kind, author });
        let mut rest = groups.as_slice();
        while !rest.is_empty() {
            let written = products.translate_batch(next_batch(rest)).await?;
            let (done, later) = rest.split_at(written.len());
            for ((subject, entries), outcomes) in done.iter().zip(written) {
                for (entry, outcome) in entries.iter().zip(outcomes) {
                    if matches!(outcome, Outcome::Saved(_))
                        && !matches!(subject, Subject::Labels(_))
                    {
                        report.action_id = Some(id);
                    }
                    report.add(entry.row, outcome);
                }
            }
            rest = later;
        }
        if report.rejected > 0 {
            barrier.check_refusal()?;
        }
        Ok(report)
    }

    /// Writes the first of these groups, at least one, and returns their outcomes.
    async fn translate_batch(&self, batch: &[Group]) -> Result<Vec<Vec<Outcome>>, ShopError> {
        match self.translate_together(batch).await {
            Err(error) if to_rejection(&error).is_some() => {}
            result => return result,
        }
        let mut outcomes = Vec::new();
        for group in batch {
            outcomes.push(self.translate_alone(group).await?);
        }
        Ok(outcomes)
    }

    async fn translate_alone(&self, group: &Group) -> Result<Vec<Outcome>, ShopError> {
        let (_, entries) = group;
        let mut attempts = 1..ATTEMPTS;
        loop {
            let error = match self.translate_together(slice::from_ref(group)).await {
                Ok(outcomes) => return Ok(outcomes.concat()),
                Err(error) => error,
            };
            match to_rejection(&error).ok_or(error)? {
                Outcome::Rejected(RejectionReason::Busy, _) if attempts.next().is_some() => {}
                rejection => return Ok(vec![rejection; entries.len()]),
            }
        }
    }

    /// Like [`Products::translate_batch`], in one transaction.
    async fn translate_together(&self, batch: &[Group]) -> Result<Vec<Vec<Outcome>>, ShopError> {
        let mut categories = Vec::new();
        let mut ids = Vec::new();
        for (subject, entries) in batch {
            match subject {
                Subject::Category(key) => categories.push((key.as_str(), entries.as_slice())),
                Subject::Product(id) => ids.push(*id),
                Subject::Labels(tag) => {
                    return Ok(vec![self.translate_locale(tag, entries).await?]);
                }
            }
        }
        let write = async {
            if ids.is_empty() {
                Ok(self
                    .shop
                    .catalog()
                    .translate_categories(&categories)
                    .await?)
            } else {
                self.translate_products(&ids, batch).await
            }
        };
        self.cache().write(write, |_| ids.clone()).await
    }

    async fn translate_products(
        &self,
        ids: &[Uuid],
        batch: &[Group],
    ) -> Result<Vec<Vec<Outcome>>, ShopError> {
        let catalog = self.shop.catalog();
        let products = catalog.stored_products(ids, BATCH_BYTES).await?;
        let mut writes = Vec::new();
        let mut all_outcomes = Vec::new();
        for (product, (_, entries)) in products.into_iter().zip(batch) {
            let (write, outcomes) = product
                .ok_or(CatalogError::NotFound)
                .and_then(|product| catalog.prepare_translations(&product, entries))
                .unwrap_or_else(|error| (None, vec![Outcome::failed(&error); entries.len()]));
            writes.extend(write);
            all_outcomes.push(outcomes);
            // Checking a large product takes a while, and shoppers share this thread.
            tokio::task::yield_now().await;
        }
        if !writes.is_empty() {
            let mut tx = self.shop.begin().await?;
            tx.shorten_lock_timeout().await?;
            if catalog
                .write(Some(&mut tx), writes.into())
                .await?
                .contains(&None)
            {
                tx.rollback().await?;
                return Err(stale().into());
            }
            tx.commit().await?;
        }
        Ok(all_outcomes)
    }

    async fn translate_locale(
        &self,
        tag: &LanguageTag,
        entries: &[Entry],
    ) -> Result<Vec<Outcome>, ShopError> {
        let _turn = self.shared.label_turn.lock().await;
        let locales = self.shop.catalog().locales().await?;
        let locale = locales.get(tag.as_str()).ok_or(CatalogError::NotFound)?;
        let (labels, outcomes) = translate_labels(&locale.labels, entries);
        let edit = LocaleEdit {
            status: None,
            labels,
            version: Some(locale.version),
        };
        self.put_locale(tag, edit).await?;
        Ok(outcomes)
    }
}

/// Returns the first groups, at least one, that have the same type and fit into a transaction.
fn next_batch(groups: &[Group]) -> &[Group] {
    let kind = mem::discriminant(&groups[0].0);
    let mut bytes = 0;
    for (count, (subject, entries)) in groups.iter().enumerate() {
        if count == BATCH_SIZE || bytes >= BATCH_BYTES || mem::discriminant(subject) != kind {
            return &groups[..count];
        }
        bytes += entries.iter().map(Entry::text_bytes).sum::<usize>();
    }
    groups
}

/// Returns `None` if every other subject would fail too, so that the upload must end.
fn to_rejection(error: &ShopError) -> Option<Outcome> {
    let busy = || {
        Outcome::Rejected(
            RejectionReason::Busy,
            "someone else was changing it at the same time: send the row again".to_owned(),
        )
    };
    match (error, error.of_store()) {
        (_, Some(StoreError::Conflict(_) | StoreError::Busy(_)))
        | (ShopError::Catalog(CatalogError::VersionChanged { .. }), _) => Some(busy()),
        (ShopError::Catalog(error), _) if !error.stops_all_writes() => Some(Outcome::failed(error)),
        _ => None,
    }
}
