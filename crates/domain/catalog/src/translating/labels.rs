//! Finds the options and attributes that need labels.
//!
//! No table lists them, so all products must be read before the first label can be listed. That can
//! be too much for one request. Requests therefore share one scan: each advances it a little, and
//! returns an empty page until it is complete. Later pages reuse its result.

use std::collections::BTreeMap;

use stanchion_kernel::Uuid;
use tokio::sync::Mutex;

use super::list::STATUSES;
use crate::limits::{MAX_LABEL_BYTES, MAX_LABELS};
use crate::{Catalog, CatalogError, Product, Scalar, label_key};

/// Largest number of options and attributes that are listed.
const MAX_NAMES: usize = 2_000;

/// The name of an option or an attribute, alone or with one of its values.
pub(super) type LabelId = (String, Option<String>);

/// A process's latest scan for options and attributes.
#[derive(Debug, Default)]
pub struct UsedLabels(Mutex<Option<Scan>>);

#[derive(Debug, Default)]
struct Scan {
    /// Its start, as a UUIDv7. A list that began later needs a newer scan.
    started: Uuid,
    after: Option<Uuid>,
    is_complete: bool,
    groups: BTreeMap<String, Group>,
    value_count: usize,
    value_bytes: usize,
}

#[derive(Debug, Default)]
struct Group {
    name: String,
    /// The first spelling of each value, by its key.
    values: BTreeMap<String, String>,
    has_too_many_values: bool,
}

impl UsedLabels {
    /// Reads at most one chunk of products. Returns the result once a scan is complete that began
    /// after `list_started`.
    pub(super) async fn advance(
        &self,
        catalog: &Catalog,
        list_started: Uuid,
    ) -> Result<Option<Vec<LabelId>>, CatalogError> {
        let mut latest = self.0.lock().await;
        // An unfinished scan always continues, or a series of new lists could keep all of them from
        // ending.
        latest.take_if(|scan| scan.is_complete && scan.started < list_started);
        let scan = latest.get_or_insert_with(|| Scan {
            // The list may have begun on a server whose clock is ahead.
            started: catalog.ids.next().max(list_started),
            ..Scan::default()
        });
        if !scan.is_complete {
            let chunk = catalog.scan(scan.after, STATUSES).await?;
            for product in &chunk.products {
                scan.add_product(product);
            }
            scan.after = chunk.next;
            scan.is_complete = chunk.next.is_none();
        }
        Ok((scan.is_complete && scan.started >= list_started).then(|| scan.ids()))
    }
}

impl Scan {
    fn add_product(&mut self, product: &Product) {
        let variants = product.variants.iter().map(|variant| &variant.fields);
        for (name, value) in variants.clone().flat_map(|variant| &variant.options) {
            self.add(name, value);
        }
        let of_variants = variants.flat_map(|variant| variant.attributes.iter());
        for (name, value) in product.fields.attributes.iter().chain(of_variants) {
            for scalar in value.scalars() {
                match scalar {
                    Scalar::Text(text) => self.add(name, text),
                    _ => self.add(name, ""),
                }
            }
        }
    }

    /// Adds a name, and its value if that has a letter to translate.
    fn add(&mut self, name: &str, value: &str) {
        let key = label_key(name);
        if self.groups.len() >= MAX_NAMES && !self.groups.contains_key(&key) {
            return;
        }
        let group = self.groups.entry(key).or_insert_with(|| Group {
            name: name.to_owned(),
            ..Group::default()
        });
        if !group.has_too_many_values && value.contains(char::is_alphabetic) {
            group.values.entry(label_key(value)).or_insert_with(|| {
                self.value_count += 1;
                self.value_bytes += value.len();
                value.to_owned()
            });
        }
        if self.groups.len() + self.value_count > MAX_LABELS || self.value_bytes > MAX_LABEL_BYTES {
            self.drop_largest_group();
        }
    }

    /// The attribute with the most values is usually something like a part number, which must not
    /// crowd out the colors.
    fn drop_largest_group(&mut self) {
        if let Some(group) = self
            .groups
            .values_mut()
            .max_by_key(|group| group.values.len())
        {
            self.value_count -= group.values.len();
            self.value_bytes -= group.values.values().map(String::len).sum::<usize>();
            group.values.clear();
            group.has_too_many_values = true;
        }
    }

    fn ids(&self) -> Vec<LabelId> {
        let mut ids = Vec::new();
        for Group { name, values, .. } in self.groups.values() {
            ids.push((name.clone(), None));
            ids.extend(
                values
                    .values()
                    .map(|value| (name.clone(), Some(value.clone()))),
            );
        }
        ids
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn part_numbers_do_not_crowd_out_colors() {
        let mut scan = Scan::default();
        scan.add("Color", "Red");
        for number in 0..MAX_LABELS {
            scan.add("Part", &format!("P-{number}"));
        }
        scan.add("color", "Blue");
        assert_eq!(
            serde_json::json!(scan.ids()),
            serde_json::json!([
                ["Color", null],
                ["Color", "Blue"],
                ["Color", "Red"],
                ["Part", null]
            ])
        );
    }
}
