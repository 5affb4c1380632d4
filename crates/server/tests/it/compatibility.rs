//! The promises of `docs/compatibility.md`. `compatibility/README.md` describes the sample shop and
//! the recorded releases.

mod later_schema;
mod receiver;
mod record;
mod release;
mod rolling;
mod script;
mod shop;
mod upgrades;
