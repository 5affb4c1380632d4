//! The effect of a task on one product.

use serde::{Deserialize, Serialize};
use serde_json::json;
use stanchion_kernel::Uuid;
use utoipa::ToSchema;

use super::diff::{Diff, Values, category_values};
use super::{CatalogChange, ChangeKind, ChangeSubject, FieldDiff};
use crate::{CatalogError, Category, CategoryEdit, Product, Write};

/// The plan for one product, or for the category that an undo concerns.
#[derive(Debug, Default)]
pub struct Planned {
    /// Id of the product; the nil UUID for a category.
    pub product_id: Uuid,
    /// The write; `None` if nothing changes.
    pub step: Option<Step>,
    /// The changes that are left out.
    pub skips: Vec<SkippedChange>,
    pub(super) category: Option<String>,
    pub(super) name: String,
}

/// A write of a task. It is valid only for the state that it was planned for.
#[derive(Debug)]
pub enum Step {
    /// Changes or restores a product.
    Write {
        /// The product as it was read. A deleted one has neither fields nor variants.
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
    /// The skipped field. Without one, the whole product or category stays as it is.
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
    /// It was deleted too long ago.
    Expired,
    /// This kind of change cannot be undone.
    Irreversible,
    /// The write is invalid, or the stock does not allow it.
    Refused,
}

impl SkipReason {
    const fn detail(self) -> &'static str {
        match self {
            Self::Changed => "It has been changed since.",
            Self::Missing => "It no longer exists.",
            Self::HasStock => "Removing it would write off its stock.",
            Self::SkuTaken => "Its SKU is in use.",
            Self::Expired => "It was deleted more than 30 days ago.",
            Self::Irreversible => "This change cannot be undone.",
            Self::Refused => "It cannot be changed.",
        }
    }
}

impl Planned {
    /// Describes the step for a preview.
    pub fn change(&self) -> Option<CatalogChange> {
        let (kind, diff) = match self.step.as_ref()? {
            Step::Write { current, write } => (
                ChangeKind::of_write(write),
                Diff::of_write(Some(&**current), write),
            ),
            Step::Delete(product) => (ChangeKind::Deleted, Diff::of_deletion(product)),
            Step::Category(step) => (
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
            fields: diff.fields,
        })
    }

    /// Gives up the whole step. `cause` is a clause such as "units are reserved".
    pub fn refuse(&mut self, reason: SkipReason, cause: &str) {
        self.step = None;
        self.skips = vec![SkippedChange {
            detail: format!("It cannot be changed: {cause}."),
            ..self.skipped(reason)
        }];
    }

    /// Like [`Planned::refuse`], for an error of the catalog.
    pub fn fail(&mut self, error: &CatalogError) {
        match error {
            CatalogError::SkuTaken { .. } => self.refuse(SkipReason::SkuTaken, &error.to_string()),
            CatalogError::Invalid(errors) if !errors.is_empty() => {
                let field = errors[0].pointer.trim_start_matches('/');
                self.refuse(
                    SkipReason::Refused,
                    &format!("`{field}` {}", errors[0].message),
                );
            }
            _ => self.refuse(SkipReason::Refused, &error.to_string()),
        }
    }

    /// Whether nothing was written, for a reason that the task's other products may remove.
    pub(super) fn is_refused(&self) -> bool {
        self.skips
            .iter()
            .any(|skip| matches!(skip.reason, SkipReason::Refused | SkipReason::SkuTaken))
    }

    pub(super) fn skip(&mut self, reason: SkipReason) {
        self.skips = vec![self.skipped(reason)];
    }

    pub(super) fn skip_field(&mut self, reason: SkipReason, diff: &FieldDiff) {
        let skipped = SkippedChange {
            field: Some(diff.field.clone()),
            sku: diff.sku.clone(),
            ..self.skipped(reason)
        };
        self.skips.push(skipped);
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

impl CategoryStep {
    /// Returns the edit; `None` for a deletion.
    pub(crate) fn to_edit(&self) -> Option<CategoryEdit> {
        // Without it, a new category would get the parent that its key implies.
        let mut patch = json!({"parent": self.wanted.get("parent")});
        for diff in self.diff().fields {
            patch[diff.field] = diff.after;
        }
        (!self.wanted.is_empty()).then_some(CategoryEdit::Put(patch))
    }

    fn diff(&self) -> Diff {
        Diff::between(&category_values(self.current.as_ref()), &self.wanted)
    }
}
