//! Writes of categories.

use stanchion_catalog::{CategoryEdit, SavedCategory};

use super::Products;
use crate::ShopError;

impl Products {
    /// Creates or changes a category.
    ///
    /// # Errors
    /// Those of [`save_category`](stanchion_catalog::Catalog::save_category).
    pub async fn put_category(
        &self,
        name: &str,
        edit: CategoryEdit,
    ) -> Result<SavedCategory, ShopError> {
        let put = async { Ok(self.catalog().save_category(name, edit).await?) };
        self.write(put, |_| Vec::new()).await
    }

    /// Deletes an empty category.
    ///
    /// # Errors
    /// Those of [`delete_category`](stanchion_catalog::backend::CategoryStore::delete_category).
    pub async fn delete_category(&self, name: &str) -> Result<(), ShopError> {
        let delete = async { Ok(self.catalog().delete_category(name).await?) };
        self.write(delete, |()| Vec::new()).await
    }
}
