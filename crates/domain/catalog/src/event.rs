//! What the change feed says about a product.

use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;
use stanchion_store::feed::{Change, Kind};

use crate::Product;

/// Topic of products in the change feed. A transaction has one entry for each product that it
/// changes, with a [`ProductState`].
pub const TOPIC: &str = "product";
/// Topic of images in the change feed. The version of an image is that of its product after the
/// change.
pub const IMAGE_TOPIC: &str = "image";
/// Topic of categories in the change feed. Categories have no version, so it is the time in
/// microseconds.
pub const CATEGORY_TOPIC: &str = "category";
/// Topic of markets in the change feed. A new market counts as updated too.
pub const MARKET_TOPIC: &str = "market";
/// Topic of locales in the change feed. A new locale counts as updated too.
pub const LOCALE_TOPIC: &str = "locale";
/// Topic of the search's synonyms in the change feed. Only servers read it.
pub const SYNONYMS_TOPIC: &str = "synonyms";
/// State of a category's entry if the change keeps its name in every locale, its slug and its
/// parent, which are all that breadcrumbs depend on.
pub const SAME_BREADCRUMBS: &str = "same_breadcrumbs";

/// The pages that a change of a product concerns. A consumer could not look them up, because the
/// product may be gone by then.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct ProductState {
    /// Slug after the change, or before a deletion.
    pub slug: String,
    /// Slug before the change, if it was another one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub former_slug: Option<String>,
    /// Whether shoppers can see the product after the change.
    #[serde(skip_serializing_if = "is_false")]
    pub is_public: bool,
    /// Whether they could see it before.
    #[serde(skip_serializing_if = "is_false")]
    pub was_public: bool,
    /// Whether the availability of bundles that contain its variants may have changed: it enters or
    /// leaves the archive, or a variant starts or stops tracking its stock.
    #[serde(skip_serializing_if = "is_false")]
    pub concerns_bundles: bool,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde requires it")]
fn is_false(value: &bool) -> bool {
    !value
}

impl ProductState {
    /// Returns the state for a change that keeps the slug and the visibility, such as a new image.
    pub fn kept(slug: String, is_public: bool) -> Self {
        Self {
            slug,
            is_public,
            was_public: is_public,
            ..Self::default()
        }
    }

    /// Returns the state for the deletion of a product.
    pub fn deleted(product: &Product) -> Self {
        Self {
            slug: product.fields.slug.clone(),
            was_public: product.is_public(),
            ..Self::default()
        }
    }

    /// Reads the state of an entry; `None` for another topic, or for an entry that was written by
    /// hand.
    pub fn of(change: &Change) -> Option<Self> {
        let state = change.state.as_deref().filter(|_| change.topic == TOPIC)?;
        serde_json::from_str(state).ok()
    }

    /// Returns the slug and the previous slug. Unless `reveals_drafts`, a slug that shoppers could
    /// never open is left out.
    pub fn slugs(&self, reveals_drafts: bool) -> (Option<&str>, Option<&str>) {
        let is_known = self.is_public || (self.was_public && self.former_slug.is_none());
        let slug = (reveals_drafts || is_known).then_some(&*self.slug);
        let previous = self.former_slug.as_deref();
        (slug, previous.filter(|_| reveals_drafts || self.was_public))
    }

    /// Returns the entry of the change feed for a version of a product.
    pub fn to_change(&self, id: Uuid, version: i64, kind: Kind) -> Change {
        Change {
            topic: TOPIC.into(),
            key: id.to_string(),
            version,
            kind,
            state: serde_json::to_string(self).ok().map(Into::into),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shoppers_learn_only_the_slugs_that_they_could_open() {
        for (previous, was_public, is_public, expected) in [
            (None, false, false, (None, None)),
            (None, true, false, (Some("new"), None)),
            (Some("old"), true, true, (Some("new"), Some("old"))),
            (Some("old"), true, false, (None, Some("old"))),
            (Some("old"), false, true, (Some("new"), None)),
        ] {
            let state = ProductState {
                slug: "new".to_owned(),
                former_slug: previous.map(str::to_owned),
                is_public,
                was_public,
                concerns_bundles: false,
            };
            assert_eq!(state.slugs(false), expected, "{state:?}");
            assert_eq!(state.slugs(true), (Some("new"), previous));
            let change = state.to_change(Uuid::nil(), 2, Kind::Updated);
            assert_eq!(ProductState::of(&change), Some(state));
        }
    }
}
