#![doc = include_str!("../README.md")]

pub mod background;
pub mod backup;
pub mod cli;
mod commands;
pub mod config;
pub mod demo;
mod drill;
mod permissions;
pub mod telemetry;
mod wiring;
