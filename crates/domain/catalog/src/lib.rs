#![doc = include_str!("../README.md")]

mod catalog;
mod categories;
#[cfg(feature = "conformance")]
pub mod conformance;
mod edit;
mod error;
mod event;
mod find;
pub mod history;
mod images;
mod lists;
mod locales;
mod markets;
mod migrations;
mod model;
mod owners;
mod pages;
#[cfg(test)]
mod plans;
mod popularity;
mod precondition;
mod prices;
mod public_url;
mod query;
mod raised_price;
mod read_batcher;
mod reads;
mod retention;
mod revisions;
mod row;
mod search_misses;
mod sql;
mod synonyms;
mod tracking;
pub mod translating;
mod tree;
mod unreadable;
mod variants;
mod view;
mod write;
mod writer;

pub use catalog::Catalog;
pub use edit::translations::TranslationPatch;
pub use edit::{EditKind, FLAT_FIELDS, ProductEdit};
pub use error::CatalogError;
pub use event::{
    CATEGORY_TOPIC, IMAGE_TOPIC, LOCALE_TOPIC, MARKET_TOPIC, ProductState, SAME_BREADCRUMBS,
    SYNONYMS_TOPIC, TOPIC,
};
pub use find::ProductKey;
pub use images::LockedImages;
pub use lists::{Position, Scanned};
pub use locales::{LocaleEdit, SavedLocale};
pub use markets::{MAX_MARKETS, MarketEdit, Markets, SavedMarket};
pub use migrations::MIGRATIONS;
pub use model::*;
pub use pages::{Breadcrumb, PageContent, PartialPage, SKUS_OF_PRODUCTS};
pub use popularity::View;
pub use precondition::Precondition;
pub use prices::{
    PartialPriorPrice, PriceChange, PriceHistory, PriceTimeline, PriorPrice, PriorPrices,
};
pub use query::{
    DEFAULT_LIMIT, ListQuery, MAX_LIMIT, MAX_LIST_BYTES, MAX_PAGE_BYTES, Page, Sort, VariantQuery,
    sort_key,
};
pub use raised_price::RaisedPrice;
pub use search_misses::{MissCount, SearchMiss};
pub use synonyms::StoredSynonyms;
pub use tracking::SkuFacts;
pub use tree::{MAX_CATEGORIES, MAX_CATEGORY_DEPTH, MAX_FEATURED, slugify};
pub use unreadable::{Unreadable, unreadable_in_file};
pub use variants::{PricedVariants, UNTRACKED_POSTGRES, UNTRACKED_SQLITE};
pub use view::{
    Audience, CategoryView, IndexedItem, ItemRecords, MarketEntryView, ProductDetails, ProductItem,
    ProductSummary, ProductView, ShownProduct, ShownVariant, StandaloneVariant, TranslationView,
    VariantView, ViewContext, ViewInputs,
};
pub use write::{ProductInput, Saved, VariantInput, VariantWrite, Write, prepare};
