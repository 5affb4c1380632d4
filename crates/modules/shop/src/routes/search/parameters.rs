//! The query parameters of `GET /v1/search` and of `GET /v1/products`.

use stanchion_catalog::{
    ATTRIBUTE_NAME_RULE, DEFAULT_LIMIT, MAX_LIMIT, Scalar, Status, is_attribute_name, normalize_sku,
};
use stanchion_guard::Switch;
use stanchion_search::{FilterValue, Mode, Query, Sort};
use stanchion_web::extract::{Parameters, boolean, number, once, unknown};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use super::unmatched::SentFilters;
use crate::Shop;

const STOREFRONT_LIMIT: u32 = 24;
const MAX_OFFSET: u32 = 1_000;
/// Largest number of `attribute` parameters, of `slug` parameters, and of `sku` parameters.
const MAX_VALUES: usize = 100;
/// Largest number of `category` parameters. It is lower, because each one walks the tree of categories.
const MAX_CATEGORIES: usize = 20;
const SORTS: [(&str, Sort); 8] = [
    ("name", Sort::Name),
    ("-name", Sort::NameDescending),
    ("price", Sort::Price),
    ("-price", Sort::PriceDescending),
    ("newest", Sort::Newest),
    ("relevance", Sort::Relevance),
    ("popular", Sort::Popular),
    ("featured", Sort::Featured),
];

/// Name of a sort order, for the OpenAPI document.
pub(crate) struct SortName;

impl PartialSchema for SortName {
    fn schema() -> RefOr<Schema> {
        let names = ObjectBuilder::new().schema_type(Type::String);
        names.enum_values(Some(SORTS.map(|(name, _)| name))).into()
    }
}

impl ToSchema for SortName {}

/// A valid query with its cursor.
#[derive(Clone, Default)]
pub(crate) struct SearchParameters {
    pub(crate) query: Query,
    pub(crate) cursor: Option<String>,
    pub(crate) filters: SentFilters,
    /// Whether a list has the private fields of its products.
    pub(crate) details: bool,
}

impl SearchParameters {
    /// Reads the parameters of `GET /v1/search`.
    pub(crate) fn parse_storefront(parameters: Parameters) -> Result<Self, Problem> {
        let mut offset = None;
        let mut read = Self::read(
            Mode::Storefront,
            parameters,
            |read, name, value| match name {
                "price_min" => once(&mut read.query.price_min, name, amount(name, &value)?),
                "price_max" => once(&mut read.query.price_max, name, amount(name, &value)?),
                "in_stock" => once(&mut read.query.in_stock, name, boolean(name, &value)?),
                "slug" => {
                    read.query.slugs.insert(value.clone());
                    read.add_alternative(name, &value, FilterValue::Slug(value.clone()), MAX_VALUES)
                }
                "facet" if value == "*" || is_attribute_name(&value) => {
                    read.query.facets.push(value);
                    Ok(())
                }
                "facet" => Err(invalid(format!("a facet {ATTRIBUTE_NAME_RULE}"))),
                "offset" => once(&mut offset, name, number(name, &value)?),
                _ => Err(unknown(name)),
            },
        )?;
        if offset.is_some_and(|offset: u32| offset > MAX_OFFSET || read.cursor.is_some()) {
            return Err(invalid(
                "`offset` must be at most 1000, and cannot be combined with `cursor`; use `cursor` alone for later pages",
            ));
        }
        read.query.offset = offset.unwrap_or(0) as usize;
        read.query.statuses = vec![Status::Active.to_string()];
        Ok(read)
    }

    /// Reads the parameters of `GET /v1/products`. Without `status`, the statuses are empty.
    pub(crate) fn of_list(parameters: Parameters) -> Result<Self, Problem> {
        let mut details = None;
        let mut read = Self::read(Mode::Exact, parameters, |read, name, value| match name {
            "details" => once(&mut details, name, boolean(name, &value)?),
            "status" if value.parse::<Status>().is_ok() => {
                read.query.statuses.push(value);
                Ok(())
            }
            "status" => Err(one_of(name, &Status::ALL.map(Status::as_str))),
            _ => {
                let attribute = name.strip_prefix("attr.").ok_or_else(|| unknown(name))?;
                let accepted = filter(&mut read.query, attribute, &value)?;
                read.filters.add(name, &value, accepted);
                Ok(())
            }
        })?;
        read.details = details.unwrap_or_default();
        Ok(read)
    }

