//! Lists the rows of a locale: first the categories, then the products, and then the labels.

use std::collections::BTreeMap;
use std::ops::ControlFlow::{self, Break, Continue};

use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;
use utoipa::ToSchema;

use super::labels::LabelId;
use super::{
    HTML_FIELD, LABEL_FIELD, RowType, TranslationRow, TranslationState, UsedLabels, Version,
    current_text, hash,
};
use crate::history::successor;
use crate::query::fingerprint;
use crate::{
    Catalog, CatalogError, LanguageTag, Locale, Originals, Page, Status, TextField, Translation,
    Translations, html, label_key,
};

/// Nobody should pay for the translation of an archived product.
pub(super) const STATUSES: &[Status] = &[Status::Draft, Status::Active];
/// Largest number of reads for one page, each of up to 250 products.
const MAX_READS: usize = 20;
/// Approximate size after which a page ends.
const PAGE_BYTES: usize = 1 << 20;
/// Number of characters by which labels are sorted. A whole value could be too long for a cursor.
const LABEL_SORT_CHARS: usize = 80;

/// The rows to list.
#[derive(Clone, Debug, Serialize)]
pub struct RowFilter {
    /// Their locale, which can be a draft.
    pub locale: LanguageTag,
    /// Their types; empty for all.
    pub types: Vec<RowType>,
    /// Their states; empty for all.
    pub states: Vec<TranslationState>,
    /// A part of their title, original or translation, in any case.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub search: Option<String>,
    /// Whether to count the rows instead of listing them.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub only_counts: bool,
}

/// The number of texts in each state.
#[derive(Clone, Copy, Debug, Default, Serialize, ToSchema)]
pub struct TranslationCounts {
    /// Texts without a translation.
    pub missing: u32,
    /// Texts whose original has changed.
    pub outdated: u32,
    /// Texts that need no translator.
    pub current: u32,
}

#[derive(Serialize, Deserialize)]
struct Cursor {
    /// The time of the first page, as a UUIDv7.
    started: Uuid,
    kind: RowType,
    /// The sort key at which the list continues, and the number of its fields that have been
    /// listed.
    from: (String, usize),
}

struct PageBuilder<'a> {
    filter: &'a RowFilter,
    locale: &'a Locale,
    /// The filter's search in lowercase.
    search: Option<String>,
    limit: usize,
    cursor: Cursor,
    items: Vec<TranslationRow>,
    counts: TranslationCounts,
    bytes: usize,
}

/// What follows a read.
enum Next {
    /// Another read for the same type of rows.
    Read,
    /// The next type, because this one has ended.
    Type,
    /// The next page, because this one is full.
    Page,
}

impl Catalog {
    /// Lists up to `limit` rows, or counts rows. It reads a bounded number of products, so even an
    /// empty page can have a successor.
    ///
    /// # Errors
    /// [`CatalogError::InvalidQuery`] for an unknown locale, or [`CatalogError::InvalidCursor`].
    pub async fn translation_rows(
        &self,
        used_labels: &UsedLabels,
        filter: &RowFilter,
        cursor: Option<&str>,
        limit: u32,
    ) -> Result<(Page<TranslationRow>, TranslationCounts), CatalogError> {
        let locales = self.locales().await?;
        let locale = locales.get(filter.locale.as_str()).ok_or_else(|| {
            CatalogError::InvalidQuery(format!(
                "the shop has no locale `{}`: create it first",
                filter.locale
            ))
        })?;
        let fingerprint = fingerprint(filter);
        let cursor = self
            .read_cursor(&fingerprint, cursor)?
            .unwrap_or_else(|| Cursor {
                started: self.ids.next(),
                kind: RowType::Category,
                from: Default::default(),
            });
        let mut page = PageBuilder {
            filter,
            locale,
            search: filter.search.as_deref().map(str::to_lowercase),
            limit: limit as usize,
            cursor,
            items: Vec::new(),
            counts: TranslationCounts::default(),
            bytes: 0,
        };
        let has_more = page.fill(self, used_labels).await?;
        let rows = Page {
            next_cursor: has_more.then(|| self.cursors.write(&fingerprint, &page.cursor)),
            items: page.items,
        };
        Ok((rows, page.counts))
    }
}

