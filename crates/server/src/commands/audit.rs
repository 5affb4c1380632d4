use std::process::ExitCode;

use clap::Args;
use serde_json::json;

use super::{Session, print, print_json};
use crate::database;

/// Check the stock ledger and the products for inconsistencies
///
/// Recalculates every stock level from its movements and every reservation from its lines, using
/// one database snapshot and bounded memory. Also finds oversold units, overdue reservations, stock
/// without a variant, uncounted orders of tracked variants, and unreadable products. Prints each
/// inconsistency, and exits with 1 if there are any.
#[derive(Debug, Args)]
#[command(after_help = "Example: stanchion audit --json")]
pub(crate) struct Arguments {
    /// Maximum number of inconsistencies to print
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    limit: u32,
    /// Print JSON: one line for each inconsistency, and the total in the last line
    #[arg(long)]
    json: bool,
}

pub(crate) async fn run(arguments: Arguments, session: &Session) -> anyhow::Result<ExitCode> {
    let store = database::open(session).await?;
    let catalog = session.catalog(&store);
    let stock = session.stock(&store);
    let findings = stanchion_inventory::audit(&catalog, &stock, arguments.limit).await?;
    for finding in &findings {
        if arguments.json {
            print_json(finding)?;
        } else {
            print(finding)?;
        }
    }
    let breaches = findings.len();
    if arguments.json {
        print_json(&json!({ "breaches": breaches }))?;
    } else if breaches == 0 {
        print("the ledger is consistent")?;
    } else {
        print(format_args!("{breaches} inconsistencies"))?;
    }
    Ok(if breaches == 0 {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}
