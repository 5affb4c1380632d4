use stanchion_kernel::settings::ServerUrl;
use stanchion_search::Language;

stanchion_kernel::section! {
    /// `[catalog]`: products.
    [catalog] CatalogSection {
        /// Language of the products, which selects the search stemmer; `none` disables stemming.
        /// After a change, a server builds a new search index when it starts.
        language: Language = Language::ENGLISH, Choice(Language::CODES);
        /// Address of a product's page in your storefront, for example
        /// `https://shop.example/products/{slug}`. The console links to it, and `GET /v1/shop`
        /// publishes it.
        product_url: Option<ServerUrl> = None, Url(&["https://", "http://"]);
    }
}

impl CatalogSection {
    /// Checks `product_url`.
    ///
    /// # Errors
    /// If it would be the same for all products, or may have a password.
    pub(crate) fn check_product_url(&self) -> anyhow::Result<()> {
        let url = self.product_url.as_ref().map(ServerUrl::reveal);
        anyhow::ensure!(
            url.is_none_or(|url| url.contains("{slug}") && !url.contains('@')),
            "`catalog.product_url` must contain `{{slug}}`, and no credentials"
        );
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_product_url_needs_a_slug_and_has_no_password() {
        for (url, is_valid) in [
            ("https://shop.example/products/{slug}", true),
            ("https://shop.example/products/", false),
            ("https://staff:secret@shop.example/{slug}", false),
        ] {
            let section = CatalogSection {
                product_url: Some(ServerUrl::new(url)),
                ..CatalogSection::default()
            };
            assert_eq!(section.check_product_url().is_ok(), is_valid, "{url}");
        }
    }
}
