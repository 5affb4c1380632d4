//! The parameter `locale` of synonyms and missed searches.

use serde::Deserialize;
use stanchion_catalog::LanguageTag;
use stanchion_shop::problems::to_problem;
use stanchion_web::extract::QueryParameters;
use stanchion_web::problem::{Problem, ProblemKind};
use utoipa::IntoParams;

use crate::Storefront;

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct LanguageQuery {
    /// Tag of one of the shop's locales; omit it for the original language
    #[param(value_type = Option<String>)]
    pub(super) locale: Option<LanguageTag>,
}

impl QueryParameters for LanguageQuery {}

/// Checks that the locale exists. If it fell back like a search, a typo in its tag would replace
/// the synonyms of another language.
pub(super) async fn check_locale(
    storefront: &Storefront,
    locale: Option<&LanguageTag>,
) -> Result<(), Problem> {
    let Some(tag) = locale else {
        return Ok(());
    };
    let tags = storefront
        .shop
        .catalog()
        .locale_tags()
        .await
        .map_err(to_problem)?;
    if !tags.contains(tag.as_str()) {
        let detail = format!("the shop has no locale `{tag}`; `GET /v1/locales` lists them");
        return Err(Problem::new(ProblemKind::NOT_FOUND).detail(detail));
    }
    Ok(())
}
