//! The fields of a single variant.

use std::collections::HashSet;
use std::time::Duration;

use serde_json::{Value, json};
use stanchion_kernel::Timestamp;

use super::edit::{Match, ORIGINAL_SKU, StockCells};
use super::identity::{Claim, Identity, KeyColumns, Role, Slot};
use super::index::{bad_row, hash, sku};
use super::prices::{Cell, Prices, Pricing, SaleCells};
use super::product::{MAX_IMAGES, Mapper, Product, UNCATEGORIZED, attribute_name};
use super::table::Row;
use super::values::{ONE, clip, last_mark, number, round};
use super::{ImageColumns, ImageLink, Variant};
use crate::model::input::{MAX_ATTRIBUTE_TEXT, MAX_NAME, MAX_OPTIONS, MAX_SKU, MAX_WEIGHT};
use crate::model::price::LAST_TIME;
use crate::model::{barcode, currency};
use crate::{BACKORDER_LIMIT, BadLine, MAX_VARIANTS, StatedQuantity, StatedStock, normalize_sku};

/// Largest quantity that the stock accepts. A larger one would cost the product, which is created together with its stock.
const MAX_QUANTITY: i64 = 1_000_000_000_000;
/// Number of option columns after which the empty ones are not recorded.
const MAX_SLOTS: usize = 32;
const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// Reads the day of a cell such as `2030-03-16 23:59:59`, and returns the time `offset` after its start; `None` if it is invalid. The file
/// does not name its time zone, so this is UTC.
fn day(text: Option<&str>, offset: Duration) -> Option<Cell<Timestamp>> {
    let Some(text) = text.filter(|text| !text.is_empty()) else {
        return Some(text.map_or(Cell::Unknown, |_| Cell::Empty));
    };
    let start: Timestamp = format!("{}T00:00:00Z", clip(text, 10)).parse().ok()?;
    // Shops write 9999-12-31 for a sale without an end.
    let time = start.saturating_add(offset).min(LAST_TIME);
    (start >= Timestamp::default()).then_some(Cell::Filled(time))
}

/// Whether a row allows backorders; `None` if it does not say.
fn backorders(row: &Row) -> Option<bool> {
    row.text("in_stock")
        .ends_with("backorder")
        .then_some(true)
        .or(row.flag("backorders"))
}

/// Whether a variation has a valid quantity of its own, or neither it nor its parent has one.
fn has_own_stock(row: &Row, parent: Option<&Row>, quantity: Option<i64>) -> bool {
    match row.get("quantity") {
        None | Some("parent") => false,
        Some("") => parent.is_some_and(|parent| parent.get("quantity") == Some("")),
        Some(_) => quantity.is_some(),
    }
}

impl Mapper {
    pub(super) fn variant(&mut self, product: &mut Product, row: &Row) -> Result<Variant, BadLine> {
        let mut patch = product.patch.clone();
        let mut cells = product.cells.clone();
        let is_orphan = product.role == Role::Orphan;
        let is_variation = !row.is_shopify() && (is_orphan || row.place.0 != product.head.place.0);
        // A variation inherits the values that it does not have.
        let parent = Some(&product.head).filter(|_| is_variation && !is_orphan);
        if parent.is_some() || (is_variation && row.flag("published") == Some(false)) {
            self.status(row, &mut cells);
        }
        if let Some(parent) = parent {
            self.metafields(row, &mut patch);
            if row.get("description") != Some("") {
                self.description(parent, row.get("description"), &mut patch, &mut cells);
            }
        }
        let source = |field| parent.filter(|_| row.text(field).is_empty()).unwrap_or(row);
        cells.prices = self.prices(row)?;
        self.measures(row, source("weight"), &mut patch);
        let cost = self.optional(row, "cost", source("cost").get("cost"));
        if cost != Cell::Unknown {
            patch["cost"] = json!(cost.or(None));
        }
        let (quantity, backorders) = self.stock(product, row, &mut cells.stock);
        cells.stock.is_own = is_variation && has_own_stock(row, parent, quantity);
        cells.stock.mark(&mut patch);
        let identity = self.identity(product, row, is_variation);
        let sku = match identity.claim {
            Claim::None => identity.derived[0].clone(),
            Claim::Sole | Claim::Shared(_) => identity.own_sku.clone(),
        };
        let mut defaults = json!({"category": UNCATEGORIZED});
        if is_orphan {
            self.warnings.add(row, "missing_parent", &sku);
            let name =
                Some(self.line(row, row.text("name"), MAX_NAME)).filter(|name| !name.is_empty());
            defaults["name"] = name.unwrap_or_else(|| sku.clone()).into();
        } else if row.get("name").is_some() && patch.get("name").is_none() {
            self.warnings.add(row, "no_name", &identity.slug.text);
            defaults["name"] = identity.slug.text.clone().into();
        }
        let has = |field| !row.is_shopify() || row.get(field).is_some();
        Ok(Variant {
            line: row.place.0.into(),
            sku,
            quantity,
            backorders,
            pool: product.pool.clone().filter(|_| cells.stock.is_shared),
            images: self.variant_images(product, row),
            image_columns: ImageColumns {
                has_gallery: row.get("images").is_some(),
                has_own: has("variant_image"),
                has_order: has("position") && has("variant_image"),
                has_alt: row.get("alt").is_some(),
                has_invalid: self.has_invalid_image,
            },
            patch,
            defaults,
            cells,
            identity,
            matched: Match::default(),
        })
    }

