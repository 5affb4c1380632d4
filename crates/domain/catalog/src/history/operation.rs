//! The operations of bulk changes.

mod prices;

use serde::{Deserialize, Serialize};
use stanchion_kernel::{Timestamp, Uuid};
use utoipa::ToSchema;

use self::prices::PriceEdit;
use super::Planned;
use crate::limits::MAX_CATEGORY;
use crate::model::check::check_identifier;
use crate::model::price::check_amount;
use crate::model::reject;
use crate::{CatalogError, FieldError, Market, Markets, Product, ProductInput, Sale, Status};

/// 100 % in basis points.
const WHOLE: i64 = 10_000;

/// A bulk change or an undo.
#[derive(Clone, Debug, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ActionInput {
    /// The operation.
    pub operation: BulkOperation,
    /// Ids of 1 to 25,000 products. An undo can leave them out to revert the whole action.
    #[schema(min_items = 1, max_items = 25_000)]
    pub product_ids: Option<Vec<Uuid>>,
    /// `previewed_at` of the preview. A product is skipped if the part that would change has been
    /// edited after this time. An undo keeps later changes anyway.
    #[schema(value_type = Option<String>, format = DateTime)]
    pub unchanged_since: Option<Timestamp>,
}

/// An operation on each product, or on all its variants. It must have only the fields of its
/// `type`.
#[derive(Clone, Debug, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct BulkOperation {
    /// The type of the operation.
    #[serde(rename = "type")]
    pub kind: OperationType,
    /// For `set_price` and `add_to_price`: an amount in minor units. A negative one lowers the
    /// price.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub amount: Option<i64>,
    /// Hundredths of a percent. For `scale_price`, 500 adds 5 % and -500 subtracts it. For
    /// `start_sale`, 2000 is 20 % off. Prices are rounded half up.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub basis_points: Option<i64>,
    /// For `start_sale`: its start; by default at once.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub starts_at: Option<Timestamp>,
    /// For `start_sale`: its end; by default none.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>, format = DateTime)]
    pub ends_at: Option<Timestamp>,
    /// For `start_sale`: confirms that a later `starts_at` ends a running sale, which raises the
    /// price at once. By default, such a product is skipped.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub force: Option<bool>,
    /// For `set_enabled`: whether the variants are for sale.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub enabled: Option<bool>,
    /// For the operations on prices and sales, and for `set_enabled`: the key of the market to
    /// change instead of the shop. An `amount` is then in that market's currency. `add_to_price`
    /// and `scale_price` skip converted prices, which would stop following the rate.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub market: Option<String>,
    /// For `set_status`: the new status.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub status: Option<Status>,
    /// For `add_category` and `set_main_category`: the category's key.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub category: Option<String>,
    /// For `undo`: the action to revert.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub action_id: Option<Uuid>,
    /// For `undo`: whether to revert the action's changes of quantities and stock settings too.
    /// It is required if the action has made such changes. `true` requires the scope
    /// `stock:write`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stock: Option<bool>,
}

/// The types of bulk operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = BulkOperationType)]
pub enum OperationType {
    /// Sets the regular price.
    SetPrice,
    /// Changes the regular price by an amount.
    AddToPrice,
    /// Changes the regular price by a percentage.
    ScalePrice,
    /// Discounts the regular price, and replaces any other sale. See `force`.
    StartSale,
    /// Removes a running or scheduled sale.
    EndSale,
    /// Enables or disables all variants.
    SetEnabled,
    /// Sets the status.
    SetStatus,
    /// Adds a category after the others.
    AddCategory,
    /// Replaces the first category.
    SetMainCategory,
    /// Deletes the product.
    Delete,
    /// Reverts another action.
    Undo,
}

/// A valid [`BulkOperation`].
pub(super) enum Operation {
    Edit(Edit),
    Delete,
    Undo(Uuid),
}

pub(super) enum Edit {
    Prices(PriceEdit),
    Enabled(bool),
    Status(Status),
    AddCategory(String),
    MainCategory(String),
}

impl BulkOperation {
    pub(super) fn parse(&self) -> Result<Operation, CatalogError> {
        let mut rest = self.clone();
        let operation = rest.take_operation()?;
        let mut errors = Vec::new();
        if let Operation::Edit(edit) = &operation {
            edit.check(&mut errors);
        }
        for name in super::diff::flatten(&rest).keys() {
            if name != "type" {
                reject(
                    &mut errors,
                    &format!("/operation/{name}"),
                    "does not belong to this `type`",
                );
            }
        }
        FieldError::none_in(errors).map(|()| operation)
    }

