mod parameters;

use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use serde::Serialize;
use serde_json::value::RawValue;
use stanchion_catalog::{Category, CategoryLink};
use stanchion_search::{Hit, Results};
use stanchion_web::auth::Caller;
use stanchion_web::extract::Parameters;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

pub(super) use self::parameters::{SearchParameters, SortName};
use super::caching::{CacheHeaders, with_status};
use super::visibility::can_read_inactive;
use crate::availability::Availability;
use crate::problems::{SearchProblems, to_problem};
use crate::search::{Index, LEVELS, Latest, SearchVariant};
use crate::{Freshness, Shop, Source, json};

/// A page of a search.
#[derive(Serialize, ToSchema)]
pub(crate) struct SearchPage<'a> {
    /// One item for each group of variants, in order.
    #[schema(value_type = Vec<SearchItem<'static>>)]
    items: Vec<Box<RawValue>>,
    /// Number of items on all pages.
    total: usize,
    /// Products that meet the filters but lack one of the words in `q`, best first. They fill the first page up to `limit`, and are not
    /// counted in `total` or the facets.
    #[schema(value_type = Vec<SearchItem<'static>>)]
    similar: Vec<Box<RawValue>>,
    /// The requested category, for the heading of its page.
    #[serde(skip_serializing_if = "Option::is_none")]
    category: Option<SearchedCategory<'a>>,
    /// The requested facets.
    facets: Vec<Facet<'a>>,
    /// Price range of all matches, ignoring `price_min` and `price_max`; `null` if nothing matches or the matches have several currencies.
    price_range: Option<PriceRange<'a>>,
    /// Words of `q` that no product contains, with the words that were used instead. Both are in lower case and without accents.
    corrected_words: Vec<Correction<'a>>,
    /// Words of `q` that were left out, because no product has all words.
    dropped_words: &'a [String],
    /// `cursor` for the next page; `null` on the last page.
    next_cursor: Option<String>,
}

/// The category of a search.
#[derive(Serialize, ToSchema)]
struct SearchedCategory<'a> {
    #[serde(flatten)]
    link: CategoryLink,
    /// Its description.
    description: &'a str,
    /// Its ancestors from the top level down, for breadcrumbs.
    ancestors: Vec<CategoryLink>,
}

/// The best matching variant of a group, with a summary of all its matching variants.
#[derive(Serialize, ToSchema)]
pub(super) struct SearchItem<'a> {
    // `None`, because the index has these fields as JSON already.
    #[serde(flatten)]
    #[schema(value_type = SearchVariant)]
    variant: Option<SearchVariant>,
    /// Prices of the matching variants.
    price_range: PriceRange<'a>,
    /// Best availability among the matching variants.
    availability: Availability,
}

/// Lowest and highest price.
#[derive(Serialize, ToSchema)]
struct PriceRange<'a> {
    /// Lowest price in minor units.
    min: i64,
    /// Highest price in minor units.
    max: i64,
    /// ISO 4217 currency code.
    currency: &'a str,
}

/// An attribute's values among the matches. The filter on this attribute is ignored, so that a shopper can select more values.
#[derive(Serialize, ToSchema)]
struct Facet<'a> {
    /// Name of the attribute, or `category`.
    name: &'a str,
    /// The 100 most common values and the selected ones. Sizes and numbers are in their natural order, and other values by count.
    values: Vec<FacetValue<'a>>,
    /// Whether there are more than 100 values.
    truncated: bool,
}

/// A value of a facet.
#[derive(Serialize, ToSchema)]
struct FacetValue<'a> {
    /// Value for the parameter `attribute` or `category`. Of several spellings such as `L` and `l`, it is the most common one.
    value: &'a str,
    /// Label of a category.
    #[serde(skip_serializing_if = "Option::is_none")]
    label: Option<&'a str>,
    /// Slug of a category.
    #[serde(skip_serializing_if = "Option::is_none")]
    slug: Option<&'a str>,
    /// Whether the request filters by this value, in any spelling; missing if it does not.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    selected: bool,
    /// The `total` that the search would return if only this value were selected in its facet.
    count: usize,
}

/// A corrected typo.
#[derive(Serialize, ToSchema)]
struct Correction<'a> {
    /// The word in `q`.
    from: &'a str,
    /// The word that was searched.
    to: &'a str,
}