    /// Parses an amount of money into minor units.
    fn amount(&mut self, row: &Row, text: &str) -> Option<i64> {
        let decimals = currency::decimals(&self.currency);
        let usual = &self.index.marks;
        let marks = if decimals == 3 { ".," } else { usual };
        let amount = number(text, marks).filter(|amount| *amount >= 0)?;
        let unit = ONE / 10_i128.pow(decimals);
        // A warning must not show the cost.
        let prices = ["price", "sale_price", "compare_at"].map(|field| row.text(field));
        let is_ambiguous = matches!(last_mark(text), Some((mark, true)) if !marks.contains(mark));
        if prices.contains(&text) && amount % unit != 0 {
            self.warnings.add(row, "rounded_price", text);
        } else if prices.contains(&text) && is_ambiguous {
            self.warnings.add(row, "ambiguous_price", text);
        }
        Some(round(amount, unit))
    }

    fn optional(&mut self, row: &Row, field: &str, text: Option<&str>) -> Cell<i64> {
        let Some(text) = text.filter(|text| !text.is_empty()) else {
            return text.map_or(Cell::Unknown, |_| Cell::Empty);
        };
        let amount = self.amount(row, text);
        if amount.is_none() {
            self.warnings.add(row, "invalid_value", field);
        }
        amount.map_or(Cell::Unknown, Cell::Filled)
    }

    /// Reads the sale of WooCommerce, which includes the day on which it ends.
    fn sale(&mut self, row: &Row) -> SaleCells {
        let price = self.optional(row, "sale price", row.get("sale_price"));
        if price == Cell::Unknown {
            return SaleCells::default();
        }
        let dates = day(row.get("sale_start"), Duration::ZERO).zip(day(row.get("sale_end"), DAY));
        let never_starts = |(start, end): &(Cell<Timestamp>, Cell<Timestamp>)| {
            let end = end.or(None);
            end > Some(self.now) && end <= start.or(None)
        };
        let Some((starts_at, ends_at)) = dates.filter(|dates| !never_starts(dates)) else {
            // The dates of a sale that the row removes do not matter.
            if price == Cell::Empty {
                return SaleCells {
                    price,
                    starts_at: Cell::Empty,
                    ends_at: Cell::Empty,
                };
            }
            self.warnings.add(row, "invalid_value", "date of the sale");
            return SaleCells::default();
        };
        SaleCells {
            price,
            starts_at,
            ends_at,
        }
    }

