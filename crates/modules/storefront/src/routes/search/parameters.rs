//! The query parameters of `GET /v1/search`.

use stanchion_catalog::{
    ATTRIBUTE_NAME_RULE, CategoryRule, Condition, FieldError, MAX_LIMIT, Status, is_attribute_name,
    normalize_sku,
};
use stanchion_guard::Switch;
use stanchion_search::{FilterValue, NumberRange, Query, Sort};
use stanchion_web::auth::{Scope, forbidden};
use stanchion_web::extract::{Parameters, number, once, unknown};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::openapi::schema::{ObjectBuilder, Type};
use utoipa::openapi::{RefOr, Schema};
use utoipa::{PartialSchema, ToSchema};

use super::unmatched::SentFilters;
use crate::Storefront;
use crate::search::{DISABLED, RequestedView, parse_rule};

const DEFAULT_LIMIT: u32 = 24;
const MAX_OFFSET: u32 = 1_000;
/// Largest number of values of a filter that can be repeated.
const MAX_VALUES: usize = 100;
/// Largest number of `category` parameters. It is lower, because each one walks the tree of
/// categories.
const MAX_CATEGORIES: usize = 20;
const SORTS: [(&str, Sort); 10] = [
    ("name", Sort::Name),
    ("-name", Sort::NameDescending),
    ("price", Sort::Price),
    ("-price", Sort::PriceDescending),
    ("newest", Sort::Newest),
    ("relevance", Sort::Relevance),
    ("popular", Sort::Popular),
    ("featured", Sort::Featured),
    ("stock", Sort::Stock),
    ("-stock", Sort::StockDescending),
];

/// The matches that count as results.
#[derive(Clone, Copy, PartialEq, Eq, ToSchema)]
#[schema(rename_all = "snake_case")]
pub(crate) enum Match {
    Strong,
    Weak,
    All,
}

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
#[derive(Default)]
pub(super) struct SearchParameters {
    pub(super) query: Query,
    pub(super) view: RequestedView,
    pub(super) cursor: Option<String>,
    pub(super) filters: SentFilters,
}

impl SearchParameters {
    /// Reads the parameters. Only an editor can find variants that are not for sale.
    pub(super) fn parse(parameters: Parameters, is_editor: bool) -> Result<Self, Problem> {
        let mut read = Self::default();
        let mut statuses = Vec::new();
        let mut text = None;
        let mut rule = None;
        let mut wanted = None;
        let mut sort = None;
        let mut limit = None;
        let mut offset = None;
        for (name, value) in parameters {
            let query = &mut read.query;
            match name.as_str() {
                "q" => once(&mut text, &name, value)?,
                "status" => statuses.push(parse_status(&value)?),
                "rule" if is_editor => once(&mut rule, &name, value)?,
                "match" if is_editor => once(&mut wanted, &name, parse_match(&value)?)?,
                "rule" | "match" => return Err(forbidden(Scope::CatalogWrite)),
                "facet" if value == "*" || is_attribute_name(&value) => query.facets.push(value),
                "facet" => return Err(invalid(format!("a facet {ATTRIBUTE_NAME_RULE}"))),
                "sort" => once(&mut sort, &name, parse_sort(&value)?)?,
                "limit" => once(&mut limit, &name, number(&name, &value)?)?,
                "offset" => once(&mut offset, &name, number(&name, &value)?)?,
                "market" | "locale" => read.view.set(&name, value)?,
                "cursor" => once(&mut read.cursor, &name, value)?,
                _ => read.add_filter(&name, &value)?,
            }
        }
        if let Some(json) = rule {
            read.add_rule(&json)?;
        }
        if offset.is_some_and(|offset: u32| offset > MAX_OFFSET || read.cursor.is_some()) {
            return Err(invalid(
                "`offset` must be at most 1000, and cannot be combined with `cursor`; use `cursor` alone for later pages",
            ));
        }
        let query = &mut read.query;
        query.offset = offset.unwrap_or(0) as usize;
        query.limit = match limit.unwrap_or(DEFAULT_LIMIT) {
            limit @ 1..=MAX_LIMIT => limit as usize,
            _ => return Err(invalid("`limit` must be from 1 to 200")),
        };
        query.text = text
            .filter(|text: &String| !text.trim().is_empty())
            .unwrap_or_default();
        // An editor gets the same results as a shopper, so that a storefront can be previewed,
        // unless the search names statuses or SKUs.
        let is_back_office = is_editor && !(statuses.is_empty() && query.skus.is_empty());
        query.statuses = index_statuses(&statuses, is_back_office);
        query.public_status = is_back_office.then(|| Status::Active.to_string());
        query.includes_weak_matches = wanted.map_or(is_back_office, |kind| kind != Match::Strong);
        query.excludes_strong_matches = wanted == Some(Match::Weak);
        // Each category has its own featured products, and there is no order between those of two
        // categories.
        let has_one_category = query.categories.len() == 1;
        query.sort = match sort {
            Some(Sort::Featured) if !has_one_category => {
                return Err(invalid("`sort=featured` needs exactly one `category`"));
            }
            None if has_one_category && query.text.is_empty() => Sort::Featured,
            _ => sort.unwrap_or_default(),
        };
        Ok(read)
    }