/// Search the catalog for a storefront
///
/// Returns active products, grouped by slug, with a total and facets. A product matches if a single variant meets all filters. Search does
/// not need the database, and reflects each change within a second. For callers with `catalog:write`, the request waits until the index has
/// all changes.
#[utoipa::path(get, path = "/v1/search", tag = "catalog",
    params(
        ("q" = Option<String>, Query, description = "Search text. Typos are corrected, and words are dropped if no \
            product contains all of them"),
        ("category" = Option<String>, Query, description = "Category name or slug; includes its descendants. An \
            unknown category returns 400"),
        ("attribute" = Option<Vec<String>>, Query, description = "Filters, each as `NAME:VALUE`. Values of one name combine with OR, \
            different names with AND, and case is ignored; at most 8 names and 100 values"),
        ("price_min" = Option<i64>, Query, description = "Lowest price in minor units", minimum = 0),
        ("price_max" = Option<i64>, Query, description = "Highest price in minor units", minimum = 0),
        ("currency" = Option<String>, Query, description = "Currency of the prices. Required with a price range if \
            the catalog has several currencies"),
        ("in_stock" = Option<bool>, Query, description = "With `true`, only variants that are available or on \
            backorder. With `false`, only those that are sold out"),
        ("has_image" = Option<bool>, Query, description = "With `true`, only variants that have a ready image, \
            either their own or another active variant's. With `false`, only those that have none"),
        ("facet" = Option<Vec<String>>, Query, description = "Up to 16 facets to count: names of attributes, `category`, or `*` for \
            the eight most common attributes of the matches"),
        ("sort" = inline(Option<SortName>), Query, description = "Sort order; default `relevance` with `q`, otherwise \
            `featured` with `category`, otherwise `newest`"),
        ("limit" = Option<u32>, Query, description = "Maximum number of items; default 24", minimum = 1, maximum = 200),
        ("offset" = Option<u32>, Query, description = "Number of items to skip, for page numbers", maximum = 1000),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page; requires the same text, filters and order"),
    ),
    responses(
        (status = 200, description = "Page of results", body = SearchPage<'static>, headers(
            ("ETag" = String, description = "Hash of the body; send it in `If-None-Match` to get 304 if nothing has changed"),
            ("Cache-Control" = String, description = "Caching rules"),
            ("Cache-Status" = String, description = "Present if the index is more than a second old (RFC 9211)"),
        )),
        SearchProblems,
    ))]
pub(crate) async fn search_products(
    State(shop): State<Arc<Shop>>,
    caller: Caller,
    request: CacheHeaders,
    parameters: Parameters,
) -> Result<Response, Problem> {
    let parameters = SearchParameters::parse_storefront(parameters)?;
    parameters.check_switches(&shop)?;
    let SearchParameters { query, cursor } = parameters;
    let search = &shop.search;
    let latest = need_for_latest(&caller, &request);
    let category = query.category.clone();
    let found = search.search(&caller, latest, query, cursor.as_deref());
    let found = found.await?;
    let page = page(
        &found.index,
        category.as_deref(),
        &found.results,
        found.next_cursor,
    );
    let response = request.respond_uncached(&shop, json(&page).map_err(to_problem)?);
    Ok(match found.lag {
        Some(age) => with_status(response, Source::Stale(age)),
        None => response,
    })
}

pub(super) fn need_for_latest(caller: &Caller, request: &CacheHeaders) -> Latest {
    match request.freshness {
        _ if can_read_inactive(caller) => Latest::Required,
        Some(Freshness::Latest) => Latest::Required,
        Some(_) => Latest::Preferred,
        None => Latest::Optional,
    }
}

fn page<'a>(
    index: &'a Index,
    category: Option<&str>,
    results: &'a Results,
    next_cursor: Option<String>,
) -> SearchPage<'a> {
    let link = |category: &Category| CategoryLink {
        name: category.name.clone(),
        label: category.label.clone(),
        slug: category.slug.clone(),
    };
    let category = category
        .and_then(|name| index.categories.find(name))
        .map(|(category, _)| {
            let mut ancestors: Vec<_> = index.categories.ancestors(category).map(link).collect();
            ancestors.reverse();
            SearchedCategory {
                link: link(category),
                description: &category.description,
                ancestors,
            }
        });
    let facets = results.facets.iter().map(|facet| {
        let values = facet.values.iter().map(|value| {
            let category = (facet.name == "category")
                .then(|| index.categories.get(&value.value))
                .flatten();
            FacetValue {
                value: &value.value,
                label: category.map(|category| category.label.as_str()),
                slug: category.map(|category| category.slug.as_str()),
                selected: value.is_selected,
                count: value.count,
            }
        });
        Facet {
            name: &facet.name,
            values: values.collect(),
            truncated: facet.is_truncated,
        }
    });
    let corrected = results.corrected.iter();
    SearchPage {
        items: results.hits.iter().filter_map(item).collect(),
        total: results.total,
        similar: results.similar.iter().filter_map(item).collect(),
        category,
        facets: facets.collect(),
        price_range: results.prices.as_ref().map(PriceRange::of),
        corrected_words: corrected
            .map(|(from, to)| Correction { from, to })
            .collect(),
        dropped_words: &results.dropped,
        next_cursor,
    }
}

/// Joins the stored object of a variant and the object with the summary of its group.
pub(super) fn item(hit: &Hit) -> Option<Box<RawValue>> {
    let summary = SearchItem {
        variant: None,
        price_range: PriceRange::of(&hit.prices),
        availability: LEVELS[usize::from(hit.availability).min(LEVELS.len() - 1)],
    };
    let summary = serde_json::to_string(&summary).ok()?;
    let stored = hit.item.strip_suffix('}')?;
    RawValue::from_string([stored, ",", &summary[1..]].concat()).ok()
}

impl<'a> PriceRange<'a> {
    fn of(range: &'a stanchion_search::PriceRange) -> Self {
        Self {
            min: range.min,
            max: range.max,
            currency: &range.currency,
        }
    }
}
