mod language;
pub(super) mod misses;
mod parameters;
pub(super) mod synonyms;
mod units;
mod unmatched;

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::State;
use axum::response::Response;
use serde::Serialize;
use stanchion_catalog::{Category, CategoryLink, PriceRange, Status, TextField, label_key};
use stanchion_search::{FilterValue, Sort};
use stanchion_shop::UnmatchedFilter;
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::problems::to_problem;
use stanchion_web::auth::Caller;
use stanchion_web::extract::Parameters;
use stanchion_web::problem::Problem;
use utoipa::ToSchema;

use self::parameters::{Match, SearchParameters, SortName};
use self::unmatched::SentFilters;
use super::caching::{CacheHeaders, with_status};
use crate::problems::SearchProblems;
use crate::search::{Found, Latest, SearchItem, category_name, category_translation};
use crate::{Freshness, Source, Storefront, json};

/// A page of a search.
#[derive(Serialize, ToSchema)]
pub(crate) struct SearchPage<'a> {
    /// Products in order.
    items: Vec<SearchItem<'a>>,
    /// Number of items on all pages.
    total: usize,
    /// Products that meet the filters but lack one of the words in `q`, or match less well than the
    /// items, for example only in their description. They fill the first page up to `limit`, best
    /// first, and are not counted in `total` or the facets.
    similar: Vec<SearchItem<'a>>,
    /// The requested category, for the heading of its page. It is missing if the request has
    /// several, or if it is not public.
    #[serde(skip_serializing_if = "Option::is_none")]
    category: Option<SearchedCategory<'a>>,
    /// Each `category`, `attribute`, `slug` and `sku` of the request that no active product has,
    /// whatever the text and the other filters. Also each `attribute_min` and `attribute_max` whose
    /// attribute has no numbers, and such conditions in `rule`.
    unmatched_filters: Vec<UnmatchedFilter>,
    /// The requested facets. One for an attribute that no match has is empty.
    facets: Vec<Facet<'a>>,
    /// Price range of all matches, ignoring `price_min` and `price_max`; `null` if nothing matches.
    price_range: Option<PriceRange>,
    /// Words of `q` that look like typos, with the words that were used instead. Both are in lower
    /// case and without accents.
    corrected_words: Vec<Correction<'a>>,
    /// Words of `q` that were left out, because no product has all words. Small words such as `for`
    /// are optional, and are not listed.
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
    /// Its title for search engines, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    seo_title: Option<&'a str>,
    /// Its description for search engines, if it has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    seo_description: Option<&'a str>,
    /// Its ancestors from the top level down, for breadcrumbs.
    ancestors: Vec<CategoryLink>,
}

/// An attribute's values among the matches. The filter on this attribute is ignored, so that a
/// shopper can select more values.
#[derive(Serialize, ToSchema)]
struct Facet<'a> {
    /// Name of the attribute or option, or `category`.
    name: &'a str,
    /// Translation of the name, if the requested `locale` has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    label: Option<&'a str>,
    /// The 100 most common values and the selected ones. Sizes and numbers are in their natural
    /// order, and other values by count.
    values: Vec<FacetValue<'a>>,
    /// Whether there are more than 100 values.
    truncated: bool,
    /// The lowest number, if most of the values are numbers. Like `max`, it also covers the values
    /// beyond the first 100.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    min: Option<f64>,
    /// The highest number, if most of the values are numbers.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    max: Option<f64>,
}

/// A value of a facet.
#[derive(Serialize, ToSchema)]
struct FacetValue<'a> {
    /// Value for the parameter `attribute` or `category`. Of several spellings such as `L` and `l`,
    /// it is the most common one.
    value: &'a str,
    /// Translation of the value or of a category's name, if the requested `locale` has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    label: Option<&'a str>,
    /// Name of a category, whose key is `value`.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<&'a str>,
    /// Slug of a category.
    #[serde(skip_serializing_if = "Option::is_none")]
    slug: Option<&'a str>,
    /// Whether a category belongs in a storefront's menu.
    #[serde(skip_serializing_if = "Option::is_none")]
    in_menu: Option<bool>,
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