    fn prices(&mut self, row: &Row) -> Result<Prices, BadLine> {
        let text = row.text("price");
        let has_column = row.get("price").is_some();
        let price = self.amount(row, text);
        if price.is_none() && text.contains(char::is_numeric) {
            let text = clip(text, 40);
            let reason = format!("the price {text:?} is not an amount such as 19.90");
            return Err(bad_row(row.place.0, &reason));
        }
        let prices = Prices {
            currency: self.currency.clone(),
            now: self.now,
            is_shopify: row.is_shopify(),
            has_column,
            price,
            sale: self.sale(row),
            compare_at: self.optional(row, "compare-at price", row.get("compare_at")),
        };
        if has_column && !prices.apply(Pricing::default()).is_priced {
            self.warnings.add(row, "no_price", row.text("name"));
        }
        let compare_at = prices.compare_at.or(None);
        if compare_at > Some(0) && compare_at <= price {
            self.warnings
                .add(row, "low_compare_at", row.text("compare_at"));
        }
        Ok(prices)
    }

    /// Parses a weight or a quantity, in which a unit would change the meaning.
    fn plain_number(&mut self, row: &Row, text: &str, has_fractions: bool) -> Option<i128> {
        let usual = &self.index.marks;
        let marks = if has_fractions { ".," } else { usual };
        let number = number(text, marks).filter(|_| !text.contains(char::is_alphabetic));
        if number.is_none() && !text.is_empty() {
            self.warnings.add(row, "invalid_value", text);
        }
        number
    }

    /// Maps the weight and the barcode. An invalid value does not clear a stored one.
    fn measures(&mut self, row: &Row, weighed: &Row, patch: &mut Value) {
        if let Some(text) = weighed.get("weight") {
            let unit = row.columns.milligrams_per_unit;
            let number = self.plain_number(row, text, unit > 1_000);
            let weight = number.filter(|number| *number != 0);
            let grams = weight.map(|weight| round(weight * unit, ONE * 1_000).max(1));
            let grams = grams.filter(|grams| weight > Some(0) && *grams <= MAX_WEIGHT);
            if grams.is_none() && weight.is_some() {
                self.warnings.add(row, "invalid_value", text);
            } else if number.is_some() || text.is_empty() {
                patch["weight_grams"] = json!(grams);
            }
        }
        if let Some(text) = row.get("barcode") {
            let digits = text.trim_end_matches(".0").replace(['\'', ' ', '-'], "");
            let zero = if digits.len() == 11 { "0" } else { "" };
            let barcode =
                Some(format!("{zero}{digits}")).filter(|code| barcode::check(code).is_ok());
            if barcode.is_none() && !digits.is_empty() {
                self.warnings.add(row, "invalid_barcode", text);
                return;
            }
            if !zero.is_empty() {
                self.warnings.add(row, "padded_barcode", text);
            }
            patch["barcode"] = json!(barcode);
        }
    }

    /// Reads the available quantity.
    fn quantity(&mut self, row: &Row) -> Option<i64> {
        let text = row.get("quantity").filter(|text| *text != "parent")?;
        let units = self.plain_number(row, text, false)? / ONE;
        let units = i64::try_from(units)
            .ok()
            .filter(|units| (-BACKORDER_LIMIT..=MAX_QUANTITY).contains(units));
        match units {
            None => self.warnings.add(row, "invalid_value", text),
            Some(..0) => self.warnings.add(row, "unshipped_orders", text),
            Some(_) => {}
        }
        units
    }

    /// Reads the stock of a parent that its variations share. Its SKU is not the parent's, which a later price list could publish.
    pub(super) fn pool(&mut self, head: &Row, slug: &str) -> Option<StatedStock> {
        let quantity = Some(StatedQuantity::Available(self.quantity(head)?));
        let name = Some(sku(head))
            .filter(|sku| !sku.is_empty())
            .unwrap_or_else(|| slug.to_owned());
        let [sku, _] = self.derive(&format!("{name}-stock"), head);
        self.index.skus.insert(hash(&sku), (head.place.0, false));
        Some(StatedStock {
            sku,
            quantity,
            backorders: backorders(head),
        })
    }

