//! The languages of the shop.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::extract::{FromRequestParts, State};
use axum::http::header::IF_MATCH;
use axum::http::request::Parts;
use axum::http::{HeaderMap, StatusCode};
use axum::response::Response;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use stanchion_catalog::{CatalogError, LabelGroup, LanguageTag, Locale, LocaleEdit, LocaleStatus};
use stanchion_shop::access::can_read_inactive;
use stanchion_shop::problems::to_problem;
use stanchion_storefront::{CacheHeaders, Freshness, with_status};
use stanchion_web::auth::Caller;
use stanchion_web::conditional::{required_version, versioned};
use stanchion_web::describe::OptionalIfMatch;
use stanchion_web::extract::{Strict, named};
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::{IntoParams, ToSchema};

use crate::Merchant;
use crate::problems::{LocaleProblems, PutLocaleProblems};

/// A language into which the shop is translated.
#[derive(Serialize, ToSchema)]
#[schema(as = Locale)]
pub(crate) struct LocaleView {
    /// Language tag, and the value of the parameter `locale`.
    #[schema(example = "fr")]
    tag: String,
    /// Who gets its texts.
    status: LocaleStatus,
    /// Translations of options and attributes, by their names.
    labels: BTreeMap<String, LabelGroup>,
    /// Version: 1 for a new locale. It rises with every change.
    version: i64,
}

/// A locale without its labels. Callers without `catalog:write` get only `tag`.
#[derive(Serialize, ToSchema)]
pub(crate) struct LocaleItem {
    /// Language tag, and the value of the parameter `locale`.
    #[schema(example = "fr")]
    tag: String,
    /// Who gets its texts.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    status: Option<LocaleStatus>,
    /// Its version.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(nullable = false)]
    version: Option<i64>,
}

/// The locales that the caller can see. The original language is not one of them.
#[derive(Serialize, ToSchema)]
pub(crate) struct LocaleList {
    /// At most 32 locales, ordered by tag.
    items: Vec<LocaleItem>,
}

/// The writable fields of a locale. Fields and labels that you omit keep their values.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct LocaleInput {
    /// Who gets its texts. A new locale is a `draft` by default, and at most 16 can be `public`.
    status: Option<LocaleStatus>,
    /// The labels to change, by the name of their option or attribute in any case. `null` removes
    /// all labels of a name. A locale can have 20,000 labels with 4 MiB in all.
    #[serde(default)]
    #[schema(value_type = BTreeMap<String, LabelGroupChange>)]
    labels: Map<String, Value>,
    /// Must be the tag in the path, if it is sent.
    #[schema(value_type = Option<String>)]
    tag: Option<LanguageTag>,
    /// Ignored, so that you can send back the response to a `GET`. The precondition is `If-Match`.
    #[serde(rename = "version")]
    _version: Option<i64>,
}

/// Changes the labels of one name, or removes them with `null`.
#[derive(ToSchema)]
#[expect(
    dead_code,
    reason = "it only describes the body, which is merged as JSON"
)]
pub(crate) struct LabelGroupChange(Option<LabelGroupInput>);

/// Changes the translations of one option or attribute. Each has 1 to 1,000 characters, and `null`
/// removes it.
#[derive(ToSchema)]
#[serde(deny_unknown_fields)]
#[expect(
    dead_code,
    reason = "it only describes the body, which is merged as JSON"
)]
pub(crate) struct LabelGroupInput {
    /// Translation of its name.
    #[schema(example = "Couleur")]
    label: Option<String>,
    /// Translations of its values, which are matched in any case.
    #[schema(nullable = false, example = json!({"Red": "Rouge"}))]
    values: Option<BTreeMap<String, Option<String>>>,
}

#[derive(IntoParams)]
#[into_params(names("tag"), parameter_in = Path)]
pub(crate) struct LocaleTag(
    /// Language tag (BCP 47) of the locale, in any case
    #[param(value_type = String, pattern = "^[A-Za-z]{2,3}(-[A-Za-z0-9]{2,8})*$", example = "fr")]
    LanguageTag,
);

impl LocaleTag {
    /// Names the locale in its entity tag.
    fn resource(&self) -> String {
        format!("/v1/locales/{}", self.0)
    }
}

impl<S: Send + Sync> FromRequestParts<S> for LocaleTag {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, state: &S) -> Result<Self, Problem> {
        let text: String = named(parts, state, Some).await?;
        LanguageTag::try_from(text)
            .map(Self)
            .map_err(|error| Problem::invalid("/tag", error.to_string()))
    }
}