/// Search the catalog
///
/// Returns active products with a total and facets. A product matches if a single variant meets all
/// filters. Search does not need the database, and reflects each change within a second. For
/// callers with `catalog:write`, the request waits until the index has all changes. They also find
/// drafts, archived products and disabled variants if they send `status` or `sku`.
///
/// A filter value that no active product has is not an error. It matches nothing, and is named in
/// `unmatched_filters`.
#[utoipa::path(get, path = "/v1/search", tag = "catalog",
    params(
        ("q" = Option<String>, Query, description = "Search text. Typos are corrected, and words are dropped if no \
            product contains all of them"),
        ("category" = Option<Vec<String>>, Query, description = "Up to 20 category keys or slugs, combined with OR. Each \
            includes its descendants, and the products that its own rule adds"),
        ("slug" = Option<Vec<String>>, Query, description = "Up to 100 current slugs, combined with OR"),
        ("sku" = Option<Vec<String>>, Query, description = "Up to 100 exact SKUs, combined with OR. Variants of one product \
            share an item"),
        ("status" = Option<Vec<Status>>, Query, description = "Product statuses, combined with OR. Without `catalog:write`, only \
            `active` matches anything"),
        ("attribute" = Option<Vec<String>>, Query, description = "Attributes or options, each as `NAME:VALUE`. Values of one name \
            combine with OR, different names with AND, and case is ignored; at most 8 names and 100 values"),
        ("price_min" = Option<i64>, Query, description = "Lowest price in minor units", minimum = 0),
        ("price_max" = Option<i64>, Query, description = "Highest price in minor units", minimum = 0),
        ("in_stock" = Option<bool>, Query, description = "With `true`, only variants that are available or on \
            backorder. With `false`, only those that are sold out"),
        ("has_image" = Option<bool>, Query, description = "With `true`, only products that have a ready image. \
            With `false`, only those that have none"),
        ("facet" = Option<Vec<String>>, Query, description = "Up to 16 facets to count: names of attributes or options, `category`, \
            or `*` for the eight most common attributes of the matches"),
        ("sort" = inline(Option<SortName>), Query, description = "Sort order; default `relevance` with `q`, otherwise \
            `featured` with one `category`, otherwise `newest`. `featured` needs exactly one `category`. `stock` and `-stock` order \
            by the units on hand of all variants, which are read from the database, and require `catalog:write` and `stock:read`"),
        ("limit" = Option<u32>, Query, description = "Maximum number of items; default 24", minimum = 1, maximum = 200),
        ("offset" = Option<u32>, Query, description = "Number of items to skip, for page numbers", maximum = 1000),
        ("cursor" = Option<String>, Query, description = "`next_cursor` of the previous page; requires the same text, filters, order, \
            market and locale"),
        ("on_sale" = Option<bool>, Query, description = "With `true`, only variants whose sale is in effect. \
            With `false`, only those at their regular price"),
        ("attribute_min" = Option<Vec<String>>, Query, description = "Inclusive lower bounds of attributes or options, each as \
            `NAME:NUMBER`, such as `width:80.5`. They count toward the 8 names of `attribute`"),
        ("attribute_max" = Option<Vec<String>>, Query, description = "Inclusive upper bounds, like `attribute_min`"),
        ("rule" = Option<String>, Query, description = "A category's `rule` as JSON, to preview the products that it would add. \
            Requires `catalog:write`"),
        ("market" = Option<String>, Query, description = "Key of a market. Only what is for sale there is found, and all prices are \
            in its currency, including `price_min` and `price_max`"),
        ("locale" = Option<String>, Query, description = "A language tag such as `fr-CH`. The search then uses that language's words \
            and order of names, and translates the results. Filters keep their original values"),
        ("match" = inline(Option<Match>), Query, description = "`strong` finds what a shopper's search counts as a result, in any \
            requested status. `weak` finds only the rest, such as matches in a description, or a draft that a category's rule would \
            add. The default is `all` with `status` or `sku`, and otherwise `strong`. Requires `catalog:write`"),
    ),
    responses(
        (status = 200, description = "Page of results", body = SearchPage<'static>, headers(
            ("ETag" = String, description = "Hash of the body; send it in `If-None-Match` to get 304 if nothing has changed"),
            ("Cache-Control" = String, description = "Caching rules"),
            ("Cache-Status" = String, description = "Present if the index is more than a second old, or the locale's is not \
                built yet (RFC 9211)"),
        )),
        SearchProblems,
    ))]
