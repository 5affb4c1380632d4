//! Absolute URLs of renditions.
//!
//! The database stores relative URLs, so that a new base URL reaches existing images. The methods here hide those of the backend with the
//! same names. Results of writes to images stay relative, because their renditions are written back.

use stanchion_kernel::Uuid;
use stanchion_store::Tx;

use crate::{Catalog, CatalogError, Edit, Precondition, Product};

impl Catalog {
    /// Puts `base`, for example `https://cdn.example.com`, in front of the URLs of renditions in the products that this catalog returns.
    #[must_use]
    pub fn with_public_url(mut self, base: &str) -> Self {
        self.public_url = base.trim_end_matches('/').into();
        self
    }

    /// Gives the renditions of a product from the backend their public URLs.
    pub fn published(&self, mut product: Product) -> Product {
        let images = product.images.iter_mut();
        for rendition in images.flat_map(|image| &mut image.renditions) {
            rendition.url.insert_str(0, &self.public_url);
        }
        product
    }

    /// Prepares products for readers: with public URLs, and without those that are unreadable.
    pub(crate) fn all_published(&self, mut products: Vec<Product>) -> Vec<Product> {
        products.retain(|product| self.check_readable(product).is_ok());
        products
            .into_iter()
            .map(|product| self.published(product))
            .collect()
    }

    /// Reads products by id, in any order, without those that are missing, deleted or unreadable.
    pub async fn products(&self, ids: &[Uuid]) -> Result<Vec<Product>, CatalogError> {
        Ok(self.all_published((**self).products(ids).await?))
    }

    /// Reads the variants of slugs like [`GroupStore::variants`](crate::backend::GroupStore::variants), without those that are unreadable.
    pub async fn variants(&self, slugs: &[&str]) -> Result<Vec<Product>, CatalogError> {
        Ok(self.all_published((**self).variants(slugs).await?))
    }

    /// Reads the product of an image; `None` if the image is missing or the product is deleted.
    pub async fn product_of_image(&self, id: Uuid) -> Result<Option<Product>, CatalogError> {
        let product = (**self).product_of_image(id).await?;
        Ok(product.map(|product| self.published(product)))
    }

    /// Changes a product.
    ///
    /// # Errors
    /// Those of [`CatalogStore::update`](crate::backend::CatalogStore::update).
    pub async fn update(
        &self,
        tx: Option<&mut Tx>,
        id: Uuid,
        precondition: &Precondition,
        edit: Edit,
    ) -> Result<Product, CatalogError> {
        Ok(self.published((**self).update(tx, id, precondition, edit).await?))
    }
}