    /// Finds the market that it changes; `None` for the shop itself.
    pub(super) fn find_market<'a>(
        &self,
        markets: &'a Markets,
    ) -> Result<Option<&'a Market>, FieldError> {
        let Some(key) = &self.market else {
            return Ok(None);
        };
        let market = markets
            .get(key)
            .ok_or_else(|| FieldError::new("/operation/market", "must be the key of a market"))?;
        Ok(Some(market.as_ref()))
    }

    /// Takes out the fields that its type needs.
    fn take_operation(&mut self) -> Result<Operation, FieldError> {
        let edit = match self.kind {
            OperationType::Delete => return Ok(Operation::Delete),
            OperationType::Undo => {
                self.stock.take();
                return take(&mut self.action_id, "action_id").map(Operation::Undo);
            }
            OperationType::SetPrice => {
                Edit::Prices(PriceEdit::Set(take(&mut self.amount, "amount")?))
            }
            OperationType::AddToPrice => {
                Edit::Prices(PriceEdit::Add(take(&mut self.amount, "amount")?))
            }
            OperationType::ScalePrice => {
                let change = take(&mut self.basis_points, "basis_points")?;
                Edit::Prices(PriceEdit::Scale(change))
            }
            OperationType::StartSale => {
                let discount = take(&mut self.basis_points, "basis_points")?;
                self.force.take();
                let dates = Sale {
                    price: 0,
                    starts_at: self.starts_at.take(),
                    ends_at: self.ends_at.take(),
                };
                Edit::Prices(PriceEdit::StartSale(discount, dates))
            }
            OperationType::EndSale => Edit::Prices(PriceEdit::EndSale),
            OperationType::SetEnabled => Edit::Enabled(take(&mut self.enabled, "enabled")?),
            OperationType::SetStatus => Edit::Status(take(&mut self.status, "status")?),
            OperationType::AddCategory => Edit::AddCategory(take(&mut self.category, "category")?),
            OperationType::SetMainCategory => {
                Edit::MainCategory(take(&mut self.category, "category")?)
            }
        };
        if matches!(edit, Edit::Prices(_) | Edit::Enabled(_)) {
            self.market.take();
        }
        Ok(Operation::Edit(edit))
    }
}

fn take<T>(value: &mut Option<T>, name: &str) -> Result<T, FieldError> {
    value
        .take()
        .ok_or_else(|| FieldError::new(format!("/operation/{name}"), "is required for this `type`"))
}

impl Edit {
    fn check(&self, errors: &mut Vec<FieldError>) {
        match self {
            Self::Prices(PriceEdit::Set(amount)) => {
                check_amount(errors, "/operation/amount", *amount);
            }
            Self::Prices(PriceEdit::Scale(change)) if *change < -WHOLE => {
                reject(errors, "/operation/basis_points", "must be at least -10000");
            }
            Self::Prices(PriceEdit::StartSale(discount, dates)) => {
                if !(1..=WHOLE).contains(discount) {
                    reject(errors, "/operation/basis_points", "must be from 1 to 10000");
                }
                dates.check(errors);
                for error in errors {
                    error.pointer = error.pointer.replace("/sale/", "/operation/");
                }
            }
            Self::AddCategory(key) | Self::MainCategory(key) => {
                check_identifier(errors, "/operation/category", key, MAX_CATEGORY);
            }
            Self::Prices(_) | Self::Enabled(_) | Self::Status(_) => {}
        }
    }

    /// Returns the product as it should be. A price can be out of bounds, which preparing the write
    /// detects.
    pub(super) fn apply(
        &self,
        product: &Product,
        market: Option<&Market>,
        now: Timestamp,
        planned: &mut Planned,
    ) -> ProductInput {
        let mut input = product.to_input();
        let fields = &mut input.fields;
        match self {
            Self::Prices(edit) => {
                for variant in &mut input.variants {
                    let variant = &mut variant.fields;
                    let Some(market) = market else {
                        edit.apply(&mut variant.regular_price, &mut variant.sale, now);
                        continue;
                    };
                    if let Some(entry) =
                        edit.changed_entry(variant, product.currency(), market, now)
                    {
                        variant.markets.insert(market.key.clone(), entry);
                    } else {
                        planned.skip_without_own_price(&market.key);
                    }
                }
            }
            Self::Enabled(enabled) => {
                for variant in &mut input.variants {
                    let variant = &mut variant.fields;
                    if let Some(market) = market {
                        let entry = variant.markets.entry(market.key.clone()).or_default();
                        entry.enabled = *enabled;
                    } else {
                        variant.enabled = *enabled;
                    }
                }
            }
            Self::Status(status) => fields.status = *status,
            Self::AddCategory(key) if fields.categories.contains(key) => {}
            Self::AddCategory(key) => fields.categories.push(key.clone()),
            Self::MainCategory(key) => {
                let others = product
                    .fields
                    .categories
                    .iter()
                    .skip(1)
                    .filter(|other| *other != key);
                fields.categories = std::iter::once(key).chain(others).cloned().collect();
            }
        }
        input
    }
}
