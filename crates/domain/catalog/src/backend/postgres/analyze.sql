-- An import also fills the feed. Without statistics, each poll of each server reads the whole feed.
ANALYZE stanchion_catalog.products, stanchion_store.feed