    /// Reads the parameters that both routes have, and passes the others to `read_other`.
    fn read(
        mode: Mode,
        parameters: Parameters,
        mut read_other: impl FnMut(&mut Self, &str, String) -> Result<(), Problem>,
    ) -> Result<Self, Problem> {
        let mut read = Self::default();
        read.query.mode = mode;
        let mut text = None;
        let mut sort = None;
        let mut limit = None;
        for (name, value) in parameters {
            match name.as_str() {
                "q" => once(&mut text, &name, value)?,
                "category" => {
                    read.query.categories.insert(value.clone());
                    read.add_alternative(
                        &name,
                        &value,
                        FilterValue::Category(value.clone()),
                        MAX_CATEGORIES,
                    )?;
                }
                "sku" => {
                    let sku = normalize_sku(value.clone());
                    read.query.skus.insert(sku.clone());
                    read.add_alternative(&name, &value, FilterValue::Sku(sku), MAX_VALUES)?;
                }
                "has_image" => once(&mut read.query.has_image, &name, boolean(&name, &value)?)?,
                "attribute" => {
                    let pair = value.split_once(':');
                    let (attribute, wanted) =
                        pair.ok_or_else(|| invalid("`attribute` must have the form `NAME:VALUE`"))?;
                    let accepted = filter(&mut read.query, attribute, wanted)?;
                    read.filters.add(&name, &value, accepted);
                }
                "sort" => {
                    let known = SORTS.iter().find(|(known, _)| *known == value);
                    let known = known.ok_or_else(|| one_of(&name, &SORTS.map(|(name, _)| name)))?;
                    once(&mut sort, &name, known.1)?;
                }
                "limit" => once(&mut limit, &name, number(&name, &value)?)?,
                "cursor" => once(&mut read.cursor, &name, value)?,
                _ => read_other(&mut read, &name, value)?,
            }
        }
        if mode == Mode::Exact && sort == Some(Sort::Relevance) && text.is_none() {
            return Err(invalid("`sort=relevance` needs `q`"));
        }
        let default_limit = if mode == Mode::Exact {
            DEFAULT_LIMIT
        } else {
            STOREFRONT_LIMIT
        };
        let query = &mut read.query;
        query.limit = match limit.unwrap_or(default_limit) {
            limit @ 1..=MAX_LIMIT => limit as usize,
            _ => return Err(invalid("`limit` must be from 1 to 200")),
        };
        query.text = text
            .filter(|text: &String| !text.trim().is_empty())
            .unwrap_or_default();
        // Each category has its own featured products, and there is no order between those of two categories.
        let has_one_category = query.categories.len() == 1;
        query.sort = match sort {
            Some(Sort::Featured) if !has_one_category => {
                return Err(invalid("`sort=featured` needs exactly one `category`"));
            }
            None if has_one_category && mode == Mode::Storefront && query.text.is_empty() => {
                Sort::Featured
            }
            _ => sort.unwrap_or_default(),
        };
        Ok(read)
    }

    /// Notes a filter that a storefront can send with up to `max` values. A list takes only one.
    fn add_alternative(
        &mut self,
        name: &str,
        value: &str,
        accepted: FilterValue,
        max: usize,
    ) -> Result<(), Problem> {
        if self.query.mode == Mode::Exact {
            once(&mut self.filters.get(name), name, value.to_owned())?;
        }
        self.filters.add(name, value, vec![accepted]);
        if self
            .filters
            .parameters()
            .filter(|(sent, _)| sent == name)
            .count()
            > max
        {
            return Err(invalid(format!(
                "at most {max} values of `{name}` are allowed"
            )));
        }
        Ok(())
    }

    /// Rejects a query that needs a feature that an operator has switched off.
    pub(crate) fn check_switches(&self, shop: &Shop) -> Result<(), Problem> {
        if !self.query.text.is_empty() {
            shop.host.guard.require_default(&Switch::Search)?;
        }
        if self.query.sort == Sort::Popular {
            shop.host.guard.require_default(&Switch::SortPopular)?;
        }
        Ok(())
    }
}

/// Adds a filter by an attribute, and returns the values that it accepts.
fn filter(query: &mut Query, name: &str, value: &str) -> Result<Vec<FilterValue>, Problem> {
    if !is_attribute_name(name) {
        return Err(invalid(format!("an attribute {ATTRIBUTE_NAME_RULE}")));
    }
    if query.mode == Mode::Exact && query.attributes.contains_key(name) {
        return Err(invalid(format!(
            "duplicate filter for the attribute `{name}`"
        )));
    }
    if query.attributes.values().flatten().count() >= MAX_VALUES {
        return Err(invalid("at most 100 attribute values are allowed"));
    }
    let mut values = vec![value.to_owned()];
    // A list also accepts other forms of a number. The filter of a storefront must select exactly what its facet has counted.
    if query.mode == Mode::Exact {
        values.extend(Scalar::meanings(value).iter().map(Scalar::to_string));
    }
    query
        .attributes
        .entry(name.to_owned())
        .or_default()
        .extend(values.clone());
    Ok(values
        .into_iter()
        .map(|value| FilterValue::Attribute(name.to_owned(), value))
        .collect())
}

fn amount(name: &str, value: &str) -> Result<i64, Problem> {
    let amount = value.parse().ok().filter(|amount| *amount >= 0);
    amount.ok_or_else(|| {
        invalid(format!(
            "`{name}` must be an integer in minor units, such as 4999 for 49.99"
        ))
    })
}

fn one_of(name: &str, values: &[&str]) -> Problem {
    invalid(format!("`{name}` must be one of: {}", values.join(", ")))
}

fn invalid(detail: impl Into<String>) -> Problem {
    Problem::new(ProblemKind::BAD_REQUEST).detail(detail.into())
}
