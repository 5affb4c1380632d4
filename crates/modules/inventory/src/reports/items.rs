//! The items of the reports, as JSON and as rows of a CSV file.

use serde::Serialize;
use stanchion_catalog::OptionValues;
use stanchion_importer::shop_file::{protect_cell, write_amount};
use stanchion_kernel::Uuid;
use stanchion_stock::Day;
use stanchion_store::StoreError;
use stanchion_store::query::Row;
use utoipa::ToSchema;

/// An item of a report that has pages.
pub(crate) trait Item: Sized + Send + 'static {
    fn read(row: &Row<'_>) -> Result<Self, StoreError>;
}

/// A row of a CSV file.
pub(crate) trait CsvRow {
    /// The names of the columns, with commas between them.
    const HEADER: &str;

    /// Returns the cells, with amounts in the major unit of the `currency`.
    fn cells(self, currency: &str) -> Vec<String>;
}

/// The sales of one day.
#[derive(Serialize, ToSchema)]
pub(crate) struct DailySales {
    /// The day, in the shop's time zone.
    #[schema(value_type = String, format = Date, example = "2027-01-31")]
    pub date: Day,
    /// Units that were confirmed on this day, without those that have been canceled since. A bundle
    /// is one unit.
    pub sold: i64,
    /// Units whose return was recorded on this day, whether or not they were restocked.
    pub returned: i64,
}

impl CsvRow for DailySales {
    const HEADER: &str = "date,sold,returned";

    fn cells(self, _: &str) -> Vec<String> {
        vec![
            self.date.to_string(),
            self.sold.to_string(),
            self.returned.to_string(),
        ]
    }
}

/// The sales of a product, with all its variants.
#[derive(Serialize, ToSchema)]
pub(crate) struct BestSeller {
    /// Id of the product.
    product_id: Uuid,
    /// Name of the product.
    name: String,
    /// Units that were sold. Those in a bundle count only for the bundle.
    sold: i64,
    /// Units that were returned.
    returned: i64,
}

impl Item for BestSeller {
    fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        Ok(Self {
            product_id: row.get("product_id")?,
            name: row.lossy_text("name")?,
            sold: -row.get::<i64>("place")?,
            returned: row.get("returned")?,
        })
    }
}

impl CsvRow for BestSeller {
    const HEADER: &str = "product_id,name,sold,returned";

    fn cells(self, _: &str) -> Vec<String> {
        vec![
            self.product_id.to_string(),
            protect_cell(self.name),
            self.sold.to_string(),
            self.returned.to_string(),
        ]
    }
}

/// The variant that an item of a report is about.
#[derive(Serialize, ToSchema)]
struct ReportedVariant {
    /// The SKU.
    sku: String,
    /// Id of the product.
    product_id: Uuid,
    /// Name of the product.
    name: String,
    /// The values of the variant's options; empty if it has none.
    #[schema(example = "Gray / M")]
    variant: String,
}

impl ReportedVariant {
    fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        let options: OptionValues = row
            .get::<Option<String>>("options")?
            .and_then(|options| serde_json::from_str(&options).ok())
            .unwrap_or_default();
        Ok(Self {
            sku: row.lossy_text("sku")?,
            product_id: row.get("product_id")?,
            name: row.lossy_text("name")?,
            variant: options.into_values().collect::<Vec<_>>().join(" / "),
        })
    }

    /// Returns the cells `sku`, `name` and `variant`, followed by the `figures`.
    fn cells_with<const N: usize>(self, figures: [String; N]) -> Vec<String> {
        let texts = [self.sku, self.name, self.variant].map(protect_cell);
        texts.into_iter().chain(figures).collect()
    }
}

/// A variant that has not sold.
#[derive(Serialize, ToSchema)]
#[schema(as = UnsoldVariant)]
pub(crate) struct Unsold {
    #[serde(flatten)]
    variant: ReportedVariant,
    /// Units on the shelves of sellable locations; `null` for a bundle, and if the stock is not
    /// tracked.
    #[schema(required = true)]
    on_hand: Option<i64>,
    /// The day of its last sale, alone or in a bundle; `null` if none is known.
    #[schema(required = true, value_type = Option<String>, format = Date)]
    last_sold_on: Option<Day>,
}

impl Item for Unsold {
    fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        Ok(Self {
            variant: ReportedVariant::read(row)?,
            on_hand: row.get("on_hand")?,
            last_sold_on: row.get::<Option<i64>>("last_day")?.map(Day),
        })
    }
}

impl CsvRow for Unsold {
    const HEADER: &str = "sku,name,variant,on_hand,last_sold_on";

    fn cells(self, _: &str) -> Vec<String> {
        self.variant.cells_with([
            self.on_hand
                .map(|units| units.to_string())
                .unwrap_or_default(),
            self.last_sold_on.map(String::from).unwrap_or_default(),
        ])
    }
}

