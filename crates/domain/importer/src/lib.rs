#![doc = include_str!("../README.md")]

mod export;
mod import;
mod plan;
pub mod shop_file;
mod withdrawn;

pub use export::{ExportOptions, export, export_pages, paced};
pub use import::{
    BACKORDER_LIMIT, BadLine, EarlierLine, FieldChange, ImportError, ImportEvent, ImportFailure,
    ImportOptions, ImportReport, ImportSummary, ImportTarget, ImportedStock, Importer, Line, Lines,
    Missing, MissingItem, Preview, ProductChange, Reason, StatedQuantity, StatedStock, kept_sales,
    parse_line, surprising_prices,
};
pub use plan::{Gallery, ImageColumns, ImageLink, Plan, Row};
