use stanchion_store::{Migration, Migrations};

/// Schema of this crate. It needs the schema of `stanchion-store`.
pub const MIGRATIONS: Migrations = Migrations {
    component: "catalog",
    sqlite: &[
        Migration {
            version: 1,
            name: "init",
            sql: include_str!("../migrations/sqlite/0001_init.sql"),
        },
        Migration {
            version: 2,
            name: "history",
            sql: include_str!("../migrations/sqlite/0002_history.sql"),
        },
        Migration {
            version: 3,
            name: "publications",
            sql: include_str!("../migrations/sqlite/0003_publications.sql"),
        },
        Migration {
            version: 4,
            name: "former_publications",
            sql: include_str!("../migrations/sqlite/0004_former_publications.sql"),
        },
        Migration {
            version: 5,
            name: "forget_publications",
            sql: include_str!("../migrations/sqlite/0005_forget_publications.sql"),
        },
        Migration {
            version: 6,
            name: "orphaned_publications",
            sql: include_str!("../migrations/sqlite/0006_orphaned_publications.sql"),
        },
        Migration {
            version: 7,
            name: "category_rules",
            sql: include_str!("../migrations/sqlite/0007_category_rules.sql"),
        },
        Migration {
            version: 8,
            name: "markets",
            sql: include_str!("../migrations/sqlite/0008_markets.sql"),
        },
        Migration {
            version: 9,
            name: "market_sales",
            sql: include_str!("../migrations/sqlite/0009_market_sales.sql"),
        },
        Migration {
            version: 10,
            name: "former_market_entries",
            sql: include_str!("../migrations/sqlite/0010_former_market_entries.sql"),
        },
        Migration {
            version: 11,
            name: "locales",
            sql: include_str!("../migrations/sqlite/0011_locales.sql"),
        },
        Migration {
            version: 12,
            name: "locale_searches",
            sql: include_str!("../migrations/sqlite/0012_locale_searches.sql"),
        },
        Migration {
            version: 13,
            name: "stock_changes",
            sql: include_str!("../migrations/sqlite/0013_stock_changes.sql"),
        },
        Migration {
            version: 14,
            name: "deleted_images",
            sql: include_str!("../migrations/sqlite/0014_deleted_images.sql"),
        },
        Migration {
            version: 15,
            name: "saved_quantities",
            sql: include_str!("../migrations/sqlite/0015_saved_quantities.sql"),
        },
        Migration {
            version: 16,
            name: "action_keys",
            sql: include_str!("../migrations/sqlite/0016_action_keys.sql"),
        },
        Migration {
            version: 17,
            name: "actions_by_key",
            sql: include_str!("../migrations/sqlite/0017_actions_by_key.sql"),
        },
    ],
    postgres: &[
        Migration {
            version: 1,
            name: "init",
            sql: include_str!("../migrations/postgres/0001_init.sql"),
        },
        Migration {
            version: 2,
            name: "history",
            sql: include_str!("../migrations/postgres/0002_history.sql"),
        },
        Migration {
            version: 3,
            name: "publications",
            sql: include_str!("../migrations/postgres/0003_publications.sql"),
        },
        Migration {
            version: 4,
            name: "former_publications",
            sql: include_str!("../migrations/postgres/0004_former_publications.sql"),
        },
        Migration {
            version: 5,
            name: "forget_publications",
            sql: include_str!("../migrations/postgres/0005_forget_publications.sql"),
        },
        Migration {
            version: 6,
            name: "orphaned_publications",
            sql: include_str!("../migrations/postgres/0006_orphaned_publications.sql"),
        },
        Migration {
            version: 7,
            name: "category_rules",
            sql: include_str!("../migrations/postgres/0007_category_rules.sql"),
        },
        Migration {
            version: 8,
            name: "markets",
            sql: include_str!("../migrations/postgres/0008_markets.sql"),
        },
        Migration {
            version: 9,
            name: "market_sales",
            sql: include_str!("../migrations/postgres/0009_market_sales.sql"),
        },
        Migration {
            version: 10,
            name: "former_market_entries",
            sql: include_str!("../migrations/postgres/0010_former_market_entries.sql"),
        },
        Migration {
            version: 11,
            name: "locales",
            sql: include_str!("../migrations/postgres/0011_locales.sql"),
        },
        Migration {
            version: 12,
            name: "locale_searches",
            sql: include_str!("../migrations/postgres/0012_locale_searches.sql"),
        },
        Migration {
            version: 13,
            name: "stock_changes",
            sql: include_str!("../migrations/postgres/0013_stock_changes.sql"),
        },
        Migration {
            version: 14,
            name: "deleted_images",
            sql: include_str!("../migrations/postgres/0014_deleted_images.sql"),
        },
        Migration {
            version: 15,
            name: "saved_quantities",
            sql: include_str!("../migrations/postgres/0015_saved_quantities.sql"),
        },
        Migration {
            version: 16,
            name: "action_keys",
            sql: include_str!("../migrations/postgres/0016_action_keys.sql"),
        },
        Migration {
            version: 17,
            name: "actions_by_key",
            sql: include_str!("../migrations/postgres/0017_actions_by_key.sql"),
        },
    ],
};
