use std::collections::BTreeSet;

use stanchion_kernel::Timestamp;
use stanchion_stock::command::{Action, Batch, Command};
use stanchion_stock::decide::{Plan, View};
use stanchion_stock::{Adjust, Configure, Outcome, Refusal, Transfer};

use super::tables::scope;
use crate::stock::history::Decision;
use crate::stock::workload::NO_SKU;

/// The values of a batch, with the number of events before each part was read.
#[derive(Clone, Debug)]
pub(crate) struct Seen {
    pub(crate) view: View,
    /// All uncounted SKUs, also those that the batch does not read.
    pub(crate) uncounted: BTreeSet<String>,
    /// The database's clock at the time of the read.
    pub(crate) at: Timestamp,
    /// The position at which the existing rows were determined.
    pub(super) absent: usize,
    pub(super) rows: usize,
    pub(super) known: usize,
    pub(super) reservations: usize,
}

impl Seen {
    /// The decisions of a batch. A plan that changes rows or reservations takes effect at its
    /// commit, which releases their locks. Every other decision takes effect at the time of its
    /// read.
    pub(crate) fn decisions(
        &self,
        server: usize,
        batch: &Batch,
        outcomes: &[Outcome],
        plan: &Plan,
    ) -> Vec<Decision> {
        let mut decisions: Vec<Decision> = Vec::new();
        for (command, outcome) in batch.commands.iter().zip(outcomes) {
            let earlier = self.earlier(command, outcome, plan);
            let (is_commit, position) = match earlier {
                Some(position) => (false, position),
                None => (true, 0),
            };
            let decided = (command.clone(), outcome.clone());
            // A decision with an earlier position may stand between two commands of the same
            // commit.
            let mut earlier = decisions.iter_mut();
            let same = earlier.find(|one| (one.is_commit, one.position) == (is_commit, position));
            match same {
                Some(last) => last.decided.push(decided),
                None => decisions.push(Decision {
                    server,
                    position,
                    is_commit,
                    at: self.at,
                    ended: self.at,
                    keep: batch.keep,
                    uncounted: self.uncounted.clone(),
                    read: (batch.commands.len() == 1).then(|| {
                        self.view
                            .rows
                            .iter()
                            .map(|row| (row.sku.clone(), row.clone()))
                            .collect()
                    }),
                    decided: vec![decided],
                    rows: Vec::new(),
                    movements: Vec::new(),
                }),
            }
        }
        decisions
    }

    /// The position of a command that takes effect before the commit; `None` if it takes effect at
    /// the commit.
    fn earlier(&self, command: &Command, outcome: &Outcome, plan: &Plan) -> Option<usize> {
        let is_there = |sku: &str| {
            let written = plan.rows.iter().any(|(_, row)| row.sku == sku);
            written || sku == NO_SKU || self.view.rows.iter().any(|row| row.sku == sku)
        };
        let key = command.key.as_ref().map(scope);
        let is_known = key.is_some_and(|key| {
            let mut known = self.view.known.iter();
            known.any(|known| scope(&known.key) == key)
        });
        let (skus, read): (Vec<&str>, usize) = match (&command.action, outcome) {
            (Action::Reserve { lines, .. }, Outcome::Refused(_)) => {
                (lines.skus().collect(), self.rows)
            }
            (Action::Update { .. }, Outcome::Refused(Refusal::Insufficient { .. })) => {
                (Vec::new(), self.rows)
            }
            (Action::Reserve { .. } | Action::Update { .. }, _) => (Vec::new(), self.reservations),
            (Action::Rename { .. }, _) => unreachable!("a new SKU needs a shared transaction"),
            (Action::Read { .. }, _) => unreachable!("the simulation records no changes"),
            (
                Action::Adjust(Adjust { sku, .. })
                | Action::Transfer(Transfer { sku, .. })
                | Action::Configure(Configure { sku, .. })
                | Action::SetComponents { sku, .. },
                _,
            ) => (vec![sku], self.rows),
            (Action::Count { count, .. }, _) => (vec![&count.sku], self.rows),
        };
        let all_there = skus.into_iter().all(is_there);
        // The first request of the key may be in the same batch, and must stay before this one.
        let reused = *outcome == Outcome::Refused(Refusal::KeyReused);
        let only_reads = plan.rows.is_empty()
            && plan.made.is_empty()
            && plan.updated.is_empty()
            && plan.counted.is_empty();
        match (is_known, all_there || reused) {
            (true, _) if only_reads => Some(self.known),
            (false, false) => Some(self.absent),
            _ => only_reads.then_some(read),
        }
    }
}
