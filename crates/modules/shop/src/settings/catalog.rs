stanchion_kernel::section! {
    /// `[catalog]`: products and their search.
    [catalog] CatalogSection {
        /// Language of the products, which selects the stemmer of the search; `none` disables stemming.
        language: String = "en".to_owned(), Choice(&["en", "de", "es", "fr", "none"]);
    }
}
