#![doc = include_str!("../README.md")]

mod module;
mod problems;
mod products;
mod routes;
mod sheet;
mod tasks;
mod translation_file;

pub use module::Merchant;
pub use products::import::{Import, ImportFile, ImportInput, StatedImages};
pub use products::shop_files::ShopFileQueue;
pub use products::{Products, WriteOff};
pub use sheet::export_sheet;