pub(crate) async fn search_products(
    State(storefront): State<Arc<Storefront>>,
    caller: Caller,
    request: CacheHeaders,
    parameters: Parameters,
) -> Result<Response, Problem> {
    let parameters = SearchParameters::parse(parameters, can_read_inactive(&caller))?;
    parameters.check_switches(&storefront)?;
    let SearchParameters {
        mut query,
        view,
        cursor,
        filters,
    } = parameters;
    if matches!(query.sort, Sort::Stock | Sort::StockDescending) {
        query.units = units::read(&storefront, &caller).await?;
    }
    let search = &storefront.search;
    let latest = need_for_latest(&caller, &request);
    let categories = query.categories.clone();
    let is_first_page = cursor.is_none() && query.offset == 0;
    let shoppers_text = (is_first_page && !can_read_inactive(&caller)).then(|| query.text.clone());
    let found = search.search(&caller, latest, query, &view, cursor.as_deref());
    let found = found.await?;
    if let Some(text) = shoppers_text
        && !found.is_substitute
    {
        search.count_miss(found.index.locale.as_ref(), &text, &found.results);
    }
    let page = page(&found, &categories, &filters)?;
    let response = request.respond_uncached(&storefront, json(&page).map_err(to_problem)?);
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
    found: &'a Found,
    categories: &BTreeSet<String>,
    filters: &SentFilters,
) -> Result<SearchPage<'a>, Problem> {
    let Found { index, results, .. } = found;
    let fallbacks = found.fallbacks.as_ref();
    let link = |category: &Category| CategoryLink {
        key: category.key.clone(),
        name: category_name(category, fallbacks).to_owned(),
        slug: category.slug.clone(),
    };
    // A category without active products must look like one that does not exist.
    let is_unmatched = categories.iter().any(|sent| {
        results
            .unmatched
            .contains(&FilterValue::Category(sent.clone()))
    });
    let category = index
        .categories
        .find_only(categories)
        .filter(|_| !is_unmatched)
        .map(|(category, _)| {
            let mut ancestors: Vec<_> = index.categories.ancestors(category).map(link).collect();
            ancestors.reverse();
            let translation = |field| category_translation(category, field, fallbacks);
            SearchedCategory {
                link: link(category),
                description: translation(TextField::Description).unwrap_or(&category.description),
                seo_title: translation(TextField::SeoTitle).or(category.seo_title.as_deref()),
                seo_description: translation(TextField::SeoDescription)
                    .or(category.seo_description.as_deref()),
                ancestors,
            }
        });
    let corrected = results.corrected.iter();
    Ok(SearchPage {
        items: found.items(&results.hits)?,
        total: results.total,
        similar: found.items(&results.similar)?,
        category,
        unmatched_filters: filters.unmatched(&results.unmatched),
        facets: results
            .facets
            .iter()
            .map(|counted| facet(found, counted))
            .collect(),
        price_range: results
            .prices
            .map(|range| PriceRange::new(range.min, range.max, found.currency())),
        corrected_words: corrected
            .map(|(from, to)| Correction { from, to })
            .collect(),
        dropped_words: &results.dropped,
        next_cursor: found.next_cursor.clone(),
    })
}

fn facet<'a>(found: &'a Found, facet: &'a stanchion_search::Facet) -> Facet<'a> {
    let mut label = None;
    let mut values = Vec::with_capacity(facet.values.len());
    for value in &facet.values {
        let category = (facet.name == "category")
            .then(|| found.index.categories.get(&value.value))
            .flatten();
        // A facet repeats any name and value that the caller sends, but the labels of unreleased
        // goods are private.
        let fallbacks = found
            .fallbacks
            .as_ref()
            .filter(|_| value.count > 0 || !is_unmatched(found, &facet.name, &value.value));
        label = label.or_else(|| fallbacks?.name_label(&facet.name));
        values.push(FacetValue {
            value: &value.value,
            label: match category {
                Some(category) => category_translation(category, TextField::Name, fallbacks),
                None => {
                    fallbacks.and_then(|fallbacks| fallbacks.value_label(&facet.name, &value.value))
                }
            },
            name: category.map(|category| category_name(category, fallbacks)),
            slug: category.map(|category| category.slug.as_str()),
            in_menu: category.map(|category| category.in_menu),
            selected: value.is_selected,
            count: value.count,
        });
    }
    Facet {
        name: &facet.name,
        label,
        values,
        truncated: facet.is_truncated,
        min: facet.range.map(|range| range.min),
        max: facet.range.map(|range| range.max),
    }
}

/// Whether no visible product has a value that the request filters by.
fn is_unmatched(found: &Found, name: &str, value: &str) -> bool {
    found.results.unmatched.iter().any(|filter| match filter {
        FilterValue::Attribute(sent_name, sent_value) => {
            sent_value == value && label_key(sent_name) == label_key(name)
        }
        _ => false,
    })
}
