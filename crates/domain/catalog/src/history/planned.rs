//! The effect of a task on one product.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::json;
use stanchion_kernel::Uuid;
use utoipa::ToSchema;

use super::diff::{Diff, Values, category_values};
use super::later::Later;
use super::{
    CatalogChange, ChangeKind, ChangeSubject, DeletedImage, FieldDiff, StockUndo, translations,
};
use crate::{
    CatalogError, Category, CategoryEdit, FieldError, Product, RaisedPrice, Translations, Write,
};

/// The plan for one product, or for the category that an undo concerns.
#[derive(Debug, Default)]
pub struct Planned {
    /// Id of the product; for a category, the id under which its change is recorded.
    pub product_id: Uuid,
    /// The write; `None` if nothing changes.
    pub step: Option<Step>,
    /// The changes of the stock that an undo reverts together with the step.
    pub stock: Vec<StockUndo>,
    /// The images that an undo brings back after the step.
    pub images: Vec<DeletedImage>,
    /// The changes that are left out.
    pub skips: Vec<SkippedChange>,
    /// Number of variants that the start or end of a sale does not reach, by market.
    pub missed_by_market: BTreeMap<String, usize>,
    pub(super) category: Option<String>,
    pub(super) name: String,
    pub(super) later: Later,
    /// The description of `images`.
    pub(super) gallery: Option<FieldDiff>,
    /// The price that would have risen, if the product is skipped for its running sale.
    pub(super) refused_price: Option<RaisedPrice>,
}

/// The reason why an undo cannot delete a product or a variant.
#[derive(Clone, Debug)]
pub(super) struct Obstacle {
    pub(super) reason: SkipReason,
    pub(super) detail: String,
}

/// A write of a task. It is valid only for the state that it was planned for.
#[derive(Debug)]
pub enum Step {
    /// Changes or restores a product.
    Write {
        /// The product as it was read. A deleted one has no variants, and of its fields only the
        /// translations.
        current: Box<Product>,
        /// Its change.
        write: Box<Write>,
    },
    /// Deletes a product.
    Delete(Box<Product>),
    /// Creates, changes or deletes a category.
    Category(Box<CategoryStep>),
}

/// The undo of a category's change.
#[derive(Debug)]
pub struct CategoryStep {
    pub(crate) key: String,
    pub(crate) current: Option<Category>,
    /// Empty to delete the category.
    pub(super) wanted: Values,
}

/// A change that a bulk change or an undo leaves out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct SkippedChange {
    /// Id of the product.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub product_id: Option<Uuid>,
    /// Key of the category.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub category: Option<String>,
    /// Its name; empty for an unknown product.
    pub name: String,
    /// The skipped field. Without one, the whole product or category stays as it is, except that an
    /// undo hides a product that it cannot delete. `stock` stands for all quantities and stock
    /// settings of a SKU.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub field: Option<String>,
    /// SKU of the variant that has the field.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub sku: Option<String>,
    /// The reason.
    pub reason: SkipReason,
    /// The reason as a sentence.
    pub detail: String,
}

/// The reasons for leaving out a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = SkippedChangeReason)]
pub enum SkipReason {
    /// It has been changed since the action or the preview.
    Changed,
    /// It does not exist.
    Missing,
    /// Removing it would write off units.
    HasStock,
    /// Another variant has its SKU.
    SkuTaken,
    /// Another product has its slug.
    SlugTaken,
    /// It was deleted too long ago.
    Expired,
    /// This kind of change cannot be undone.
    Irreversible,
    /// A variant has no price of its own in the market.
    NoOwnPrice,
    /// It was locked, or the database has failed to write it. Another attempt can succeed.
    Failed,
    /// The write is invalid, or the stock does not allow it.
    Refused,
}

