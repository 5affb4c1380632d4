//! Groups: the products that have the same slug.

use std::collections::HashMap;

use futures_util::stream::try_unfold;
use futures_util::{Stream, StreamExt as _};
use serde::Serialize;
use stanchion_kernel::{Timestamp, Uuid};
use utoipa::ToSchema;

use crate::query::check_limit;
use crate::{Catalog, CatalogError, Product, is_slug};

/// Largest number of products with the same slug.
pub const MAX_VARIANTS: usize = 2_048;
/// Number of products after which a chunk of a scan ends.
const CHUNK: u32 = 1_000;
/// Largest number of renames that are followed. An old slug names a product, so there is a second one only if that product is deleted.
const MAX_RENAMES: usize = 4;
/// Fingerprint of the query in the cursors of groups.
const GROUP_LIST: &[u8; 16] = b"groups by slug  ";

/// A page of groups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct GroupPage {
    /// Groups by slug.
    pub items: Vec<GroupSummary>,
    /// `cursor` for the next page; `null` on the last page.
    pub next_cursor: Option<String>,
}

/// A group in a list of groups.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, ToSchema)]
pub struct GroupSummary {
    /// Slug of the variants.
    pub slug: String,
    /// Number of variants.
    pub variant_count: i64,
    /// Time of the last change of one of these variants.
    #[schema(value_type = String, format = DateTime)]
    pub updated_at: Timestamp,
}

/// Returns a string that changes whenever one of the variants changes, or one is added or removed. The start or end of a sale does not
/// count, and neither do unreadable variants, because readers do not get them.
pub fn group_revision(variants: &[Product]) -> String {
    let mut hasher = blake3::Hasher::new();
    for variant in variants
        .iter()
        .filter(|variant| variant.unreadable.is_empty())
    {
        hasher.update(variant.id.as_bytes());
        hasher.update(&variant.edited_version.to_le_bytes());
        hasher.update(&variant.updated_at.as_micros().to_le_bytes());
    }
    hasher.finalize().to_hex()[..32].to_owned()
}

impl Catalog {
    /// Lists a page of groups by slug. Without `any_status`, only active variants count.
    ///
    /// # Errors
    /// [`CatalogError::InvalidQuery`], [`CatalogError::InvalidCursor`], or [`CatalogError::Store`].
    pub async fn list_groups(
        &self,
        any_status: bool,
        limit: Option<u32>,
        cursor: Option<&str>,
    ) -> Result<GroupPage, CatalogError> {
        let limit = check_limit(limit)?;
        let after = cursor.map_or(Some(String::new()), |text| {
            self.cursors.read(GROUP_LIST, text)
        });
        let after = after.ok_or(CatalogError::InvalidCursor)?;
        let mut items = self.groups(&after, any_status, limit + 1).await?;
        let has_more = items.len() > limit as usize;
        items.truncate(limit as usize);
        let last = items.last().filter(|_| has_more);
        let next_cursor = last.map(|last| self.cursors.write(GROUP_LIST, &last.slug));
        Ok(GroupPage { items, next_cursor })
    }

    /// Finds the group to which each slug leads: its own, or else the one to which its products have moved. Without `any_status`, only
    /// active products count. Slugs that lead nowhere are missing.
    ///
    /// # Errors
    /// [`CatalogError::Store`].
    pub async fn present_slugs(
        &self,
        slugs: Vec<&str>,
        any_status: bool,
    ) -> Result<HashMap<String, String>, CatalogError> {
        let valid = slugs.into_iter().filter(|slug| is_slug(slug));
        let mut open: HashMap<&str, String> = valid.map(|slug| (slug, slug.to_owned())).collect();
        let mut present = HashMap::new();
        for _ in 0..=MAX_RENAMES {
            let mut targets = HashMap::new();
            for slugs in open
                .values()
                .cloned()
                .collect::<Vec<_>>()
                .chunks(CHUNK as usize)
            {
                targets.extend(self.slug_targets(slugs, any_status).await?);
            }
            open.retain(|wanted, slug| match targets.get(slug) {
                Some(same) if same == slug => {
                    present.insert((*wanted).to_owned(), same.clone());
                    false
                }
                Some(next) => {
                    slug.clone_from(next);
                    true
                }
                None => false,
            });
        }
        Ok(present)
    }

    /// Reads all readable products of any status in chunks that contain only whole groups, in the order of
    /// [`variants`](crate::backend::GroupStore::variants). A chunk has at most 1,000 products plus one group.
    ///
    /// A product that changes during the scan can be missing or occur twice. Follow the change feed from before the scan to correct this.
    pub fn scan(&self) -> impl Stream<Item = Result<Vec<Product>, CatalogError>> + Send + use<> {
        let ungrouped = try_unfold(
            (self.backend(), Uuid::nil()),
            |(backend, after)| async move {
                let products = backend.ungrouped(after, CHUNK).await?;
                let last = products.last().map(|last| last.id);
                Ok(last.map(|last| (products, (backend, last))))
            },
        );
        let grouped = try_unfold(
            (self.backend(), Vec::new(), String::new()),
            |(backend, mut groups, after)| async move {
                if groups.is_empty() {
                    groups = backend.groups(&after, true, CHUNK).await?;
                }
                let mut room = i64::from(CHUNK);
                let fitting = groups.iter().take_while(|group| {
                    room -= group.variant_count;
                    room + group.variant_count > 0
                });
                let slugs: Vec<&str> = fitting.map(|group| group.slug.as_str()).collect();
                let Some(last) = slugs.last().map(|last| (*last).to_owned()) else {
                    return Ok(None);
                };
                let products = backend.variants(&slugs).await?;
                let rest = groups.split_off(slugs.len());
                Ok(Some((products, (backend, rest, last))))
            },
        );
        let catalog = self.clone();
        ungrouped
            .chain(grouped)
            .map(move |chunk| chunk.map(|products| catalog.all_published(products)))
    }
}