impl PageBuilder<'_> {
    /// Returns whether another page follows.
    async fn fill(
        &mut self,
        catalog: &Catalog,
        used_labels: &UsedLabels,
    ) -> Result<bool, CatalogError> {
        for _ in 0..MAX_READS {
            let next = match self.cursor.kind {
                kind if !accepts(&self.filter.types, &kind) => Next::Type,
                RowType::Category => self.read_categories(catalog).await?,
                RowType::Product => self.read_products(catalog).await?,
                RowType::Label => match used_labels.advance(catalog, self.cursor.started).await? {
                    Some(used) => self.add_labels(used),
                    None => Next::Read,
                },
            };
            self.cursor.kind = match (next, self.cursor.kind) {
                (Next::Read, _) => continue,
                (Next::Page, _) => break,
                (Next::Type, RowType::Category) => RowType::Product,
                (Next::Type, RowType::Product) => RowType::Label,
                (Next::Type, RowType::Label) => return Ok(false),
            };
            self.cursor.from = Default::default();
        }
        Ok(true)
    }

    async fn read_categories(&mut self, catalog: &Catalog) -> Result<Next, CatalogError> {
        for category in catalog.categories().await? {
            if self
                .add_texts(&category.key, category.originals(), &category.translations)
                .is_break()
            {
                return Ok(Next::Page);
            }
        }
        Ok(Next::Type)
    }

    async fn read_products(&mut self, catalog: &Catalog) -> Result<Next, CatalogError> {
        let first = self.cursor.from.0.parse::<Uuid>().ok();
        let after = first.map(|id| Uuid::from_u128(id.as_u128().saturating_sub(1)));
        let chunk = catalog.scan(after, STATUSES).await?;
        for product in &chunk.products {
            let fields = &product.fields;
            if self
                .add_texts(
                    &product.id.to_string(),
                    fields.originals(),
                    &fields.translations,
                )
                .is_break()
            {
                return Ok(Next::Page);
            }
        }
        let Some(last) = chunk.next else {
            return Ok(Next::Type);
        };
        self.cursor.from = (successor(last).to_string(), 0);
        Ok(Next::Read)
    }

    fn add_texts(
        &mut self,
        id: &str,
        originals: Originals<'_>,
        translations: &Translations,
    ) -> ControlFlow<()> {
        let untranslated = Translation::default();
        let translation = translations
            .get(self.locale.tag.as_str())
            .unwrap_or(&untranslated);
        let outdated = translation.outdated(originals);
        // A plain row would hide a translation's links, and the next edit would remove them.
        let has_html =
            originals.description_html.is_some() || translation.texts.description_html.is_some();
        for (index, field) in TextField::ALL.into_iter().enumerate() {
            let is_html = field == TextField::Description && has_html;
            let original = originals.source(field);
            let current = current_text(&translation.texts, field, is_html);
            let state = match current {
                None if original.trim().is_empty() => continue,
                None => TranslationState::Missing,
                Some(_) if outdated.contains(&field) => TranslationState::Outdated,
                Some(_) => TranslationState::Current,
            };
            let texts = [
                originals.name,
                original,
                current.as_deref().unwrap_or_default(),
            ];
            if self.examine((id, index), state, texts) {
                let row = TranslationRow {
                    kind: self.cursor.kind,
                    id: id.to_owned(),
                    field: if is_html { HTML_FIELD } else { field.as_str() },
                    locale: self.locale.tag.to_string(),
                    original: if is_html && originals.description_html.is_none() {
                        html::from_text(original)
                    } else {
                        original.to_owned()
                    },
                    current,
                    state,
                    version: Version::of_text(originals, &translation.texts, field).encode(),
                    title: originals.name.to_owned(),
                };
                self.push((id, index), row)?;
            }
        }
        Continue(())
    }

    /// Adds the labels that the locale has or that products need. The products' spelling wins.
    fn add_labels(&mut self, used: Vec<LabelId>) -> Next {
        let labels = &self.locale.labels;
        let stored = labels
            .iter()
            .map(|(name, value, _)| (name.to_owned(), value.map(str::to_owned)));
        let sorted: BTreeMap<String, LabelId> = stored
            .chain(used)
            .map(|id| (label_sort_key(&id), id))
            .collect();
        for (key, (name, value)) in sorted {
            let (id, current) = match &value {
                Some(value) => (format!("{name}:{value}"), labels.value_label(&name, value)),
                None => (name.clone(), labels.name_label(&name)),
            };
            let state = current.map_or(TranslationState::Missing, |_| TranslationState::Current);
            let texts = [
                &*name,
                value.as_deref().unwrap_or_default(),
                current.unwrap_or_default(),
            ];
            if !self.examine((&key, 0), state, texts) {
                continue;
            }
            let row = TranslationRow {
                kind: RowType::Label,
                id,
                field: LABEL_FIELD,
                locale: self.locale.tag.to_string(),
                original: value.unwrap_or_else(|| name.clone()),
                current: current.map(str::to_owned),
                state,
                version: Version::of_label(current).encode(),
                title: name,
            };
            if self.push((&key, 0), row).is_break() {
                return Next::Page;
            }
        }
        Next::Type
    }

    /// Returns whether a row with these texts belongs on the page. If the page only has counts, it
    /// counts the row instead.
    fn examine(
        &mut self,
        position: (&str, usize),
        state: TranslationState,
        texts: [&str; 3],
    ) -> bool {
        let (key, index) = &self.cursor.from;
        let is_found = |search: &String| {
            texts
                .iter()
                .any(|text| text.to_lowercase().contains(search))
        };
        let matches = position >= (key.as_str(), *index)
            && accepts(&self.filter.states, &state)
            && self.search.as_ref().is_none_or(is_found);
        if !matches || !self.filter.only_counts {
            return matches;
        }
        match state {
            TranslationState::Missing => self.counts.missing += 1,
            TranslationState::Outdated => self.counts.outdated += 1,
            TranslationState::Current => self.counts.current += 1,
        }
        false
    }

    /// Adds a row. If the page is full, the row starts the next one instead.
    fn push(&mut self, (key, index): (&str, usize), row: TranslationRow) -> ControlFlow<()> {
        if self.items.len() >= self.limit || self.bytes >= PAGE_BYTES {
            self.cursor.from = (key.to_owned(), index);
            return Break(());
        }
        self.bytes +=
            size_of_val(&row) + row.original.len() + row.current.as_ref().map_or(0, String::len);
        self.items.push(row);
        Continue(())
    }
}

fn accepts<T: PartialEq>(wanted: &[T], value: &T) -> bool {
    wanted.is_empty() || wanted.contains(value)
}

/// A tab sorts before every printable character, so each name is followed by its values.
fn label_sort_key((name, value): &LabelId) -> String {
    let mut key = label_key(name);
    if let Some(value) = value {
        key.push('\t');
        key.push_str(&label_key(value));
    }
    match key.char_indices().nth(LABEL_SORT_CHARS) {
        Some((end, _)) => format!("{}{}", &key[..end], hash(&key)),
        None => key,
    }
}
