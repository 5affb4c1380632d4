//! Measurements of all combinations of some parameters.

use std::fmt::{Debug, Display};

/// Measurements `M` by their cells `C`.
pub(crate) struct Table<C, M>(Vec<Entry<C, M>>);

struct Entry<C, M> {
    cell: C,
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