    /// Reads the columns that decide on `track_stock`, and returns the available units and whether backorders are allowed.
    fn stock(
        &mut self,
        product: &Product,
        row: &Row,
        cells: &mut StockCells,
    ) -> (Option<i64>, Option<bool>) {
        let is_counted = !matches!(row.text("quantity"), "" | "parent");
        let is_available = row
            .flag("in_stock")
            .map(|flag| flag || row.text("in_stock").ends_with("backorder"));
        // Only an empty quantity together with "in stock" says that WooCommerce does not count.
        let is_empty = !row.is_shopify() && row.get("quantity") == Some("");
        cells.is_shared = product.pool.is_some() && !is_counted;
        if cells.is_shared {
            cells.is_tracked = Some(true);
            return (None, None);
        }
        if !is_counted && is_available == Some(false) {
            cells.is_tracked = Some(true);
            return (Some(0), is_empty.then_some(false));
        }
        cells.is_tracked = match row.get("tracker") {
            Some(tracker) => Some(!tracker.is_empty() && !tracker.eq_ignore_ascii_case("false")),
            None if row.is_shopify() => None,
            None if is_empty => is_available.map(|_| false),
            None => is_counted.then_some(true),
        };
        let lacks_quantity = row.get("quantity").is_none();
        cells.starts_untracked = cells.is_tracked.is_none()
            && (is_empty || (lacks_quantity && is_available == Some(true)));
        let label = &product.slug.text;
        if cells.is_tracked == Some(false) || cells.starts_untracked {
            self.warnings.add(row, "untracked", label);
        }
        if cells.is_tracked == Some(false) {
            // The limit has no effect now, but a later file may switch on tracking alone.
            return (None, backorders(row));
        }
        let quantity = self.quantity(row);
        let backorders = backorders(row);
        if backorders == Some(true) {
            self.warnings.add(row, "backorders", label);
        }
        if quantity.is_none() && !cells.starts_untracked && row.columns.has(&["name", "quantity"]) {
            self.warnings.add(row, "no_quantity", label);
        }
        (quantity, backorders)
    }

    /// Reads the option columns. Those of a simple product of WooCommerce hold attributes, so they count as empty.
    fn slots(&mut self, product: &Product, row: &Row, has_options: bool) -> Vec<Slot> {
        let mut slots = Vec::new();
        let mut names = Vec::<String>::new();
        let columns = row.options().zip(product.head.options());
        for (([own, value, _], [shared, ..]), (number, has_column)) in
            columns.zip(row.option_numbers())
        {
            let is_shared = row.is_shopify() && !shared.is_empty();
            let mut name = attribute_name(if is_shared { shared } else { own });
            let mut value = value.replace("\\,", ",");
            if !has_options || value.eq_ignore_ascii_case("Default Title") {
                (name, value) = Default::default();
            }
            let value = self.line(row, &value, MAX_ATTRIBUTE_TEXT);
            let is_named = has_column && (value.is_empty() || !name.is_empty());
            if value.is_empty() && !name.is_empty() && !row.is_shopify() {
                self.warnings.add(row, "any_option", &name);
            }
            if !value.is_empty() {
                if matches!(&*name, "" | ORIGINAL_SKU) || names.contains(&name) {
                    let mut free = (names.len() + 1..).map(|number| format!("option {number}"));
                    name = free.find(|name| !names.contains(name)).unwrap_or(name);
                }
                if names.len() == MAX_OPTIONS {
                    self.warnings.add(row, "too_many", &name);
                    break;
                }
                names.push(name.clone());
            } else if slots.len() >= MAX_SLOTS {
                continue;
            }
            slots.push(Slot {
                number,
                name,
                value,
                is_named,
            });
        }
        slots
    }

    /// Reads the cells that identify a row, and counts it as a variant of its product.
    fn identity(&mut self, product: &mut Product, row: &Row, is_variation: bool) -> Identity {
        let mut slots = self.slots(product, row, row.is_shopify() || is_variation);
        if !row.is_shopify() && product.role == Role::Unknown {
            slots.clear();
        }
        if product.count > 0 && product.count.is_multiple_of(MAX_VARIANTS) {
            product.slug = self.slug(&product.head);
            product.slug.plain = None;
            product.slug.second = None;
        }
        product.count += 1;
        let slug = if row.is_shopify() {
            row.get("handle").is_some()
        } else {
            !product.head.text("name").is_empty()
        };
        let mut identity = Identity {
            format: row.columns.format,
            role: product.role,
            own_sku: String::new(),
            claim: Claim::None,
            derived: Default::default(),
            has_id: !row.text("id").is_empty(),
            columns: KeyColumns {
                sku: row.get("sku").is_some(),
                slug,
                position: !is_variation || row.get("position").is_some(),
                product: row.get("name").is_some() || row.columns.has_product_fields(),
            },
            slug: product.slug.clone(),
            position: i64::try_from(product.count).unwrap_or(i64::MAX),
            slots,
            is_duplicate: false,
        };
        let options = identity.options();
        if !options.is_empty() && !product.seen.insert(hash(json!(options).to_string())) {
            self.warnings
                .add(row, "duplicate_options", &product.slug.text);
            identity.is_duplicate = true;
        }
        self.skus(row, &mut identity);
        identity
    }

