//! Writes of categories.

use stanchion_catalog::{CategoryEdit, SavedCategory};
use stanchion_shop::ShopError;

use super::Products;

impl Products {
    /// Creates or changes a category.
    ///
    /// # Errors
    /// Those of [`put_category`](stanchion_catalog::Catalog::put_category).
    pub async fn put_category(
        &self,
        key: &str,
        edit: CategoryEdit,
    ) -> Result<SavedCategory, ShopError> {
        let put = async { Ok(self.shop.catalog().put_category(key, edit).await?) };
        self.cache().write(put, |_| Vec::new()).await
    }

    /// Deletes an empty category.
    ///
    /// # Errors
    /// Those of [`delete_category`](stanchion_catalog::Catalog::delete_category).
    pub async fn delete_category(&self, key: &str) -> Result<(), ShopError> {
        let delete = async { Ok(self.shop.catalog().delete_category(key).await?) };
        self.cache().write(delete, |()| Vec::new()).await
    }
}