/// What the units of a variant have cost.
#[derive(Serialize, ToSchema)]
pub(crate) struct StockValue {
    #[serde(flatten)]
    variant: ReportedVariant,
    /// Units on the shelves of sellable locations, including those that are sold and not shipped.
    on_hand: i64,
    /// The variant's current `cost`, in minor units; `null` if it has none.
    #[schema(required = true)]
    cost: Option<i64>,
    /// `on_hand` times `cost`.
    #[schema(required = true)]
    value: Option<i64>,
}

impl Item for StockValue {
    fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        let on_hand: i64 = row.get("on_hand")?;
        let cost: Option<i64> = row.get("cost")?;
        Ok(Self {
            variant: ReportedVariant::read(row)?,
            on_hand,
            cost,
            value: cost.map(|cost| cost.saturating_mul(on_hand)),
        })
    }
}

impl CsvRow for StockValue {
    const HEADER: &str = "sku,name,variant,on_hand,cost,value,currency";

    fn cells(self, currency: &str) -> Vec<String> {
        let [cost, value] = [self.cost, self.value].map(|amount| {
            amount
                .map(|amount| write_amount(amount, currency))
                .unwrap_or_default()
        });
        self.variant
            .cells_with([self.on_hand.to_string(), cost, value, currency.to_owned()])
    }
}

/// What the whole stock has cost.
#[derive(Default, Serialize, ToSchema)]
pub(crate) struct StockTotals {
    /// The sum of all values, in minor units.
    value: i64,
    /// Units on hand, with or without a cost.
    units: i64,
    /// Units that `value` leaves out, because their variant has no cost.
    units_without_cost: i64,
    /// Number of these variants.
    skus_without_cost: i64,
}

impl StockTotals {
    #[expect(
        clippy::cast_possible_truncation,
        reason = "the sum is an integer, and the cast saturates"
    )]
    pub(super) fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        Ok(Self {
            value: row.get::<f64>("value")? as i64,
            units: row.get("units")?,
            units_without_cost: row.get("units_without_cost")?,
            skus_without_cost: row.get("skus_without_cost")?,
        })
    }
}

/// A variant that will run out.
#[derive(Serialize, ToSchema)]
pub(crate) struct Reorder {
    #[serde(flatten)]
    variant: ReportedVariant,
    /// Units to order: `daily_rate` times the days to cover, rounded up, plus `safety_stock`, minus
    /// `available` and `preorder_allotment`.
    quantity: i64,
    /// `available` divided by `daily_rate`; 0 if nothing is available.
    days_left: f64,
    /// `sold` minus `restocked` plus `missed_in_bundles`, divided by `days_on_sale`; never below 0.
    daily_rate: f64,
    /// Units that were sold in `days_on_sale`, alone or in bundles, while the stock was tracked.
    sold: i64,
    /// Units that were returned to a sellable location in the same period, alone or in bundles.
    restocked: i64,
    /// An estimate of the further units that bundles would have used up, if their other components
    /// had not been sold out.
    missed_in_bundles: f64,
    /// The time in which the variant was not sold out, at least 1. It covers about the last 28 such
    /// days, however long ago they were.
    days_on_sale: f64,
    /// Units that are on hand and not promised; negative with backorders.
    available: i64,
    /// The safety stock.
    safety_stock: i64,
    /// The backorder limit of a preorder, which stands for units that are already on their way;
    /// otherwise 0.
    preorder_allotment: i64,
    /// Units at locations that are not sellable. They may be damaged, so `quantity` does not
    /// subtract them.
    unsellable: i64,
}

impl Item for Reorder {
    fn read(row: &Row<'_>) -> Result<Self, StoreError> {
        Ok(Self {
            variant: ReportedVariant::read(row)?,
            quantity: row.get("quantity")?,
            days_left: row.get("days_left")?,
            daily_rate: row.get("daily_rate")?,
            sold: row.get("sold")?,
            restocked: row.get("restocked")?,
            missed_in_bundles: row.get("missed_in_bundles")?,
            days_on_sale: row.get("days_on_sale")?,
            available: row.get("available")?,
            safety_stock: row.get("safety_stock")?,
            preorder_allotment: row.get("preorder_allotment")?,
            unsellable: row.get("unsellable")?,
        })
    }
}

impl CsvRow for Reorder {
    const HEADER: &str = "sku,name,variant,quantity,days_left,daily_rate,sold,days_on_sale,available,safety_stock,preorder_allotment,\
        unsellable,restocked,missed_in_bundles";

    fn cells(self, _: &str) -> Vec<String> {
        self.variant.cells_with([
            self.quantity.to_string(),
            format!("{:.2}", self.days_left),
            format!("{:.2}", self.daily_rate),
            self.sold.to_string(),
            format!("{:.2}", self.days_on_sale),
            self.available.to_string(),
            self.safety_stock.to_string(),
            self.preorder_allotment.to_string(),
            self.unsellable.to_string(),
            self.restocked.to_string(),
            format!("{:.2}", self.missed_in_bundles),
        ])
    }
}