impl SkipReason {
    const fn detail(self) -> &'static str {
        match self {
            Self::Changed => "It was changed in the meantime, and that change is kept.",
            Self::Missing => "It no longer exists.",
            Self::HasStock => "It still has stock, which would be written off.",
            Self::SkuTaken => "Another product now has its former SKU.",
            Self::SlugTaken => "Another product now has its former web address.",
            Self::Expired => "It was deleted more than 30 days ago.",
            Self::Irreversible => "This change cannot be undone.",
            Self::NoOwnPrice => "Variants without their own price in this market stay as they are.",
            Self::Failed => {
                "It could not be saved because of a technical problem. Try again later."
            }
            Self::Refused => "It cannot be changed.",
        }
    }
}

impl From<SkipReason> for Obstacle {
    fn from(reason: SkipReason) -> Self {
        let detail = match reason {
            SkipReason::Changed => "It was changed in the meantime.",
            SkipReason::HasStock => "It has units on hand, in a cart or in an order.",
            _ => reason.detail(),
        };
        Self {
            reason,
            detail: detail.to_owned(),
        }
    }
}

impl Planned {
    /// Creates the empty plan of a product that could not be read.
    pub fn unread(product_id: Uuid) -> Self {
        Self {
            product_id,
            ..Self::default()
        }
    }

    /// Whether it changes the catalog or the stock.
    pub fn has_effect(&self) -> bool {
        self.step.is_some()
            || !self.images.is_empty()
            || self.stock.iter().any(|undo| !undo.effect.is_empty())
    }

    /// Whether a variant's sale, in the shop or in a market, was set after the action that is
    /// undone.
    pub fn has_later_sale(&self, variant: Uuid, market: Option<&str>) -> bool {
        let field = market.map_or("sale".to_owned(), |key| format!("markets.{key}.sale"));
        self.later.is_decided(Some(variant), &field)
    }

    /// Describes the effect for a preview.
    pub fn change(&self) -> Option<CatalogChange> {
        let (kind, diff) = match &self.step {
            None if self.has_effect() => (ChangeKind::Updated, Diff::default()),
            None => return None,
            Some(Step::Write { current, write }) => (
                ChangeKind::of_write(write),
                Diff::of_write(Some(&**current), write),
            ),
            Some(Step::Delete(product)) => (ChangeKind::Deleted, Diff::of_deletion(product)),
            Some(Step::Category(step)) => (
                ChangeKind::between(step.current.is_some(), !step.wanted.is_empty()),
                step.diff(),
            ),
        };
        let subject = ChangeSubject {
            kind,
            product_id: self.category.is_none().then_some(self.product_id),
            category: self.category.clone(),
            name: self.name.clone(),
        };
        Some(CatalogChange {
            subject,
            fields: diff
                .fields
                .into_iter()
                .chain(self.gallery.clone())
                .collect(),
            stock: self
                .stock
                .iter()
                .flat_map(|undo| undo.effect.clone())
                .collect(),
        })
    }

    /// Gives up the whole step.
    pub fn skip(&mut self, reason: SkipReason) {
        self.refuse(reason, reason.detail());
    }

    /// Like [`Planned::skip`], with a more specific sentence for the merchant.
    pub fn refuse(&mut self, reason: SkipReason, detail: &str) {
        self.step = None;
        self.stock.clear();
        self.images.clear();
        self.gallery = None;
        self.skips = vec![SkippedChange {
            detail: detail.to_owned(),
            ..self.skipped(reason)
        }];
    }

    /// Like [`Planned::skip`], for an error of the catalog.
    pub fn fail(&mut self, error: &CatalogError) {
        let detail = match error {
            CatalogError::SkuTaken { sku, .. } => {
                let detail = format!("Another variant now has the SKU {sku}.");
                return self.refuse(SkipReason::SkuTaken, &detail);
            }
            CatalogError::SlugTaken { .. } => return self.skip(SkipReason::SlugTaken),
            CatalogError::StopsTracking { sku } => {
                format!(
                    "This would stop tracking the stock of {sku}. Ask someone who may change stock."
                )
            }
            CatalogError::EndsRunningSale(prices) => {
                self.refused_price = prices.first().cloned();
                "The new sale would end the running one, and raise its price at once.".to_owned()
            }
            CatalogError::Unreadable(_) => "Its stored data is damaged.".to_owned(),
            CatalogError::Invalid(errors) if !errors.is_empty() => describe_invalid(&errors[0]),
            _ => format!("It cannot be changed, because {error}."),
        };
        self.refuse(SkipReason::Refused, &detail);
    }

