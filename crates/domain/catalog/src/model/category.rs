use serde::{Deserialize, Serialize};
use stanchion_kernel::{Timestamp, Uuid};
use utoipa::ToSchema;

use super::{CategoryRule, Translations};

/// A node in the category tree. It is created automatically when a product first uses it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Category {
    /// Key by which products and filters refer to the category. It never changes.
    #[schema(example = "Men/Tops")]
    pub key: String,
    /// Name for menus and headings.
    #[schema(example = "Tops")]
    pub name: String,
    /// Unique name for URLs.
    #[schema(example = "men-tops")]
    pub slug: String,
    /// Key of the parent; `null` at the top level.
    pub parent: Option<String>,
    /// Order among the categories with the same parent, lowest first.
    pub position: i64,
    /// Description.
    pub description: String,
    /// Title of the category's page for search engines.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seo_title: Option<String>,
    /// Summary of the category's page for search engines.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seo_description: Option<String>,
    /// Whether a storefront should show the category in its menu. It has no effect on lists and
    /// filters.
    pub in_menu: bool,
    /// Ids of the products that `sort=featured` puts first, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub featured: Vec<Uuid>,
    /// The rule that adds products to it, if it has one. Only with `details=true`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    pub rule: Option<CategoryRule>,
    /// Time of creation.
    #[schema(value_type = String, format = DateTime)]
    pub created_at: Timestamp,
    /// Earlier slugs that still lead to the category, oldest first. Responses do not include them.
    #[serde(skip)]
    pub old_slugs: Vec<String>,
    /// Translated texts. A [`CategoryView`](crate::CategoryView) shows them to editors.
    #[serde(skip)]
    pub translations: Translations,
}

/// The fields needed to link to a category.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CategoryLink {
    /// Key of the category.
    pub key: String,
    /// Name for menus and headings.
    pub name: String,
    /// Name for URLs.
    pub slug: String,
}

/// Fields of a category that clients set.
#[derive(Clone, Debug, Default, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct CategoryInput {
    /// Name for menus and headings, 1 to 200 characters. The default is the last part of the key.
    pub name: Option<String>,
    /// Unique name for URLs: up to 200 lower-case letters of any script, digits and hyphens. The
    /// default is derived from the key. The category's last 20 slugs keep working until another
    /// category takes them.
    pub slug: Option<String>,
    /// Key of the parent, or `null` for the top level. The default is the key without its last
    /// part.
    pub parent: Option<String>,
    /// Order among the categories with the same parent, 0 (the default) to 1,000,000.
    pub position: Option<i64>,
    /// Description: at most 10,000 characters.
    pub description: Option<String>,
    /// Title of the category's page for search engines: 1 to 200 characters.
    pub seo_title: Option<String>,
    /// Summary of the category's page for search engines: 1 to 1,000 characters.
    pub seo_description: Option<String>,
    /// Whether a storefront should show the category in its menu. The default is `true`.
    pub in_menu: Option<bool>,
    /// Ids of up to 500 products that a listing shows first, in this order.
    #[schema(max_items = 500)]
    pub featured: Option<Vec<Uuid>>,
    /// A rule that adds products, or `null` to remove it. It replaces the old rule as a whole.
    /// Shoppers see the category and its ancestors while the rule matches an active product.
    pub rule: Option<CategoryRule>,
}

/// A change of a category, as JSON with the fields of [`CategoryInput`] and `translations`.
#[derive(Clone, Debug)]
pub enum CategoryEdit {
    /// Like `Patch`, but creates the category if it is missing.
    Put(serde_json::Value),
    /// Applies a JSON Merge Patch (RFC 7396) to an existing category.
    Patch(serde_json::Value),
}

/// Result of a [`CategoryEdit`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedCategory {
    /// The category after the edit.
    pub category: Category,
    /// Whether the edit has created it.
    pub is_new: bool,
}
