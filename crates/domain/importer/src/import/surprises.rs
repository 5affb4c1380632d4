//! Changes that are valid, but more often a mistake in the file than intended.

use std::collections::{HashMap, HashSet};

use stanchion_catalog::{Market, Markets, Product, Sale, Status, VariantFields, Write, currency};
use stanchion_kernel::{Timestamp, Uuid};
use unicode_normalization::UnicodeNormalization as _;

use crate::plan::Row;
use crate::shop_file::{Warning, has_ended};

/// Factor from which an import warns of a new price. Its typical mistake is a wrong decimal mark,
/// perhaps in a price that has also changed.
const IMPORT_PRICE_FACTOR: i64 = 5;
/// Factor by which a bulk change can change a price without a warning. Its typical mistake is "set
/// to 10" instead of "lower by 10".
const BULK_PRICE_FACTOR: i64 = 2;

/// Says whether the lower and the higher of two prices are surprisingly far apart.
type IsJump = fn(i64, i64) -> bool;

pub(super) fn is_import_jump(low: i64, high: i64) -> bool {
    high >= low.saturating_mul(IMPORT_PRICE_FACTOR)
}

fn is_bulk_jump(low: i64, high: i64) -> bool {
    high > low.saturating_mul(BULK_PRICE_FACTOR)
}

/// A variant's prices in the shop or in one market, with the status of its product.
#[derive(Clone, Copy)]
struct Offer {
    regular_price: i64,
    sale: Option<Sale>,
    enabled: bool,
    status: Status,
}

/// The shop itself, or one of its markets.
#[derive(Clone, Copy)]
struct PriceList<'a> {
    market: Option<&'a Market>,
    shop_currency: &'a str,
}

impl<'a> PriceList<'a> {
    /// Lists the shop, and each market in which a variant has or had an entry. The others would
    /// only repeat the shop's warnings.
    fn all_of(
        old: Option<&'a VariantFields>,
        new: &'a VariantFields,
        markets: &'a Markets,
        shop_currency: &'a str,
    ) -> impl Iterator<Item = Self> {
        let with_entry = markets
            .iter()
            .filter(move |market| {
                let has_entry = |fields: &VariantFields| fields.markets.contains_key(&market.key);
                has_entry(new) || old.is_some_and(has_entry)
            })
            .map(|market| Some(market.as_ref()));
        std::iter::once(None)
            .chain(with_entry)
            .map(move |market| Self {
                market,
                shop_currency,
            })
    }

    /// Returns `None` if the variant has no price here. A converted price counts, so that a
    /// variant's first own price is checked too.
    fn offer(self, fields: &VariantFields, status: Status) -> Option<Offer> {
        let Some(market) = self.market else {
            return Some(Offer {
                regular_price: fields.regular_price,
                sale: fields.sale,
                enabled: fields.enabled,
                status,
            });
        };
        let entry = fields.markets.get(&market.key).copied().unwrap_or_default();
        let regular_price = entry.regular_price.or_else(|| {
            market
                .fields
                .convert_regular_price(fields.regular_price, self.shop_currency)
        })?;
        Some(Offer {
            regular_price,
            sale: entry.sale,
            enabled: fields.enabled && entry.enabled,
            status,
        })
    }

    fn currency(self) -> &'a str {
        self.market
            .map_or(self.shop_currency, |market| &market.fields.currency)
    }

    fn key(self) -> Option<&'a str> {
        self.market.map(|market| market.key.as_str())
    }
}

/// Names a variant in a warning.
fn label(sku: &str, market: Option<&str>) -> String {
    match market {
        Some(key) => format!("{sku} in {key}"),
        None => sku.to_owned(),
    }
}

/// Returns the SKU that stands for a product in a report: the `stated` one, or else any.
pub(super) fn first_sku<'a>(
    current: Option<&'a Product>,
    write: &'a Write,
    stated: Option<&'a str>,
) -> &'a str {
    let stored = current.and_then(|product| product.variants.first());
    let written = write.variants.first().map(|new| &new.fields);
    let any = stored.map(|old| &old.fields).or(written);
    stated
        .or(any.map(|fields| &*fields.sku))
        .unwrap_or_default()
}

