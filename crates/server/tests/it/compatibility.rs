//! The promises of `docs/upgrades.md`. `compatibility/README.md` describes the sample shop and
//! the recorded releases.

mod previous;
mod receiver;
mod record;
mod release;
mod routes;
mod script;
mod shop;
mod upgrades;
