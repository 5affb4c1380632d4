use stanchion_store::{Migrations, migrations};

/// Schema of this crate. It needs the schema of `stanchion-store`.
pub const MIGRATIONS: Migrations = migrations! {
    component: "catalog",
    steps: [
        "0001_init",
        "0002_history",
        "0003_publications",
        "0004_former_publications",
        "0005_forget_publications",
        "0006_orphaned_publications",
        "0007_category_rules",
        "0008_markets",
        "0009_market_sales",
        "0010_former_market_entries",
        "0011_locales",
        "0012_locale_searches",
        "0013_stock_changes",
        "0014_deleted_images",
        "0015_saved_quantities",
        "0016_action_keys",
        "0017_search_locales",
        "0018_closed_actions",
        "0019_cancel_reasons",
    ],
};