/// Returns the warnings about the prices in a bulk change's write, one for each finding. They have
/// no line.
pub fn surprising_prices(
    current: &Product,
    write: &Write,
    markets: &Markets,
    now: Timestamp,
) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for (line, kind, example) in find(Some(current), write, &[], markets, is_bulk_jump, now) {
        let message = match kind {
            "price_jump" => "A price would more than double, or fall by more than half.",
            "raised_price" => {
                "Shoppers would pay more at once, because the new sale replaces a running one."
            }
            "zero_price" => "A published product would be free.",
            "removed_sale" => "A sale with dates would be removed, or lose its dates.",
            _ => continue,
        };
        warnings.push(Warning {
            message: message.to_owned(),
            ..Warning::new(kind, line, &example)
        });
    }
    warnings
}

/// Returns the warnings about an undo's write. If a price was 10 instead of 660 when a sale took
/// 20 % off, shoppers would still pay 8.
///
/// `is_later` says whether a variant's sale, in the shop or in a market, is newer than the price
/// that is undone. It may then be computed from it.
pub fn kept_sales(
    current: &Product,
    write: &Write,
    markets: &Markets,
    now: Timestamp,
    is_later: impl Fn(Uuid, Option<&str>) -> bool,
) -> Vec<Warning> {
    let message = "A sale would keep its price, although that may be based on the price that is undone. End it or change it too.";
    let mut warnings = Vec::new();
    let status = write.fields.status;
    for variant in &write.variants {
        let Some(before) = &variant.before else {
            continue;
        };
        for list in PriceList::all_of(Some(before), &variant.fields, markets, current.currency()) {
            if let Some(old) = list.offer(before, status)
                && let Some(new) = list.offer(&variant.fields, status)
                && let Some(sale) = new.sale
                && old.sale == Some(sale)
                && !has_ended(&sale, now)
                && old.regular_price != new.regular_price
                && (is_later(variant.id, list.key())
                    || becomes_too_cheap(sale.price, old.regular_price, new.regular_price))
            {
                warnings.push(Warning {
                    message: message.to_owned(),
                    ..Warning::new("kept_sale", 0, &label(&variant.fields.sku, list.key()))
                });
                break;
            }
        }
    }
    warnings
}

/// Whether a higher regular price leaves a sale at less than half of it.
fn becomes_too_cheap(sale_price: i64, old_price: i64, new_price: i64) -> bool {
    (sale_price..new_price).contains(&old_price)
        && sale_price.saturating_mul(BULK_PRICE_FACTOR) < new_price
}

/// Compares a write with the stored product. Returns each finding with its line, its kind and an
/// example.
pub(super) fn find(
    current: Option<&Product>,
    write: &Write,
    rows: &[Row],
    markets: &Markets,
    is_jump: IsJump,
    now: Timestamp,
) -> Vec<(u64, &'static str, String)> {
    let first_line = rows.first().map_or(0, |row| row.line);
    let status = write.fields.status;
    let old_status = current.map_or(status, |product| product.fields.status);
    let mut found = Vec::new();
    let written = write.variants.iter();
    let mut variants: Vec<_> = written
        .map(|new| (new.before.as_ref(), &new.fields))
        .collect();
    if let Some(current) = current {
        let stated = rows.iter().find_map(|row| row.sku.as_deref());
        let sku = first_sku(Some(current), write, stated);
        for (kind, old, new) in [
            ("new_slug", &*current.fields.slug, &*write.fields.slug),
            ("new_status", old_status.as_str(), status.as_str()),
        ] {
            if old != new {
                found.push((first_line, kind, format!("{sku}: {old} to {new}")));
            }
        }
        // Publishing a product also publishes the prices that stay.
        if old_status != status {
            let removed = write.removed.iter().map(|old| old.id);
            let gone: HashSet<_> = write
                .variants
                .iter()
                .map(|new| new.id)
                .chain(removed)
                .collect();
            let kept = current
                .variants
                .iter()
                .filter(|old| !gone.contains(&old.id));
            variants.extend(kept.map(|old| (Some(&old.fields), &old.fields)));
        }
    }
    let lines = rows.iter().map(|row| (row.sku.as_deref(), row.line));
    let lines: HashMap<_, _> = lines.collect();
    let code = current
        .map(Product::currency)
        .or(write.currency.as_deref())
        .unwrap_or_default();
    for (before, fields) in variants {
        let line = lines.get(&Some(&*fields.sku)).copied();
        // A variant counts once for each kind, even if several markets are affected.
        let mut kinds = Vec::new();
        for list in PriceList::all_of(before, fields, markets, code) {
            let old = before.and_then(|before| list.offer(before, old_status));
            let label = label(&fields.sku, list.key());
            let findings = match list.offer(fields, status) {
                Some(new) => compare(old, new, &label, list.currency(), is_jump, now),
                None if old.is_some_and(|old| old.enabled) => vec![("removed_price", label)],
                None => Vec::new(),
            };
            for (kind, example) in findings {
                if !kinds.contains(&kind) {
                    kinds.push(kind);
                    found.push((line.unwrap_or(first_line), kind, example));
                }
            }
        }
    }
    for variant in &write.variants {
        if let Some(raised) = variant.raised_price(markets, code, now) {
            let line = lines.get(&Some(&*raised.sku)).copied();
            let example = raised.to_string();
            found.push((line.unwrap_or(first_line), "raised_price", example));
        }
    }
    found
}