    fn add_filter(&mut self, name: &str, value: &str) -> Result<(), Problem> {
        let query = &mut self.query;
        let wanted = match Condition::parse(name, value).map_err(invalid)? {
            Some(Condition::HasImage(wanted)) => return once(&mut query.has_image, name, wanted),
            Some(Condition::InStock(wanted)) => return once(&mut query.in_stock, name, wanted),
            Some(Condition::OnSale(wanted)) => return once(&mut query.on_sale, name, wanted),
            Some(Condition::PriceMin(min)) => return once(&mut query.price_min, name, min),
            Some(Condition::PriceMax(max)) => return once(&mut query.price_max, name, max),
            Some(Condition::Attribute(attribute, text)) => {
                let accepted = query.attributes.entry(attribute.clone()).or_default();
                accepted.insert(text.clone());
                FilterValue::Attribute(attribute, text)
            }
            Some(Condition::AttributeMin(attribute, min)) => {
                let range = query.ranges.entry(attribute.clone());
                range
                    .or_insert(NumberRange::ALL)
                    .narrow(NumberRange::at_least(min));
                FilterValue::AnyNumber(attribute)
            }
            Some(Condition::AttributeMax(attribute, max)) => {
                let range = query.ranges.entry(attribute.clone());
                range
                    .or_insert(NumberRange::ALL)
                    .narrow(NumberRange::at_most(max));
                FilterValue::AnyNumber(attribute)
            }
            Some(Condition::Category(category)) => {
                query.categories.insert(category.clone());
                FilterValue::Category(category)
            }
            None if name == "slug" => {
                query.slugs.insert(value.to_owned());
                FilterValue::Slug(value.to_owned())
            }
            None if name == "sku" => {
                let sku = normalize_sku(value.to_owned());
                query.skus.insert(sku.clone());
                FilterValue::Sku(sku)
            }
            None => return Err(unknown(name)),
        };
        let max = match wanted {
            FilterValue::Category(_) => MAX_CATEGORIES,
            _ => MAX_VALUES,
        };
        self.filters.add(name, value, wanted);
        if self.filters.count(name) > max {
            return Err(invalid(format!(
                "at most {max} values of `{name}` are allowed"
            )));
        }
        Ok(())
    }

    /// Adds the rule of a preview. Its conditions appear in `unmatched_filters` like parameters of
    /// their own.
    fn add_rule(&mut self, json: &str) -> Result<(), Problem> {
        let sent: CategoryRule =
            stanchion_kernel::json::from_slice(json.as_bytes()).map_err(|_| {
                invalid(
                    "`rule` must be a JSON object with lists of strings in `all`, `any` or `none`",
                )
            })?;
        let rule = parse_rule(&sent).map_err(|errors| invalid_rule(&errors))?;
        for (text, condition) in sent.texts().zip(rule.conditions()) {
            if let Some((name, value)) = text.split_once('=')
                && let Some(wanted) = condition.value()
            {
                self.filters.add(name, value, wanted);
            }
        }
        self.query.rule = Some(rule);
        Ok(())
    }

    /// Rejects a query that needs a feature that an operator has switched off.
    pub(super) fn check_switches(&self, storefront: &Storefront) -> Result<(), Problem> {
        if !self.query.text.is_empty() {
            storefront
                .shop
                .host()
                .guard
                .require_default(&Switch::Search)?;
        }
        if self.query.sort == Sort::Popular {
            storefront
                .shop
                .host()
                .guard
                .require_default(&Switch::SortPopular)?;
        }
        Ok(())
    }
}

/// Lists the statuses in the index that a search looks at.
fn index_statuses(requested: &[Status], sees_hidden: bool) -> Vec<String> {
    let mut names = Vec::new();
    for status in Status::ALL {
        let is_requested = requested.is_empty() || requested.contains(&status);
        if is_requested && (sees_hidden || status == Status::Active) {
            names.push(status.to_string());
        }
        if is_requested && sees_hidden && status == Status::Active {
            names.push(DISABLED.to_owned());
        }
    }
    names
}

fn parse_status(value: &str) -> Result<Status, Problem> {
    let names = Status::ALL.map(Status::as_str);
    value.parse().map_err(|()| one_of("status", &names))
}

fn parse_match(value: &str) -> Result<Match, Problem> {
    match value {
        "strong" => Ok(Match::Strong),
        "weak" => Ok(Match::Weak),
        "all" => Ok(Match::All),
        _ => Err(one_of("match", &["strong", "weak", "all"])),
    }
}

fn parse_sort(value: &str) -> Result<Sort, Problem> {
    let known = SORTS.iter().find(|(name, _)| *name == value);
    let sort = known.map(|(_, sort)| *sort);
    sort.ok_or_else(|| one_of("sort", &SORTS.map(|(name, _)| name)))
}

fn invalid_rule(errors: &[FieldError]) -> Problem {
    let reasons = errors
        .iter()
        .map(|error| format!("`{}` {}", error.pointer, error.message));
    invalid(reasons.collect::<Vec<_>>().join("; "))
}

fn one_of(name: &str, values: &[&str]) -> Problem {
    invalid(format!("`{name}` must be one of: {}", values.join(", ")))
}

fn invalid(detail: impl Into<String>) -> Problem {
    Problem::new(ProblemKind::BAD_REQUEST).detail(detail.into())
}
