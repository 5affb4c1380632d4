#![doc = include_str!("../README.md")]

mod audit;
mod module;
mod problems;
mod reports;
mod routes;
mod sales;
mod stock_list;
mod tasks;

pub use audit::audit;
pub use module::Inventory;
pub use sales::{IMPORT_REASON, Sales};
