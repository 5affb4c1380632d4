//! The settings of the shop. Those that a library has too take its default.

mod cache;
mod catalog;
mod media;
mod search;
mod stock;

pub use cache::{CachePolicy, CacheSection};
pub use catalog::CatalogSection;
pub use media::MediaSection;
pub use search::SearchSection;
pub use stock::StockSection;

/// All settings of the shop.
#[derive(Clone, Debug, Default)]
pub struct ShopSettings {
    /// `[catalog]`.
    pub catalog: CatalogSection,
    /// `[search]`.
    pub search: SearchSection,
    /// `[cache]`.
    pub cache: CacheSection,
    /// `[stock]`.
    pub stock: StockSection,
    /// `[media]`.
    pub media: MediaSection,
    /// `auth.anonymous_read`, which decides whether proxies may cache products and images.
    pub anonymous_read: bool,
    /// Description of the JSON of this release. Servers share values in Redis only if theirs is the
    /// same.
    pub format: String,
}