    /// Whether a skip's reason can be gone once the task's other products are done. Only an undo,
    /// which is safe to repeat, can have written other fields.
    pub(super) fn is_refused(&self) -> bool {
        self.skips.iter().any(|skip| {
            matches!(
                skip.reason,
                SkipReason::Refused
                    | SkipReason::SkuTaken
                    | SkipReason::SlugTaken
                    | SkipReason::Failed
            )
        })
    }

    pub(super) fn skip_field(&mut self, reason: SkipReason, diff: &FieldDiff) {
        let skipped = SkippedChange {
            field: Some(diff.field.clone()),
            sku: diff.sku.clone(),
            ..self.skipped(reason)
        };
        self.skips.push(skipped);
    }

    /// Reports that a SKU keeps its stock, or one of its settings, because of a later change.
    pub fn skip_stock(&mut self, sku: &str, field: &str, detail: &str) {
        self.skip_part(SkipReason::Changed, field, Some(sku), detail);
    }

    /// Reports that one field stays as it is, with a sentence for the merchant.
    pub(super) fn skip_part(
        &mut self,
        reason: SkipReason,
        field: &str,
        sku: Option<&str>,
        detail: &str,
    ) {
        self.skips.push(SkippedChange {
            field: Some(field.to_owned()),
            sku: sku.map(str::to_owned),
            detail: detail.to_owned(),
            ..self.skipped(reason)
        });
    }

    /// Reports that the product, or the variant that a change has added, is taken off sale because
    /// it cannot be deleted.
    pub(super) fn skip_deletion(&mut self, obstacle: &Obstacle, added: Option<&FieldDiff>) {
        self.skips.push(SkippedChange {
            field: added.map(|diff| diff.field.clone()),
            sku: added.and_then(|diff| diff.sku.clone()),
            detail: format!("{} It is hidden instead of deleted.", obstacle.detail),
            ..self.skipped(obstacle.reason)
        });
    }

    /// Reports that a variant is left out. One report stands for all variants of the product,
    /// because most prices may be converted.
    pub(super) fn skip_without_own_price(&mut self, market: &str) {
        if self.skips.is_empty() {
            self.skips.push(SkippedChange {
                field: Some(format!("markets.{market}.regular_price")),
                ..self.skipped(SkipReason::NoOwnPrice)
            });
        }
    }

    fn skipped(&self, reason: SkipReason) -> SkippedChange {
        SkippedChange {
            product_id: self.category.is_none().then_some(self.product_id),
            category: self.category.clone(),
            name: self.name.clone(),
            field: None,
            sku: None,
            reason,
            detail: reason.detail().to_owned(),
        }
    }
}

/// Describes an invalid field without its JSON Pointer, because the merchant has sent no document.
fn describe_invalid(error: &FieldError) -> String {
    let path: Vec<&str> = error.pointer.split('/').skip(1).collect();
    match path[..] {
        ["regular_price"] | ["markets", _, "regular_price"] => {
            "Its price would be negative or too high.".to_owned()
        }
        [field, ..] => format!("Its {} {}.", field.replace('_', " "), error.message),
        [] => format!("Its values {}.", error.message),
    }
}

impl CategoryStep {
    /// Returns the edit of all but the translations; `None` for a deletion.
    pub(crate) fn to_edit(&self) -> Option<CategoryEdit> {
        // Without it, a new category would get the parent that its key implies.
        let mut patch = json!({"parent": self.wanted.get("parent")});
        for diff in self.diff().fields {
            if !diff.field.starts_with(translations::PREFIX) {
                patch[diff.field] = diff.after;
            }
        }
        (!self.wanted.is_empty()).then_some(CategoryEdit::Put(patch))
    }

    /// Returns the translations that the category should have.
    pub(crate) fn translations(&self) -> Translations {
        translations::unflatten(&self.wanted)
    }

    fn diff(&self) -> Diff {
        Diff::between(&category_values(self.current.as_ref()), &self.wanted)
    }
}
