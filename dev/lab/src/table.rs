//! Measurements of all combinations of some parameters.

use std::fmt::{Debug, Display};

use serde::Serialize;

/// Measurements `M` by their cells `C`.
#[derive(Serialize)]
#[serde(transparent)]
pub(crate) struct Table<C, M>(Vec<Entry<C, M>>);

#[derive(Serialize)]
struct Entry<C, M> {
    #[serde(flatten)]
    cell: C,
    #[serde(flatten)]
    measured: M,
}

impl<C: Display + PartialEq, M: Debug> Table<C, M> {
    pub(crate) fn new() -> Self {
        Self(Vec::new())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn add(&mut self, cell: C, measured: M) {
        eprintln!("{cell}: {measured:.2?}");
        self.0.push(Entry { cell, measured });
    }

    pub(crate) fn get(&self, cell: C) -> Option<&M> {
        let found = self.0.iter().find(|entry| entry.cell == cell);
        found.map(|entry| &entry.measured)
    }
}
