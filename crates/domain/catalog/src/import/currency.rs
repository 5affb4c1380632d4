//! The one currency of an import: the shop's, or else that of the options, or else the first that a new product states.

use std::sync::{Arc, OnceLock};

use super::{ImportError, ImportFailure, ImportOptions, ImportSummary};
use crate::backend::Edit;
use crate::model::currency;
use crate::upsert::new_product;
use crate::{Catalog, CatalogError, Product};

impl ImportOptions {
    /// Returns the currency of an import into a shop with this currency; `None` if the file has to state it.
    ///
    /// # Errors
    /// [`ImportFailure::Options`] if the option is not a currency, or not that of the shop.
    pub fn currency_for(&self, shop: Option<String>) -> Result<Option<String>, ImportFailure> {
        let Some(code) = self.currency.as_deref().map(str::to_uppercase) else {
            return Ok(shop);
        };
        let reason = match shop {
            _ if !currency::is_known(&code) => {
                format!("`{code}` is not an active ISO 4217 code, such as EUR or USD")
            }
            Some(shop) if shop != code => format!(
                "the currency option is {code}, but the shop's currency is {shop}: leave it out if the file's prices are in {shop}"
            ),
            _ => return Ok(Some(code)),
        };
        Err(ImportFailure::Options(reason))
    }
}

/// The currency that the batches of an import share. Cheap to clone.
///
/// The database also rejects another currency, but not in a dry run, and only by failing a whole batch.
#[derive(Clone)]
pub(super) struct ImportCurrency(Arc<OnceLock<String>>);

impl ImportCurrency {
    pub(super) async fn read(
        catalog: &Catalog,
        options: &ImportOptions,
    ) -> Result<Self, ImportError> {
        let known = async { options.currency_for(catalog.currency().await?) };
        let known = known.await.map_err(|cause| ImportError {
            committed: ImportSummary::default(),
            cause,
        })?;
        let cell = known.map_or_else(OnceLock::new, OnceLock::from);
        Ok(Self(Arc::new(cell)))
    }

    pub(super) fn get(&self) -> Option<&str> {
        self.0.get().map(String::as_str)
    }

    /// Gives a new product the currency, or takes it from the first valid one. The edit of a stored product is checked when it is applied.
    pub(super) fn apply(
        &self,
        edit: Edit,
        current: Option<&Product>,
    ) -> Result<Edit, CatalogError> {
        if current.is_some() {
            return Ok(edit);
        }
        let new = new_product(edit)?;
        currency::check(self.get(), new.currency.as_deref())?;
        let code = self
            .0
            .get_or_init(|| new.currency.clone().unwrap_or_default());
        Ok(Edit::Replace(Box::new(new.in_currency(code)?)))
    }
}
