//! The options and images of an item in a market that sells only some of a product's variants.
//!
//! If the red shirt is not sold in Switzerland, the Swiss item must have neither the color nor its
//! photo. Reading every variant's record to find that out would be slow, so the product's record
//! says which variants each option value and each image belongs to.

use std::collections::HashMap;

use serde::Deserialize;
use serde_json::value::{RawValue, to_raw_value};
use stanchion_kernel::Uuid;

use super::OptionRecord;
use crate::model::always_converts;
use crate::view::shown::ITEM_IMAGES;
use crate::{Image, Product, ProductOption, Variant};

/// Indexes into a product's variants.
type Owners = Vec<usize>;

#[derive(Deserialize)]
pub(super) struct Assortment<'a> {
    /// The owners of each value of each option, in the order of the product's record.
    values: Vec<Owners>,
    /// The images that an item can show. It is empty if none has owners, because all markets then
    /// show the same.
    #[serde(borrow)]
    images: Vec<OwnedImage<'a>>,
}

#[derive(Deserialize)]
struct OwnedImage<'a> {
    id: Uuid,
    /// Empty for an image of the whole product.
    owners: Owners,
    #[serde(borrow)]
    image: &'a RawValue,
}

impl Assortment<'_> {
    /// Encodes the public `options` and `ready` images of a product; `None` if any market would
    /// sell all of its variants or none.
    pub(super) fn encode(
        product: &Product,
        options: &[ProductOption],
        ready: &[&Image],
    ) -> serde_json::Result<Option<Box<RawValue>>> {
        let can_differ = |variant: &Variant| {
            !variant.fields.markets.is_empty()
                || !always_converts(variant.fields.regular_price, product.currency())
        };
        if product.variants.len() < 2 || !product.variants.iter().any(can_differ) {
            return Ok(None);
        }
        let mut value_owners = HashMap::<_, Owners>::new();
        let mut image_owners = HashMap::<_, Owners>::new();
        for (at, variant) in product.variants.iter().enumerate() {
            for value in &variant.fields.options {
                value_owners.entry(value).or_default().push(at);
            }
            for id in &variant.fields.image_ids {
                image_owners.entry(*id).or_default().push(at);
            }
        }
        let mut values = Vec::new();
        for option in options {
            for value in &option.values {
                values.push(
                    value_owners
                        .remove(&(&option.name, value))
                        .unwrap_or_default(),
                );
            }
        }
        let mut images = Vec::new();
        let mut unowned = 0;
        for image in ready {
            if let Some(owners) = image_owners.remove(&image.id) {
                images.push((image.id, owners, image));
            } else if unowned < ITEM_IMAGES {
                unowned += 1;
                images.push((image.id, Owners::new(), image));
            }
        }
        if images.len() == unowned {
            images.clear();
        }
        to_raw_value(&(values, images)).map(Some)
    }

    /// Removes the option values that no variant for sale has.
    pub(super) fn narrow_options(&self, options: &mut Vec<OptionRecord<'_>>, for_sale: &[usize]) {
        let mut is_kept = self.values.iter().map(|owners| is_sold(owners, for_sale));
        for option in &mut *options {
            option.values.retain(|_| is_kept.next() == Some(true));
        }
        options.retain(|option| !option.values.is_empty());
    }

    /// Picks the images for a variant with these `image_ids`; `None` if they are the same as in the
    /// shop itself.
    pub(super) fn pick_images(
        &self,
        image_ids: &RawValue,
        for_sale: &[usize],
    ) -> serde_json::Result<Option<Box<RawValue>>> {
        let mut shown: Vec<_> = self
            .images
            .iter()
            .filter(|image| image.owners.is_empty() || is_sold(&image.owners, for_sale))
            .collect();
        if shown.len() == self.images.len() {
            return Ok(None);
        }
        let own: Vec<Uuid> = serde_json::from_str(image_ids.get())?;
        shown.sort_by_key(|image| !own.contains(&image.id));
        let picked: Vec<_> = shown
            .iter()
            .take(ITEM_IMAGES)
            .map(|owned| owned.image)
            .collect();
        to_raw_value(&picked).map(Some)
    }
}

fn is_sold(owners: &[usize], for_sale: &[usize]) -> bool {
    owners.iter().any(|at| for_sale.binary_search(at).is_ok())
}
