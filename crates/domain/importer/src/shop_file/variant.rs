//! Reads the row of a variant.

use std::collections::HashSet;
use std::time::Duration;

use stanchion_catalog::limits::{
    MAX_ATTRIBUTE_TEXT, MAX_DESCRIPTION, MAX_OPTIONS, MAX_SKU, MAX_WEIGHT,
};
use stanchion_catalog::{LAST_TIME, OptionValues, barcode, currency, normalize_sku};
use stanchion_kernel::Timestamp;

use super::draft::{
    AttributeCells, Claim, Pool, Shape, Slot, StockCells, VariantRow, VariationCells,
};
use super::index::{bad_row, hash, sku};
use super::prices::{Cell, Prices, SaleCells};
use super::product::{Mapper, option_name, vetoes};
use super::table::Row;
use super::values::{ONE, clip, last_mark, number, one_line, round};
use crate::{BACKORDER_LIMIT, BadLine};

/// Largest quantity that the stock accepts. A larger one would cost the variant, which is created
/// together with its stock.
const MAX_QUANTITY: i64 = 1_000_000_000_000;
/// Number of option columns after which the empty ones are not recorded.
const MAX_SLOTS: usize = 32;
/// The last minute of a day. A sale that ends in it lasts until midnight, because WooCommerce
/// writes `23:59:59` for a whole day.
const LAST_MINUTE: &str = "23:59";

/// What the variants of a product need to know about it and about each other.
pub(super) struct Family {
    /// The row of the product, or else that of its first variant.
    pub head: Row,
    pub shape: Shape,
    /// The product's preferred slug; empty in a list without handles or names.
    pub slug: String,
    pub has_pool: bool,
    /// The names of the options so far, each as it was first spelled.
    pub option_names: Vec<String>,
    /// The option values of the variants so far.
    pub seen: HashSet<OptionValues>,
}

/// Reads the ID of a row of WooCommerce.
pub(super) fn source_id(row: &Row) -> Option<String> {
    Some(one_line(clip(row.text("id"), MAX_SKU))).filter(|id| !id.is_empty())
}

/// Splits a cell such as `2030-03-16 18:00:00+02:00` into its day, its time and its offset from
/// UTC. Missing parts are empty.
fn date_parts(text: &str) -> (&str, &str, &str) {
    let (day, rest) = text.split_once([' ', 'T']).unwrap_or((text, ""));
    let (time, offset) = rest.split_at(rest.find(['Z', '+', '-']).unwrap_or(rest.len()));
    (day, time.trim(), offset)
}

/// Reads the start or the end of a sale; `None` if it is invalid. A day without a time counts as a
/// whole, and the default offset is UTC.
fn sale_date(text: Option<&str>, is_end: bool) -> Option<Cell<Timestamp>> {
    let Some(text) = text.filter(|text| !text.is_empty()) else {
        return Some(text.map_or(Cell::Unknown, |_| Cell::Empty));
    };
    let (day, time, offset) = date_parts(text);
    let (time, rest_of_day) = if is_end && (time.is_empty() || time.starts_with(LAST_MINUTE)) {
        (LAST_MINUTE, Duration::from_mins(1))
    } else if time.is_empty() {
        ("0:00", Duration::ZERO)
    } else {
        (time, Duration::ZERO)
    };
    // WooCommerce omits the leading zero of the hour, and a spreadsheet may omit the seconds.
    let (hour, rest) = time.split_once(':')?;
    let (minute, second) = rest.split_once(':').unwrap_or((rest, "00"));
    let offset = if offset.is_empty() { "Z" } else { offset };
    let stated = format!("{day}T{hour:0>2}:{minute}:{second}{offset}");
    let stated: Timestamp = stated.parse().ok()?;
    // Shops write 9999-12-31 for a sale without an end.
    let date = stated.saturating_add(rest_of_day).min(LAST_TIME);
    (stated >= Timestamp::default()).then_some(Cell::Filled(date))
}

/// Whether a row allows backorders; `None` if it does not say.
fn backorders(row: &Row) -> Option<bool> {
    row.text("in_stock")
        .ends_with("backorder")
        .then_some(true)
        .or(row.flag("backorders"))
}

fn is_taxable(row: &Row) -> Option<bool> {
    match row.text("taxable") {
        _ if row.is_shopify() => row.flag("taxable"),
        "taxable" => Some(true),
        "none" | "shipping" => Some(false),
        _ => None,
    }
}

