//! Decides which stored variant each row of a shop file describes, and with that its SKU and its slug.
//!
//! A merchant imports an export, edits the shop, and imports the next one. Rows have no id that we could rely on: SKUs are often missing, and
//! duplicating a product in Shopify copies them. If a row for "Linen shirt, M" carries the SKU of the stored "Cotton shirt, M", trusting the
//! SKU would overwrite the cotton shirt and hand its stock to another product.
//!
//! So a SKU belongs to its present owner. A row that has no SKU, or that of another variant, is identified by its slug and its option values.
//! A row that could be several variants is rejected, because a wrong guess would go unnoticed.

mod group;

use std::collections::HashMap;
use std::ops::Range;

use self::group::{Group, TAKEN};
use super::stored::{self, Groups, Owners, Stored};
use super::variants::FileImport;
use crate::backend::Upserted;
use crate::model::reject;
use crate::shop_file::{Claim, Role, SHOP_ID, Variant, Warnings};
use crate::upsert::Outcome;
use crate::{Catalog, CatalogError, Product};

/// The rows of a product, and the stored variants with its slug.
pub(super) type Listed = (Range<usize>, Vec<Product>);

/// Gives each row its final SKU and slug. A row that must not be written gets its outcome.
pub(super) async fn apply(
    catalog: &Catalog,
    file: &FileImport,
    variants: &mut [Variant],
    outcomes: &mut [Option<Outcome>],
    warnings: &mut Warnings,
) -> Result<Vec<Listed>, CatalogError> {
    let ranges = product_ranges(variants);
    let mut owners = stored::owners(catalog, variants).await?;
    mark_renamed(&mut owners, variants);
    for range in &ranges {
        keep_slug(&mut variants[range.clone()], &owners);
    }
    let groups = stored::groups(catalog, variants).await?;
    let mut listed = Vec::new();
    for range in ranges {
        let rows = &mut variants[range.clone()];
        let outcomes = &mut outcomes[range.clone()];
        let namesakes = choose_slug(rows, &groups);
        let first = &rows[0].identity;
        let has_slug = first.columns.slug || rows[0].patch.get("name").is_some();
        let products = groups.get(&first.slug.text).filter(|_| has_slug);
        let products = products.cloned().unwrap_or_default();
        let members: Vec<_> = products.iter().map(Stored::new).collect();
        if is_stray_parent(&rows[0], &owners, &namesakes) {
            warnings.add_line(rows[0].line, "no_variants", &rows[0].sku);
            rows[0].quantity = None;
            rows[0].backorders = None;
            rows[0].images = Vec::new();
            outcomes[0] = Some(Ok(Upserted::Unchanged));
            continue;
        }
        let group = Group::new(rows, &members, &namesakes, &owners, file);
        let skus: Vec<_> = (0..rows.len()).map(|at| group.sku(at)).collect();
        let is_whole = group.is_whole(&skus);
        let sets_options = group.sets_options;
        let mut position = members
            .iter()
            .map(|member| member.position)
            .max()
            .unwrap_or(0);
        for ((row, outcome), sku) in rows.iter_mut().zip(outcomes).zip(skus) {
            match sku {
                Ok(sku) => {
                    warn_of_shared_sku(row, &sku, &owners, warnings);
                    let member = || members.iter().find(|member| member.sku == sku);
                    let stored = owners.get(&sku).or_else(member);
                    row.sku = sku;
                    row.matched.sets_options = sets_options;
                    accept(row, stored, is_whole, warnings);
                    if stored.is_none() {
                        row.join(&products);
                    }
                }
                Err(reason) => *outcome = Some(Err(unmatched(reason))),
            }
            if row.matched.is_new && !row.matched.sets_position {
                position += 1;
                row.identity.position = position;
            }
        }
        listed.push((range, products));
    }
    reject_repeated_skus(variants, outcomes);
    Ok(listed)
}

