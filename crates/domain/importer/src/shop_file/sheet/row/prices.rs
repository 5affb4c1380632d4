//! Compares a row's prices and sales with the stored ones, in the shop and in each market.

use serde_json::{Value, json};
use stanchion_catalog::{FieldError, Market, Sale, VariantFields, currency};
use stanchion_kernel::Timestamp;

use super::{RowChange, SheetRow, error};
use crate::shop_file::prices::{Cell, SaleCells, has_ended};
use crate::shop_file::sheet::cells;
use crate::shop_file::sheet::columns::PRICE;

const MISSING_SALE_PRICE: &str = "is required for a sale with dates";

impl SheetRow {
    /// Adds the amounts and the sale that differ from the stored ones. Returns the kind of a
    /// warning.
    pub(super) fn set_prices(
        &self,
        patch: &mut Value,
        errors: &mut Vec<FieldError>,
        current: Option<&VariantFields>,
        currency: &str,
        now: Timestamp,
    ) -> Option<&'static str> {
        let amount = |cell: &str| read_amount(cell, currency);
        let price = self.cell(errors, PRICE, amount).or(None);
        let stated_regular = self.cell(errors, "regular_price", amount).or(None);
        let regular = stated_regular.max(price);
        if regular.is_some() && regular != current.map(|old| old.regular_price) {
            patch["regular_price"] = json!(regular);
        }
        let old_cost = current.and_then(|old| *old.cost);
        let cost = self.cell(errors, "cost", amount).or(old_cost);
        if cost != old_cost {
            patch["cost"] = json!(cost);
        }
        let mut sale_cells = SaleCells {
            price: self.cell(errors, "sale_price", amount),
            starts_at: self.cell(errors, "sale_starts_at", read_time),
            ends_at: self.cell(errors, "sale_ends_at", read_time),
        };
        // Beside a column for the regular price, `price` is what shoppers pay.
        if let Some(paid) = price.filter(|_| self.get("regular_price").is_some()) {
            sale_cells.price = if price < regular {
                Cell::Filled(paid)
            } else {
                Cell::Empty
            };
        }
        let old_sale = current.and_then(|old| old.sale);
        // A public export has no date columns and omits a sale that is not below the regular price,
        // so its empty cell is not an edit.
        let is_omitted = current.is_some_and(|old| {
            let highest = old.regular_price.max(regular.unwrap_or(0));
            old_sale.is_some_and(|sale| !sale.has_dates() && sale.price >= highest)
        });
        if is_omitted && sale_cells.price == Cell::Empty && sale_cells.starts_at == Cell::Unknown {
            sale_cells.price = Cell::Unknown;
        }
        let sale = sale_cells.apply(old_sale, now);
        let has_price = self.get("sale_price").is_some() || sale_cells.price != Cell::Unknown;
        if has_date(&sale_cells) && old_sale.is_none() && !has_price {
            errors.push(error("sale_price", MISSING_SALE_PRICE));
        }
        if sale != old_sale {
            patch["sale"] = json!(sale);
        }
        if sale_cells.is_overruled(old_sale, now) {
            return Some("kept_sale");
        }
        if stated_regular > Some(0) && stated_regular < price {
            return Some("low_compare_at");
        }
        let sale = sale?;
        let regular = regular.or(current.map(|old| old.regular_price))?;
        sale_warning(old_sale, sale, regular, now).or_else(|| {
            let is_hidden = price.is_some() && sale.is_in_effect(regular, now);
            (is_hidden && sale_cells.price == Cell::Unknown).then_some("hidden_price")
        })
    }

    /// Adds the fields of a market that differ from the stored ones. An empty price removes the
    /// variant's own, so it is converted again.
    pub(super) fn set_market(
        &self,
        change: &mut RowChange<'_>,
        market: &Market,
        shop_currency: &str,
        now: Timestamp,
    ) {
        let key = &market.key;
        let code = &market.fields.currency;
        let column = |field: &str| format!("{field}:{key}");
        let errors = &mut change.errors;
        if self
            .filled(&column("currency"))
            .is_some_and(|stated| !stated.eq_ignore_ascii_case(code))
        {
            let message = format!("must be {code}, the market's currency");
            errors.push(error(&column("currency"), message));
            return;
        }
        let current = change.variant.map(|variant| &variant.fields);
        let old = current
            .and_then(|fields| fields.markets.get(key))
            .copied()
            .unwrap_or_default();
        let amount = |cell: &str| read_amount(cell, code);
        let flag = |cell: &str| cells::read_flag(cell).map_err(str::to_owned);

        let enabled = self.cell(errors, &column("enabled"), flag).or(None);
        // A new variant may inherit an exclusion, so its `yes` counts too.
        if enabled.is_some_and(|enabled| current.is_none() || enabled != old.enabled) {
            change.patch["markets"][key]["enabled"] = json!(enabled);
        }
        let regular = self
            .cell(errors, &column("regular_price"), amount)
            .or(old.regular_price);
        if regular != old.regular_price {
            change.patch["markets"][key]["regular_price"] = json!(regular);
        }
        let sale_cells = SaleCells {
            price: self.cell(errors, &column("sale_price"), amount),
            starts_at: self.cell(errors, &column("sale_starts_at"), read_time),
            ends_at: self.cell(errors, &column("sale_ends_at"), read_time),
        };
        if has_date(&sale_cells) && old.sale.is_none() && self.get(&column("sale_price")).is_none()
        {
            errors.push(error(&column("sale_price"), MISSING_SALE_PRICE));
        }
        let sale = sale_cells.apply(old.sale, now);
        if sale != old.sale {
            change.patch["markets"][key]["sale"] = json!(sale);
        }

        let converted = || {
            let stored = current.map(|fields| fields.regular_price);
            let shop_price = change.patch["regular_price"].as_i64().or(stored)?;
            market
                .fields
                .convert_regular_price(shop_price, shop_currency)
        };
        let warning = if sale_cells.is_overruled(old.sale, now) {
            Some("kept_sale")
        } else {
            sale.and_then(|sale| sale_warning(old.sale, sale, regular.or_else(converted)?, now))
        };
        if let Some(kind) = warning {
            change
                .warnings
                .push((kind, format!("{} in {key}", change.sku)));
        }
    }
}

fn read_amount(cell: &str, code: &str) -> Result<i64, String> {
    let decimals = currency::decimals(code);
    cells::read_amount(cell, decimals).ok_or_else(|| {
        format!("must be an amount in {code} with at most {decimals} decimals, without thousands separators")
    })
}

fn read_time(cell: &str) -> Result<Timestamp, String> {
    let message = "must be a time with its offset from UTC, such as 2030-01-31T23:00:00Z";
    cell.parse().map_err(|_| message.to_owned())
}

fn has_date(sale: &SaleCells) -> bool {
    matches!(sale.starts_at, Cell::Filled(_)) || matches!(sale.ends_at, Cell::Filled(_))
}

/// Returns the kind of a warning if a new sale price has no effect.
fn sale_warning(
    old: Option<Sale>,
    new: Sale,
    regular: i64,
    now: Timestamp,
) -> Option<&'static str> {
    if old.is_some_and(|old| old.price == new.price) {
        None
    } else if new.price > regular {
        Some("high_sale_price")
    } else {
        (old.is_some() && has_ended(&new, now)).then_some("ended_sale")
    }
}