/// Finds the values of an option that the search's filters treat as one, such as `M` and `m`, if a
/// written variant has one of them.
pub(super) fn similar_options(write: &Write, rows: &[Row]) -> Vec<(u64, &'static str, String)> {
    let mut found = Vec::new();
    // These include the values of the variants that stay as they are.
    for option in &write.fields.options {
        let name = &option.name;
        let variant_with = |value: &String| {
            let mut written = write.variants.iter().map(|new| &new.fields);
            written.find(|fields| fields.options.get(name) == Some(value))
        };
        let mut spellings = HashMap::<String, &String>::new();
        for value in &option.values {
            let folded = value.trim().to_lowercase().nfc().collect();
            if let Some(other) = spellings.insert(folded, value)
                && let Some(VariantFields { sku, .. }) =
                    variant_with(value).or_else(|| variant_with(other))
            {
                let row = rows.iter().find(|row| row.sku.as_ref() == Some(sku));
                let line = row.or(rows.first()).map_or(0, |row| row.line);
                found.push((
                    line,
                    "similar_options",
                    format!("{sku}: {name} {other} and {value}"),
                ));
            }
        }
    }
    found
}

fn compare(
    old: Option<Offer>,
    new: Offer,
    label: &str,
    code: &str,
    is_jump: IsJump,
    now: Timestamp,
) -> Vec<(&'static str, String)> {
    let mut found = Vec::new();
    let is_open = |sale: &Sale| !has_ended(sale, now);
    // A scheduled sale counts, because nobody reads a report when it starts.
    let lowest = |offer: Offer| {
        let regular = offer.regular_price;
        let sale = offer.sale.filter(is_open);
        sale.map_or(regular, |sale| sale.price.min(regular))
    };
    let is_free =
        |offer: Offer, amount: i64| offer.status == Status::Active && offer.enabled && amount == 0;
    if is_free(new, lowest(new)) && !old.is_some_and(|old| is_free(old, lowest(old))) {
        found.push(("zero_price", label.to_owned()));
    }
    let Some(old) = old else {
        return found;
    };
    let is_planned = |sale: Sale| sale.has_dates() && is_open(&sale);
    if old.sale.is_some_and(is_planned) && !new.sale.is_some_and(is_planned) {
        found.push(("removed_sale", label.to_owned()));
    }
    match (old.enabled, new.enabled) {
        (true, false) => found.push(("new_status", format!("{label}: enabled to disabled"))),
        (false, true) => found.push(("new_status", format!("{label}: disabled to enabled"))),
        _ => {}
    }
    let mut changes = vec![
        [lowest(old), lowest(new)],
        [old.regular_price, new.regular_price],
    ];
    // A sale price that slips upward is hidden by the regular price, which shoppers then pay.
    if let Some((before, after)) = old.sale.filter(is_open).zip(new.sale.filter(is_open)) {
        changes.push([before.price, after.price]);
    }
    let is_surprising = |&[before, after]: &[i64; 2]| {
        is_jump(before.min(after), before.max(after)) && before > 0 && !is_free(new, after)
    };
    if let Some(amounts) = changes.into_iter().find(is_surprising) {
        let [before, after] = amounts.map(|amount| currency::decimal(amount, code));
        found.push(("price_jump", format!("{label}: {before} to {after}")));
    }
    found
}