/// Returns the indexes of the rows of each product.
fn product_ranges(variants: &[Variant]) -> Vec<Range<usize>> {
    let mut ranges = Vec::new();
    let mut start = 0;
    for rows in variants.chunk_by(|a, b| a.identity.slug.text == b.identity.slug.text) {
        ranges.push(start..start + rows.len());
        start += rows.len();
    }
    ranges
}

/// Marks the simple products of WooCommerce whose ID has another SKU in the file, so that the row with their old SKU is not mistaken
/// for them.
fn mark_renamed(owners: &mut Owners, rows: &[Variant]) {
    // A variation has the `shop_id` of its parent.
    let is_simple = |row: &&Variant| row.identity.derived[0].strip_prefix("woo-") == shop_id(row);
    let named = rows.iter().filter(|row| row.identity.claim == Claim::Sole);
    let skus = named
        .filter(is_simple)
        .filter_map(|row| Some((shop_id(row)?, &row.sku)));
    let skus: HashMap<_, _> = skus.collect();
    for owner in owners.values_mut() {
        let sku = owner.shop_id.as_deref().and_then(|id| skus.get(id));
        let is_simple = owner.names.is_empty() && owner.position <= 1;
        owner.is_renamed = is_simple && sku.is_some_and(|sku| **sku != owner.sku);
    }
}

/// Checks that no other product has taken the SKU of a new variant since it was matched.
pub(super) fn check_owner(row: &Variant, current: Option<&Product>) -> Result<(), CatalogError> {
    let is_other = |product: &Product| product.slug.as_ref() != Some(&row.identity.slug.text);
    if row.matched.is_new && current.is_some_and(is_other) {
        Err(unmatched(TAKEN))
    } else {
        Ok(())
    }
}

fn unmatched(reason: &str) -> CatalogError {
    let mut errors = Vec::new();
    let message = format!("cannot be matched safely, because {reason}");
    reject(&mut errors, "/sku", &message);
    CatalogError::Invalid(errors)
}

/// Returns the ID of the row's product in WooCommerce.
fn shop_id(row: &Variant) -> Option<&str> {
    row.patch["private_attributes"][SHOP_ID].as_str()
}

/// Keeps the stored slug of a WooCommerce product while its name stays, because the file has no slugs.
fn keep_slug(rows: &mut [Variant], owners: &Owners) {
    let kept = rows.iter().find_map(|row| {
        let Some(owner) = owners.get(&row.sku) else {
            // A variant that gets its first SKU is known by its ID, whatever its name is now.
            let by_id = owners.get(&row.identity.derived[0]);
            return by_id.filter(|_| row.identity.has_id)?.slug.as_ref();
        };
        let is_same = match owner.shop_id.as_deref().zip(shop_id(row)) {
            Some((stored, listed)) => stored == listed,
            None => !matches!(row.identity.claim, Claim::Shared(_)),
        };
        let is_kept = is_same && !row.identity.is_shopify() && row.patch["name"] == *owner.name;
        owner.slug.as_ref().filter(|_| is_kept)
    });
    if let Some(kept) = kept {
        for row in rows {
            row.identity.slug.text.clone_from(kept);
        }
    }
}

/// Keeps a WooCommerce product apart from others with its name. Returns the stored variants of all slugs that this name can have.
fn choose_slug(rows: &mut [Variant], groups: &Groups) -> Vec<Stored> {
    let slug = rows[0].identity.slug.clone();
    if slug.plain.is_none() {
        return Vec::new();
    }
    let mut slugs = vec![&slug.text];
    slugs.extend(
        slug.plain
            .iter()
            .chain(&slug.second)
            .filter(|candidate| **candidate != slug.text),
    );
    let products = slugs
        .into_iter()
        .filter_map(|candidate| groups.get(candidate))
        .flatten();
    let namesakes: Vec<_> = products.map(Stored::new).collect();
    let is_own = |namesake: &&Stored| match namesake.shop_id.as_deref().zip(shop_id(&rows[0])) {
        Some((stored, listed)) if stored == listed => true,
        ids => rows.iter().any(|row| {
            let is_shared = matches!(row.identity.claim, Claim::Shared(_));
            row.sku == namesake.sku
                && (!is_shared || (ids.is_none() && namesake.slug == Some(slug.text.clone())))
        }),
    };
    let own = namesakes
        .iter()
        .find(is_own)
        .and_then(|namesake| namesake.slug.clone());
    let second = slug.second.filter(|_| groups.contains_key(&slug.text));
    if let Some(chosen) = own.or(second) {
        for row in rows {
            row.identity.slug.text.clone_from(&chosen);
        }
    }
    namesakes
}