fn requires_shipping(row: &Row) -> Option<bool> {
    if row.is_shopify() {
        row.flag("requires_shipping")
    } else {
        (!row.text("type").is_empty()).then(|| !row.is("virtual"))
    }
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
    pub(super) fn variant(
        &mut self,
        family: &mut Family,
        row: &Row,
    ) -> Result<VariantRow, BadLine> {
        let code = self.currency.clone();
        let prices = self.prices(row, &code)?;
        let is_orphan = family.shape == Shape::Orphans;
        let is_variation = !row.is_shopify() && (is_orphan || row.place.0 != family.head.place.0);
        let slots = self.slots(family, row, row.is_shopify() || is_variation);
        let filled = slots.iter().filter(|slot| !slot.value.is_empty());
        let mut options: OptionValues = filled
            .map(|slot| (slot.name.clone(), slot.value.clone()))
            .collect();
        if !options.is_empty() && !family.seen.insert(options.clone()) {
            self.warnings.add(row, "duplicate_options", &family.slug);
            options.clear();
        }
        let (claim, derived) = self.skus(family, row, &slots);
        if is_orphan && row.get("name").is_some() {
            self.warnings.add(row, "missing_parent", row.text("sku"));
        }
        if is_variation {
            self.warn_if_hidden(row);
        }
        // In WooCommerce, a variation's empty weight or cost stands for that of its parent.
        let parent = Some(&family.head).filter(|_| is_variation && !is_orphan);
        let source = |field| parent.filter(|_| row.text(field).is_empty()).unwrap_or(row);
        let mut stock = self.stock(family, row);
        if is_variation && has_own_stock(row, parent, stock.quantity) {
            stock.is_shared = Some(false);
        }
        let images = if is_variation {
            row.get("images").map(|_| self.images(row))
        } else {
            row.get("variant_image")
                .map(|url| self.image(row, url, "").into_iter().collect())
        };
        Ok(VariantRow {
            line: row.place.0.into(),
            source_id: source_id(row),
            sku: clip(&sku(row), MAX_ATTRIBUTE_TEXT).to_owned(),
            claim,
            derived,
            slots,
            options,
            prices,
            markets: self.market_prices(row),
            cost: self.optional(row, "cost", source("cost").get("cost"), &code),
            weight_grams: self.weight(row, source("weight").get("weight")),
            barcode: self.barcode(row),
            stock,
            is_taxable: is_taxable(source("taxable")),
            requires_shipping: requires_shipping(row),
            variation: is_variation.then(|| self.variation(row)),
            images,
        })
    }

    fn variation(&mut self, row: &Row) -> VariationCells {
        let text = row
            .get("description")
            .map(|cell| self.description_part(row, cell).0);
        let mut attributes = AttributeCells::new();
        self.metafields(row, &mut attributes);
        VariationCells {
            description: text.map(|text| self.shorten(row, &text, MAX_DESCRIPTION)),
            hidden: vetoes(row),
            attributes,
        }
    }

    /// Parses an amount of money into minor units of the currency `code`.
    fn amount(&mut self, row: &Row, text: &str, code: &str) -> Option<i64> {
        let decimals = currency::decimals(code);
        let usual = &self.index.marks;
        let marks = if decimals == 3 { ".," } else { usual };
        let amount = number(text, marks).filter(|amount| *amount >= 0)?;
        let unit = ONE / 10_i128.pow(decimals);
        // A warning must not show the cost.
        let prices = ["price", "sale_price", "compare_at"].map(|field| row.text(field));
        let mut of_markets = row.columns.markets.values().map(|at| row.cell(*at));
        let is_price = prices.contains(&text) || of_markets.any(|cell| cell == text);
        let is_ambiguous = matches!(last_mark(text), Some((mark, true)) if !marks.contains(mark));
        if is_price && amount % unit != 0 {
            self.warnings.add(row, "rounded_price", text);
        } else if is_price && is_ambiguous {
            self.warnings.add(row, "ambiguous_price", text);
        }
        Some(round(amount, unit))
    }

    pub(super) fn optional(
        &mut self,
        row: &Row,
        field: &str,
        text: Option<&str>,
        code: &str,
    ) -> Cell<i64> {
        let Some(text) = text.filter(|text| !text.is_empty()) else {
            return text.map_or(Cell::Unknown, |_| Cell::Empty);
        };
        let amount = self.amount(row, text, code);
        if amount.is_none() {
            self.warnings.add(row, "invalid_value", field);
        }
        amount.map_or(Cell::Unknown, Cell::Filled)
    }

    /// Reads the sale of WooCommerce.
    fn sale(&mut self, row: &Row, code: &str) -> SaleCells {
        let price = self.optional(row, "sale price", row.get("sale_price"), code);
        if price == Cell::Unknown {
            return SaleCells::default();
        }
        let dates =
            sale_date(row.get("sale_start"), false).zip(sale_date(row.get("sale_end"), true));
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
        let lacks_offset = |text: &&str| {
            let (day, _, offset) = date_parts(text);
            !day.is_empty() && offset.is_empty()
        };
        let texts = [row.text("sale_start"), row.text("sale_end")];
        if price != Cell::Empty
            && let Some(text) = texts.into_iter().find(lacks_offset)
        {
            self.warnings.add(row, "sale_time_zone", text);
        }
        SaleCells {
            price,
            starts_at,
            ends_at,
        }
    }

    fn prices(&mut self, row: &Row, code: &str) -> Result<Prices, BadLine> {
        let text = row.text("price");
        let price = self.amount(row, text, code);
        if price.is_none() && text.contains(char::is_numeric) {
            let text = clip(text, 40);
            let reason = format!("the price {text:?} is not an amount such as 19.90");
            return Err(bad_row(row.place.0, &reason));
        }
        let prices = Prices {
            now: self.now,
            is_shopify: row.is_shopify(),
            price,
            sale: self.sale(row, code),
            compare_at: self.optional(row, "compare-at price", row.get("compare_at"), code),
        };
        if row.get("price").is_some() && !prices.has_price() {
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

    /// Reads a weight in grams, where 0 means that there is none.
    fn weight(&mut self, row: &Row, text: Option<&str>) -> Cell<i64> {
        let Some(text) = text.filter(|text| !text.is_empty()) else {
            return text.map_or(Cell::Unknown, |_| Cell::Empty);
        };
        let unit = row.columns.milligrams_per_unit;
        let weight = match self.plain_number(row, text, unit > 1_000) {
            None => return Cell::Unknown,
            Some(0) => return Cell::Empty,
            Some(weight) => weight,
        };
        let grams = round(weight * unit, ONE * 1_000).max(1);
        if weight < 0 || grams > MAX_WEIGHT {
            self.warnings.add(row, "invalid_value", text);
            return Cell::Unknown;
        }
        Cell::Filled(grams)
    }

    fn barcode(&mut self, row: &Row) -> Cell<String> {
        let Some(text) = row.get("barcode") else {
            return Cell::Unknown;
        };
        let digits = text.trim_end_matches(".0").replace(['\'', ' ', '-'], "");
        if digits.is_empty() {
            return Cell::Empty;
        }
        let zero = if digits.len() == 11 { "0" } else { "" };
        let code = format!("{zero}{digits}");
        if barcode::check(&code).is_err() {
            self.warnings.add(row, "invalid_barcode", text);
            return Cell::Unknown;
        }
        if !zero.is_empty() {
            self.warnings.add(row, "padded_barcode", text);
        }
        Cell::Filled(code)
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

    /// Reads the stock of a parent that its variations share. Its SKU is not the parent's, which a
    /// later price list could publish.
    pub(super) fn pool(&mut self, head: &Row, slugs: &[String]) -> Option<Pool> {
        let quantity = self.quantity(head)?;
        let own = [sku(head)];
        let names = if own[0].is_empty() { slugs } else { &own[..] };
        let skus: Vec<_> = names
            .iter()
            .flat_map(|name| self.derive(&format!("{name}-stock"), head))
            .collect();
        self.index
            .skus
            .insert(hash(skus.first()?), (head.place.0, false));
        Some(Pool {
            skus,
            quantity,
            backorders: backorders(head),
        })
    }

    /// Reads the quantity, and the columns that decide on tracking and backorders.
    fn stock(&mut self, family: &Family, row: &Row) -> StockCells {
        let mut cells = StockCells::default();
        let is_counted = !matches!(row.text("quantity"), "" | "parent");
        let is_available = row
            .flag("in_stock")
            .map(|flag| flag || row.text("in_stock").ends_with("backorder"));
        // Only an empty quantity together with "in stock" says that WooCommerce does not count.
        let is_empty = !row.is_shopify() && row.get("quantity") == Some("");
        if family.has_pool && !is_counted {
            cells.is_tracked = Some(true);
            cells.is_shared = Some(true);
            return cells;
        }
        if !is_counted && is_available == Some(false) {
            cells.is_tracked = Some(true);
            cells.quantity = Some(0);
            cells.backorders = is_empty.then_some(false);
            return cells;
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
        let label = if family.slug.is_empty() {
            row.text("sku")
        } else {
            &family.slug
        };
        if cells.is_tracked == Some(false) || cells.starts_untracked {
            self.warnings.add(row, "untracked", label);
        }
        // Without tracking the limit has no effect, but a later file may switch on tracking alone.
        cells.backorders = backorders(row);
        if cells.is_tracked == Some(false) {
            return cells;
        }
        cells.quantity = self.quantity(row);
        if cells.backorders == Some(true) {
            self.warnings.add(row, "backorders", label);
        }
        if cells.quantity.is_none()
            && !cells.starts_untracked
            && row.columns.has(&["name", "quantity"])
        {
            self.warnings.add(row, "no_quantity", label);
        }
        cells
    }

    /// Reads the option columns. Those of a simple product of WooCommerce hold attributes, so they
    /// count as empty.
    fn slots(&mut self, family: &mut Family, row: &Row, has_options: bool) -> Vec<Slot> {
        let mut slots = Vec::new();
        // The lowercase names that this row has used.
        let mut names = Vec::<String>::new();
        // The product's row can be in a file with fewer columns.
        let of_head = family.head.options().chain(std::iter::repeat([""; 3]));
        let columns = row.options().zip(of_head);
        for (([own, value, _], [shared, ..]), (number, has_column)) in
            columns.zip(row.option_numbers())
        {
            let is_shared = row.is_shopify() && !shared.is_empty();
            let mut name = option_name(if is_shared { shared } else { own });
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
                let mut made_up = (names.len() + 1..).map(|number| format!("Option {number}"));
                while name.is_empty() || names.contains(&name.to_lowercase()) {
                    name = made_up.next().unwrap_or_default();
                }
                let lowercase = name.to_lowercase();
                let known = &mut family.option_names;
                if let Some(spelling) = known.iter().find(|known| known.to_lowercase() == lowercase)
                {
                    name.clone_from(spelling);
                } else if known.len() < MAX_OPTIONS {
                    known.push(name.clone());
                } else {
                    self.warnings.add(row, "too_many", &name);
                    break;
                }
                names.push(lowercase);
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

    /// Tells whether a row can have its SKU, and derives substitutes that do not depend on the
    /// order of the rows.
    fn skus(&mut self, family: &Family, row: &Row, slots: &[Slot]) -> (Claim, Vec<String>) {
        let sku = sku(row);
        let is_exponent = sku.contains("E+") && sku.replace(',', ".").parse::<f64>().is_ok();
        let problem = if matches!(&*sku, "" | "." | "..") {
            Some("derived_sku")
        } else if is_exponent {
            Some("damaged_sku")
        } else {
            (sku.chars().count() > MAX_SKU).then_some("long_sku")
        };
        // A parent without variations is not in the index yet.
        let known = self.index.skus.entry(hash(&sku));
        let claim = match *known.or_insert((row.place.0, false)) {
            _ if problem.is_some() => Claim::None,
            (first, _) if first != row.place.0 => Claim::After(first.into()),
            (_, true) => Claim::First,
            (_, false) => Claim::Sole,
        };
        let mut text = family.slug.clone();
        for slot in slots.iter().filter(|slot| !slot.value.is_empty()) {
            text = text + "_" + &slot.value;
        }
        let derived = match source_id(row) {
            Some(id) => self.derive(&normalize_sku(format!("woo-{id}")), row),
            None if row.is_shopify() && !family.slug.is_empty() => {
                self.derive(&normalize_sku(text), row)
            }
            None => Vec::new(),
        };
        if let Some(first) = derived.first().filter(|_| claim != Claim::Sole) {
            self.index.skus.insert(hash(first), (row.place.0, false));
            // A row of a file without SKUs keeps the stored one.
            if let Some(kind) = problem.filter(|_| row.columns.has(&["sku", "name"])) {
                self.warnings
                    .add(row, kind, if sku.is_empty() { first } else { &sku });
            }
        }
        (claim, derived)
    }

    /// Makes two SKUs from a text that the file does not have. They end with a hash if characters
    /// were lost, so that `A+` and `A*` differ.
    fn derive(&self, text: &str, row: &Row) -> Vec<String> {
        let readable = text.replace(' ', "-");
        let is_odd = |c: char| !c.is_alphanumeric() && !"-_.".contains(c);
        let stem = normalize_sku(readable.replace(is_odd, "-"));
        let is_exact = stem == readable && stem.chars().count() <= MAX_SKU;
        // Only the third and later rows with the same text depend on their numbers.
        let next = |id: &u64| Some(hash(format!("{id}/{}", row.place.0)));
        let ids = std::iter::successors(Some(hash(text)), next);
        let hashed = ids.map(|id| format!("{}-{:08x}", clip(&stem, MAX_SKU - 9), id >> 32));
        let skus = is_exact.then(|| stem.clone()).into_iter().chain(hashed);
        skus.filter(|sku| !self.index.skus.contains_key(&hash(sku)))
            .take(2)
            .collect()
    }
}
