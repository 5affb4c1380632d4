//! What has become of the units of an order.
//!
//! A customer pays for three tents and a mug. Support cancels the mug, and the tents get another
//! SKU. The lines of the order now say nothing about the mug, nor about the SKU under which the
//! shop has recorded the tents' price.
//!
//! So we also store the lines as they were ordered, and derive the totals from the difference.
//! Unlike counters, they cannot disagree with the lines. An order without ordered lines, such as a
//! newly imported one, counts as ordered with its current lines.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::held_line::is_zero;
use super::{HeldLine, Reservation, State};

/// How many units of an order's line were ordered, canceled, shipped and returned. For a bundle, it
/// counts whole bundles.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct LineTotals {
    /// The SKU with which the line was confirmed, even if the product has another one by now.
    pub sku: String,
    /// The SKU that the line has now, if the product was renamed.
    #[serde(skip)]
    pub renamed_to: Option<String>,
    /// The [epoch](HeldLine::epoch) that the line has now.
    #[serde(skip)]
    pub epoch: i64,
    /// Number of units that were confirmed.
    pub ordered: i64,
    /// Number of units that will not ship, because the order was reduced or released. It never
    /// falls.
    pub canceled: i64,
    /// Number of shipped units, including returned ones. It falls if a shipment is taken back.
    pub fulfilled: i64,
    /// Number of shipped units that came back. It never falls.
    pub returned: i64,
}

impl LineTotals {
    pub(crate) fn present_sku(&self) -> &str {
        self.renamed_to.as_ref().unwrap_or(&self.sku)
    }

    fn belongs_to(&self, line: &HeldLine) -> bool {
        line.sku == self.present_sku()
            && line.epoch == self.epoch
            && line.ordered_as.as_ref().is_none_or(|sku| *sku == self.sku)
    }
}

impl Reservation {
    /// Brings the totals of an order up to date with its lines and its state, and sets each line's
    /// `ordered_as`.
    pub(crate) fn update_totals(&mut self) {
        // A list leaves out unreadable lines, which must not look canceled.
        if self.confirmed_at.is_none() || self.lines.is_empty() {
            self.totals.clear();
            return;
        }
        if self.totals.is_empty() {
            for line in &mut self.lines {
                line.ordered_as = None;
                self.totals.push(LineTotals {
                    sku: line.sku.clone(),
                    epoch: line.epoch,
                    ordered: line.quantity,
                    ..LineTotals::default()
                });
            }
        }
        let taken_skus: Vec<_> = self
            .totals
            .iter()
            .filter_map(|totals| totals.renamed_to.clone().filter(|sku| *sku != totals.sku))
            .collect();
        // A cart can have one product under both its old and its new SKU, so each line is used only
        // once.
        let mut lines: Vec<_> = self.lines.iter_mut().collect();
        for totals in &mut self.totals {
            let mut removed = HeldLine::default();
            let line = match lines.iter().position(|line| totals.belongs_to(line)) {
                Some(index) => lines.remove(index),
                None => &mut removed,
            };
            line.ordered_as = taken_skus.contains(&line.sku).then(|| totals.sku.clone());
            let kept = if self.state == State::Released {
                line.fulfilled
            } else {
                line.quantity
            };
            // A line with more units than were ordered has canceled none.
            totals.canceled = totals.ordered.saturating_sub(kept).max(0);
            totals.fulfilled = line.fulfilled;
            totals.returned = line.returned;
        }
    }
}

/// An ordered line in the database. Its `sku` and `epoch` follow renames like those of the current
/// lines.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct OrderedLine {
    sku: String,
    #[serde(default, skip_serializing_if = "is_zero")]
    epoch: i64,
    quantity: i64,
    /// The SKU at the confirmation, if the product was renamed.
    #[serde(skip_serializing_if = "Option::is_none")]
    ordered_as: Option<String>,
}

impl From<&LineTotals> for OrderedLine {
    fn from(totals: &LineTotals) -> Self {
        Self {
            sku: totals.present_sku().to_owned(),
            epoch: totals.epoch,
            quantity: totals.ordered,
            ordered_as: totals.renamed_to.is_some().then(|| totals.sku.clone()),
        }
    }
}

impl From<OrderedLine> for LineTotals {
    fn from(line: OrderedLine) -> Self {
        Self {
            renamed_to: line.ordered_as.is_some().then(|| line.sku.clone()),
            sku: line.ordered_as.unwrap_or(line.sku),
            epoch: line.epoch,
            ordered: line.quantity,
            ..Self::default()
        }
    }
}
