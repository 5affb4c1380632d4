//! Absolute URLs of images and their renditions. The database stores relative ones, so that a new
//! base URL reaches existing images.

use crate::{Catalog, Image, Product};

impl Catalog {
    /// Puts `base`, for example `https://cdn.example.com`, in front of the URLs of images in the
    /// products that this catalog returns.
    #[must_use]
    pub fn with_public_url(mut self, base: &str) -> Self {
        self.public_url = base.trim_end_matches('/').into();
        self
    }

    /// Gives the images of a product from the database their public URLs.
    pub(crate) fn published(&self, mut product: Product) -> Product {
        for image in &mut product.images {
            self.publish(image);
        }
        product
    }

    /// Gives an image from the database its public URLs.
    pub(crate) fn publish(&self, image: &mut Image) {
        if let Some(url) = &mut image.url {
            url.insert_str(0, &self.public_url);
        }
        for rendition in &mut image.renditions {
            rendition.url.insert_str(0, &self.public_url);
        }
    }
}