/// List locales
///
/// Everyone gets the public locales, and callers with `catalog:write` also the drafts.
#[utoipa::path(get, path = "/v1/locales", tag = "catalog",
    responses((status = 200, description = "The locales", body = LocaleList)))]
pub(crate) async fn list_locales(
    State(merchant): State<Arc<Merchant>>,
    caller: Caller,
    request: CacheHeaders,
) -> Result<Response, Problem> {
    let is_editor = can_read_inactive(&caller);
    let freshness = if is_editor {
        Freshness::Latest
    } else {
        request.freshness.unwrap_or(Freshness::Known)
    };
    let locales = merchant
        .products
        .cache()
        .locales(freshness, &caller)
        .await?;
    let items = locales
        .value
        .iter()
        .filter(|locale| is_editor || locale.is_public())
        .map(|locale| LocaleItem {
            tag: locale.tag.to_string(),
            status: is_editor.then_some(locale.status),
            version: is_editor.then_some(locale.version),
        })
        .collect();
    let response = versioned(
        merchant.shop.host(),
        "/v1/locales",
        None,
        &LocaleList { items },
    );
    Ok(with_status(response, locales.source))
}

/// Get a locale with its labels
///
/// This needs `catalog:write`, because labels can name goods that are not public yet. Pages and
/// search results carry the labels that they use.
#[utoipa::path(get, path = "/v1/locales/{tag}", tag = "catalog", params(LocaleTag),
    responses(
        (status = 200, description = "The locale", body = LocaleView,
            headers(("ETag" = String, description = "Its version, for `If-Match`"))),
        LocaleProblems,
    ))]
pub(crate) async fn get_locale(
    State(merchant): State<Arc<Merchant>>,
    tag: LocaleTag,
) -> Result<Response, Problem> {
    let locale = find(&merchant, &tag).await?.ok_or(ProblemKind::NOT_FOUND)?;
    Ok(respond(&merchant, &tag, &locale))
}

/// Create or update a locale
///
/// Changing a locale requires `If-Match`, and cannot be undone. It sends `locale.updated`, and
/// changes no product's version. A locale cannot be deleted; make it a `draft` instead.
#[utoipa::path(put, path = "/v1/locales/{tag}", tag = "catalog", params(LocaleTag, OptionalIfMatch), request_body = LocaleInput,
    responses(
        (status = 200, description = "Updated locale", body = LocaleView,
            headers(("ETag" = String, description = "Its version, for `If-Match`"))),
        (status = 201, description = "New locale", body = LocaleView,
            headers(("ETag" = String, description = "Its version, for `If-Match`"))),
        PutLocaleProblems,
    ))]
pub(crate) async fn put_locale(
    State(merchant): State<Arc<Merchant>>,
    tag: LocaleTag,
    headers: HeaderMap,
    Strict { value: input, .. }: Strict<LocaleInput>,
) -> Result<(StatusCode, Response), Problem> {
    if input.tag.is_some_and(|sent| sent != tag.0) {
        return Err(Problem::invalid("/tag", "must be the tag in the path"));
    }
    let mut version = required_version(merchant.shop.host(), &tag.resource(), &headers)?;
    if version.is_none() && headers.contains_key(IF_MATCH) {
        // `*` stands for the version that exists.
        let locale = find(&merchant, &tag)
            .await?
            .ok_or_else(|| to_problem(CatalogError::VersionChanged("locale")))?;
        version = Some(locale.version);
    }
    let edit = LocaleEdit {
        status: input.status,
        labels: input.labels,
        version,
    };
    let saved = merchant.products.put_locale(&tag.0, edit).await?;
    let status = if saved.is_new {
        StatusCode::CREATED
    } else {
        StatusCode::OK
    };
    Ok((status, respond(&merchant, &tag, &saved.locale)))
}

async fn find(merchant: &Merchant, tag: &LocaleTag) -> Result<Option<Arc<Locale>>, Problem> {
    let locales = merchant.shop.catalog().locales().await?;
    Ok(locales.get(tag.0.as_str()).cloned())
}

fn respond(merchant: &Merchant, tag: &LocaleTag, locale: &Locale) -> Response {
    let view = LocaleView {
        tag: locale.tag.to_string(),
        status: locale.status,
        labels: locale.labels.to_map(),
        version: locale.version,
    };
    versioned(
        merchant.shop.host(),
        &tag.resource(),
        Some(locale.version),
        &view,
    )
}
