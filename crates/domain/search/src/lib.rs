#![doc = include_str!("../README.md")]

mod availability;
mod directory;
mod facets;
mod markets;
mod matching;
mod model;
mod postings;
mod rules;
mod schema;
mod searcher;
mod snapshot;
mod terms;
mod units;
mod writer;

pub use directory::Location;
pub use markets::{Market, Offer, OwnPrice, PriceInputs};
pub use model::{
    Attribute, Cursor, Facet, FacetValue, Featured, FilterValue, Hit, MAX_FACET_VALUES, MAX_FACETS,
    MAX_FILTERS, NumberRange, PriceRange, Product, Query, Results, SearchError, Sort, Variant,
};
pub use rules::{Condition, Rule};
pub use snapshot::Snapshot;
pub use terms::{Analyzer, Language, Synonyms, alphabetical_key};
pub use units::Units;
pub use writer::Writer;
