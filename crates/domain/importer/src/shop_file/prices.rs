//! Turns the price cells of a row into a regular price and a sale.
//!
//! Many files cannot express the dates of a sale. If a merchant schedules a sale here and then
//! imports yesterday's Shopify export again, the file knows nothing of that sale, and must not
//! cancel it. A sale with dates is therefore changed only by a file that has date columns. The
//! exception is a Shopify price list without compare-at prices, which says what shoppers pay now,
//! and so reaches a running sale.

use stanchion_catalog::{Sale, VariantFields};
use stanchion_kernel::Timestamp;

/// An optional value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Cell<T> {
    /// The column is missing, or the value is invalid.
    #[default]
    Unknown,
    Empty,
    Filled(T),
}

impl<T> Cell<T> {
    pub(super) fn or(self, stored: Option<T>) -> Option<T> {
        match self {
            Self::Unknown => stored,
            Self::Empty => None,
            Self::Filled(value) => Some(value),
        }
    }
}

/// The regular price and the sale of a variant.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Pricing {
    pub regular: i64,
    pub sale: Option<Sale>,
}

impl Pricing {
    pub(crate) fn of(variant: &VariantFields) -> Self {
        Self {
            regular: variant.regular_price,
            sale: variant.sale,
        }
    }

    fn sale_in_effect(self, now: Timestamp) -> Option<Sale> {
        self.sale
            .filter(|sale| sale.is_in_effect(self.regular, now))
    }
}

pub(crate) fn has_ended(sale: &Sale, now: Timestamp) -> bool {
    sale.ends_at.is_some_and(|end| end <= now)
}

fn is_running(sale: &Sale, now: Timestamp) -> bool {
    sale.starts_at <= Some(now) && !has_ended(sale, now)
}

/// The cells that describe a sale.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub(super) struct SaleCells {
    pub price: Cell<i64>,
    pub starts_at: Cell<Timestamp>,
    pub ends_at: Cell<Timestamp>,
}

impl SaleCells {
    /// Whether the file lacks the date columns that it needs to change this sale.
    fn keeps(&self, sale: &Sale, now: Timestamp) -> bool {
        if self.starts_at != Cell::Unknown || !sale.has_dates() {
            return false;
        }
        let lacks_end = self.ends_at == Cell::Unknown;
        if has_ended(sale, now) {
            // An old price list must not restart the sale, but another price is a new sale.
            let price = self.price.or(Some(sale.price));
            price.is_none_or(|price| lacks_end && price == sale.price)
        } else {
            lacks_end || !is_running(sale, now)
        }
    }

    /// Returns the sale after the import.
    pub(super) fn apply(&self, stored: Option<Sale>, now: Timestamp) -> Option<Sale> {
        if stored.is_some_and(|sale| self.keeps(&sale, now)) {
            return stored;
        }
        let price = self.price.or(stored.map(|sale| sale.price))?;
        let continued = stored.filter(|sale| sale.price == price || !has_ended(sale, now));
        Some(Sale {
            price,
            starts_at: self.starts_at.or(continued.and_then(|sale| sale.starts_at)),
            ends_at: self.ends_at.or(continued.and_then(|sale| sale.ends_at)),
        })
    }

    /// Whether the stored sale stays, although the row names another price for today or another
    /// end.
    pub(super) fn is_overruled(&self, stored: Option<Sale>, now: Timestamp) -> bool {
        stored.is_some_and(|sale| {
            let today = is_running(&sale, now).then_some(sale.price);
            let moves_end = matches!(self.ends_at, Cell::Filled(end) if Some(end) != sale.ends_at);
            self.keeps(&sale, now) && (self.price.or(today) != today || moves_end)
        })
    }
}

/// The price cells of a row of Shopify or WooCommerce.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Prices {
    pub now: Timestamp,
    pub is_shopify: bool,
    /// The price that is paid in Shopify, or the regular price of WooCommerce.
    pub price: Option<i64>,
    pub compare_at: Cell<i64>,
    pub sale: SaleCells,
}

/// The effect of the price cells on a variant.
pub(super) struct Repriced {
    pub pricing: Pricing,
    /// Whether the variant has a price. A stored 0 may only stand in for one.
    pub is_priced: bool,
    /// Kind of the warning, if shoppers will not pay what the row says.
    pub warning: Option<&'static str>,
}

impl Prices {
    /// Whether the cells alone give a variant a price.
    pub(super) fn has_price(&self) -> bool {
        self.apply(Pricing::default()).is_priced
    }

    /// Applies the cells to the stored prices, which are the default for a new variant.
    pub(super) fn apply(&self, stored: Pricing) -> Repriced {
        if self.is_shopify {
            self.apply_shopify(stored)
        } else {
            self.apply_woocommerce(stored)
        }
    }

    fn apply_shopify(&self, stored: Pricing) -> Repriced {
        let now = self.now;
        let current_sale = stored.sale_in_effect(now);
        let old = current_sale.map_or(stored.regular, |sale| sale.price);
        let paid = self.price.unwrap_or(old);
        let mut pricing = stored;
        let mut is_overruled = false;
        if self.compare_at != Cell::Unknown {
            // A missing price must not become a sale at 0.
            let has_price = self.price.is_some() || stored.regular > 0;
            let compare_at = self.compare_at.or(None);
            let crossed_out = compare_at.filter(|amount| has_price && *amount > paid);
            let cells = SaleCells {
                price: crossed_out.map_or(Cell::Empty, |_| Cell::Filled(paid)),
                ..SaleCells::default()
            };
            is_overruled = cells.is_overruled(stored.sale, now);
            pricing.sale = cells.apply(stored.sale, now);
            // Without a price in the row, `paid` may be that of a sale which stays, and must not
            // become permanent.
            if self.price.is_some() || !is_overruled {
                pricing.regular = crossed_out.unwrap_or(paid);
            }
        } else if let Some(sale) = current_sale.filter(|_| paid < stored.regular) {
            pricing.sale = Some(Sale {
                price: paid,
                ..sale
            });
        } else {
            pricing.regular = paid;
            pricing.sale.take_if(|sale| sale.is_in_effect(paid, now));
        }
        Repriced {
            pricing,
            is_priced: self.price.is_some() || old > 0,
            warning: is_overruled.then_some("kept_sale"),
        }
    }

    fn apply_woocommerce(&self, stored: Pricing) -> Repriced {
        let now = self.now;
        let mut sale = self.sale.apply(stored.sale, now);
        // WooCommerce accepts an end before the start, and the catalog does not.
        if let Some(sale) = sale.as_mut().filter(|sale| has_ended(sale, now)) {
            let end = sale.ends_at;
            sale.starts_at.take_if(|start| Some(*start) >= end);
        }
        let known = self
            .price
            .or((stored.regular > 0).then_some(stored.regular));
        let running = sale.filter(|sale| is_running(sale, now));
        let regular = known.or(running.map(|sale| sale.price));
        let warning = if self.sale.is_overruled(stored.sale, now) {
            Some("kept_sale")
        } else {
            (known.is_some() && self.sale.price.or(None) > known).then_some("high_sale_price")
        };
        Repriced {
            pricing: Pricing {
                regular: regular.unwrap_or(0),
                sale,
            },
            is_priced: regular.is_some(),
            warning,
        }
    }
}
