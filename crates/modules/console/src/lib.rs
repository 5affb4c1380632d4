#![doc = include_str!("../README.md")]

mod files;
mod module;

pub use module::{Console, ConsoleSection};
