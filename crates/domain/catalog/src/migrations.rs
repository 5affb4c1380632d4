use stanchion_store::{Migration, Migrations};

macro_rules! step {
    ($database:literal, $version:literal, $name:literal, $file:literal) => {
        Migration {
            version: $version,
            name: $name,
            sql: include_str!(concat!("../migrations/", $database, "/", $file)),
        }
    };
}

/// Lists the steps, which have the same names for both databases.
macro_rules! steps {
    ($database:literal) => {
        &[
            step!($database, 1, "init", "0001_init.sql"),
            step!($database, 2, "barcode", "0002_barcode.sql"),
            step!($database, 3, "weight_grams", "0003_weight_grams.sql"),
            step!($database, 4, "views", "0004_views.sql"),
            step!($database, 5, "popularity", "0005_popularity.sql"),
            step!($database, 6, "terms_version", "0006_terms_version.sql"),
            step!($database, 7, "outdated_terms", "0007_outdated_terms.sql"),
        ]
    };
}

/// Schema of this crate. It needs the schema of `stanchion-store`.
pub const MIGRATIONS: Migrations = Migrations {
    component: "catalog",
    sqlite: steps!("sqlite"),
    postgres: steps!("postgres"),
};
