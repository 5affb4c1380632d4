//! The `run_at` of jobs that wait for a slot of their concurrency key.
//!
//! Such a job is `waiting` like any other, but it is due at [`NEVER`], so claims do not read it.
//! Its real time is in `concurrency_since`. Statements write `{never}`, which becomes a literal,
//! because the planner cannot match a parameter with the conditions of the partial indexes.

use stanchion_store::{Dialect, Statement};

use crate::model::NEVER;

/// Creates a statement that contains `{never}`.
pub(super) const fn with_never(name: &'static str, template: &'static str) -> Statement {
    Statement::new(name, template).with_placeholders(|dialect| {
        let literal = match dialect {
            Dialect::Postgres => format!("'{NEVER}'"),
            Dialect::Sqlite => NEVER.as_micros().to_string(),
        };
        vec![("{never}", literal)]
    })
}
