use stanchion_catalog::Language;

stanchion_kernel::section! {
    /// `[catalog]`: products and their search.
    [catalog] CatalogSection {
        /// Language of the products, which selects the stemmer of the search; `none` disables stemming. All servers and commands need
        /// the same value. After a change, the servers reindex all products in the background.
        language: Language = Language::English, Choice(&["en", "de", "es", "fr", "none"]);
    }
}