/// Whether a row without variants may belong to a stored product, which it must not join as a further variant.
fn is_stray_parent(row: &Variant, owners: &Owners, namesakes: &[Stored]) -> bool {
    let may_be_own = |namesake: &Stored| {
        let ids = namesake.shop_id.as_deref().zip(shop_id(row));
        ids.is_none_or(|(stored, listed)| stored == listed)
    };
    let lacks_name = row.patch.get("name").or(row.defaults.get("name")).is_none();
    let is_stray = lacks_name || namesakes.iter().any(may_be_own);
    row.identity.role == Role::Parent
        && (row.identity.is_shopify() || (is_stray && !owners.contains_key(&row.sku)))
}

fn warn_of_shared_sku(row: &Variant, sku: &str, owners: &Owners, warnings: &mut Warnings) {
    let own = &row.identity.own_sku;
    let slug = &row.identity.slug.text;
    if row.identity.claim == Claim::None || sku == own {
        return;
    }
    let owner = match (owners.get(own), row.identity.claim) {
        (Some(owner), _) => owner.slug.as_ref().unwrap_or(&owner.name).clone(),
        (None, Claim::Shared(first)) => format!("row {first}"),
        (None, _) => "no product".to_owned(),
    };
    let example = format!("{own} belongs to {owner}, so {slug} has the SKU {sku}");
    warnings.add_line(row.line, "shared_sku", &example);
}

/// Limits a row to the fields that it can give its `stored` variant. A product `is_whole` if the file has all of its stored variants.
fn accept(row: &mut Variant, stored: Option<&Stored>, is_whole: bool, warnings: &mut Warnings) {
    let identity = &row.identity;
    let mut warn = |kind| warnings.add_line(row.line, kind, &row.sku);
    let is_variation =
        stored.is_some_and(|product| !product.names.is_empty() || product.position > 1);
    let is_detached = match identity.role {
        Role::Orphan => true,
        Role::Unknown if identity.is_shopify() => !is_whole,
        Role::Unknown => is_variation,
        Role::Variant | Role::Parent => false,
    };
    if is_detached && identity.role == Role::Unknown && identity.columns.product {
        warn("unknown_parent");
    }
    if let Some(kind) = row.price_warning(stored.map(|product| product.pricing)) {
        warn(kind);
    }
    // Without a quantity, a variation follows the column of its parent, which the file does not describe.
    if is_detached && !identity.is_shopify() && row.quantity.is_none() {
        row.backorders = None;
    }
    row.matched.is_new = stored.is_none();
    row.matched.is_detached = is_detached;
    row.matched.sets_options &= identity.is_shopify() || !is_detached || stored.is_none();
    row.matched.sets_position = row.matched.sets_options && is_whole && identity.columns.position;
    row.image_columns.has_gallery &= !is_detached;
    row.image_columns.has_own |= !is_variation;
}

/// Rejects all rows that were matched with the same variant.
fn reject_repeated_skus(variants: &[Variant], outcomes: &mut [Option<Outcome>]) {
    let mut rows: HashMap<&str, Vec<usize>> = HashMap::new();
    for (at, variant) in variants.iter().enumerate() {
        if outcomes[at].is_none() {
            rows.entry(&variant.sku).or_default().push(at);
        }
    }
    let reason = "another row fits the same variant: add SKUs and all option columns";
    for at in rows
        .into_values()
        .filter(|indexes| indexes.len() > 1)
        .flatten()
    {
        outcomes[at] = Some(Err(unmatched(reason)));
    }
}