    /// Sets the SKU of the row, and derives substitutes that do not depend on the order of the rows.
    fn skus(&mut self, row: &Row, identity: &mut Identity) {
        let sku = sku(row);
        let is_exponent = sku.contains("E+") && sku.replace(',', ".").parse::<f64>().is_ok();
        let problem = if sku.is_empty() {
            Some("derived_sku")
        } else if is_exponent {
            Some("damaged_sku")
        } else {
            (sku.chars().count() > MAX_SKU).then_some("long_sku")
        };
        // A parent without variations is not in the index yet.
        let known = self.index.skus.entry(hash(&sku));
        identity.claim = match *known.or_insert((row.place.0, false)) {
            _ if problem.is_some() => Claim::None,
            (first, false) if first == row.place.0 => Claim::Sole,
            (first, _) => Claim::Shared(first.into()),
        };
        let values: String = identity
            .filled()
            .map(|slot| format!("_{}", slot.value))
            .collect();
        let text = match row.text("id") {
            "" => identity.slug.text.clone() + &values,
            id => format!("woo-{id}"),
        };
        identity.derived = self.derive(&normalize_sku(text), row);
        if identity.claim != Claim::Sole {
            let derived = hash(&identity.derived[0]);
            self.index.skus.insert(derived, (row.place.0, false));
        }
        clip(&sku, MAX_ATTRIBUTE_TEXT).clone_into(&mut identity.own_sku);
        // A row of a file without SKUs keeps the stored one.
        if let Some(kind) = problem.filter(|_| identity.columns.sku || row.get("name").is_some()) {
            let example = if sku.is_empty() {
                &identity.derived[0]
            } else {
                &sku
            };
            self.warnings.add(row, kind, example);
        }
    }

    /// Makes two SKUs from a text that the file does not have. They end with a hash if characters were lost, so that `A+` and `A*` differ.
    fn derive(&self, text: &str, row: &Row) -> [String; 2] {
        let readable = text.replace(' ', "-");
        let is_odd = |c: char| !c.is_alphanumeric() && !"-_.".contains(c);
        let stem = normalize_sku(readable.replace(is_odd, "-"));
        let is_exact = stem == readable && stem.chars().count() <= MAX_SKU;
        // Only the third and later rows with the same text depend on their numbers.
        let next = |id: &u64| Some(hash(format!("{id}/{}", row.place.0)));
        let ids = std::iter::successors(Some(hash(text)), next);
        let hashed = ids.map(|id| format!("{}-{:08x}", clip(&stem, MAX_SKU - 9), id >> 32));
        let skus = is_exact.then(|| stem.clone()).into_iter().chain(hashed);
        let mut free = skus.filter(|sku| !self.index.skus.contains_key(&hash(sku)));
        std::array::from_fn(|_| free.next().unwrap_or_default())
    }

    /// Lists the own image of the variant, and then those of its product.
    fn variant_images(&mut self, product: &Product, row: &Row) -> Vec<ImageLink> {
        let mut own = Vec::new();
        if !row.is_shopify()
            && (product.role == Role::Orphan || row.place.0 != product.head.place.0)
        {
            own = self.images(row);
        }
        if let Some(image) = self.image(row, row.text("variant_image"), "") {
            let described = product.gallery.iter().find(|other| other.url == image.url);
            own.push(described.cloned().unwrap_or(image));
        }
        let mut seen = HashSet::new();
        let mut all = own
            .iter()
            .chain(&product.gallery)
            .filter(|image| seen.insert(&image.url));
        let images = all.by_ref().take(MAX_IMAGES).cloned().collect();
        if let Some(dropped) = all.next() {
            self.warnings.add(row, "too_many", &dropped.url);
        }
        images
    }
}
