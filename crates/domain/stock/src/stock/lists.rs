//! Lists for a back office. They read bounded ranges of the existing indexes, because another index would slow every sale.

use std::collections::HashMap;
use std::fmt;
use std::str::FromStr;

use stanchion_kernel::{Timestamp, Uuid};

use super::Stock;
use crate::backend::ReservationScan;
use crate::error::StockError;
use crate::model::{HeldLine, LedgerEntry, MovementKind, Reservation, State};
use crate::request::check_reference;

/// Number of rows that a filtered page examines.
const SCAN: u32 = 1_000;

/// A page of a list. A filtered page can be short or empty although more pages follow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page<T, C> {
    /// The items.
    pub items: Vec<T>,
    /// The cursor of the next page; `None` after the last page.
    pub next: Option<C>,
}

impl<T, C> Page<T, C> {
    /// Keeps the first `limit` items of a range of rows. Each row has its cursor, and its item unless a filter rejects it.
    pub fn of(rows: impl IntoIterator<Item = (C, Option<T>)>, limit: u32, has_more: bool) -> Self {
        let mut page = Self {
            items: Vec::new(),
            next: None,
        };
        for (cursor, item) in rows {
            if item.is_some() && page.items.len() >= limit as usize {
                return page;
            }
            page.items.extend(item);
            page.next = Some(cursor);
        }
        page.next.take_if(|_| !has_more);
        page
    }
}

/// A position in a list of reservations. It contains the expiry, because that of its reservation can change before the next page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReservationCursor {
    pub(crate) id: Uuid,
    pub(crate) expires_at: Timestamp,
}

impl fmt::Display for ReservationCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.id, self.expires_at.as_micros())
    }
}

impl FromStr for ReservationCursor {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (id, micros) = text.split_once('.').ok_or(())?;
        let micros = micros.parse().ok().filter(|micros| *micros >= 0);
        Ok(Self {
            id: id.parse().map_err(drop)?,
            expires_at: Timestamp::from_micros(micros.ok_or(())?),
        })
    }
}

impl Stock {
    /// Lists up to `limit` movements of a SKU, newest first. The cursor is a version.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn movements(
        &self,
        sku: &str,
        cursor: Option<i64>,
        limit: u32,
    ) -> Result<Page<LedgerEntry, i64>, StockError> {
        let before = cursor.unwrap_or(i64::MAX);
        let max_count = limit.saturating_add(1);
        let entries = self
            .engine
            .backend
            .movements(sku, before, max_count)
            .await?;
        let rows = entries
            .into_iter()
            .map(|entry| (entry.version, Some(entry)));
        Ok(Page::of(rows, limit, false))
    }

    /// Lists up to `limit` reservations, newest first: all, or those with a reference. The list of all held reservations is ordered by
    /// their expiry, the latest first, so one that gets a new lifetime between two pages can be missing or repeated.
    ///
    /// # Errors
    /// [`StockError::Invalid`] or [`StockError::Store`].
    pub async fn reservations(
        &self,
        state: Option<State>,
        reference: Option<&str>,
        cursor: Option<ReservationCursor>,
        limit: u32,
    ) -> Result<Page<Reservation, ReservationCursor>, StockError> {
        check_reference(reference)?;
        let only_held = state == Some(State::Held) && reference.is_none();
        let max_count = if only_held || state.is_none() {
            limit.saturating_add(1)
        } else {
            SCAN
        };
        let cursor = cursor.unwrap_or(ReservationCursor {
            id: Uuid::max(),
            expires_at: Timestamp::from_micros(i64::MAX),
        });
        let scan = if only_held {
            ReservationScan::Held(cursor, max_count)
        } else {
            ReservationScan::Newest {
                reference: reference.map(str::to_owned),
                after: cursor.id,
                limit: max_count,
            }
        };
        let found = self.engine.backend.reservations(scan).await?;
        let has_more = found.len() == max_count as usize;
        let rows = found.into_iter().map(|found| {
            let id = found.id;
            let expires_at = found.expires_at;
            (ReservationCursor { id, expires_at }, in_state(found, state))
        });
        Ok(Page::of(rows, limit, has_more))
    }

    /// Lists up to `limit` reservations with a counted line of a SKU, newest first. They are found in its ledger, so the cursor is a
    /// version, and a reservation whose line was removed and added again can be on two pages.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn reservations_of(
        &self,
        sku: &str,
        state: Option<State>,
        cursor: Option<i64>,
        limit: u32,
    ) -> Result<Page<Reservation, i64>, StockError> {
        let ledger = self.movements(sku, cursor, SCAN).await?;
        let made = |entry: &LedgerEntry| {
            entry
                .reservation_id
                .filter(|_| entry.kind == MovementKind::Reserved)
        };
        let ids = ReservationScan::Ids(ledger.items.iter().filter_map(made).collect());
        let found = self.engine.backend.reservations(ids).await?.into_iter();
        let found = found.filter(|found| HeldLine::units(&found.lines, sku) > 0);
        let mut found: HashMap<_, _> = found.map(|found| (found.id, found)).collect();
        let rows = ledger.items.iter().map(|entry| {
            let item = made(entry).and_then(|id| in_state(found.remove(&id)?, state));
            (entry.version, item)
        });
        Ok(Page::of(rows, limit, ledger.next.is_some()))
    }
}

fn in_state(reservation: Reservation, state: Option<State>) -> Option<Reservation> {
    state
        .is_none_or(|state| state == reservation.state)
        .then_some(reservation)
}

#[cfg(test)]
mod tests {
    use super::Page;

    #[test]
    fn a_page_continues_after_the_last_examined_row() {
        let page = |limit, has_more| {
            let page = Page::of(
                [(1, Some('a')), (2, None), (3, Some('c')), (4, None)],
                limit,
                has_more,
            );
            (page.items.into_iter().collect::<String>(), page.next)
        };
        assert_eq!(page(1, false), ("a".to_owned(), Some(2)));
        assert_eq!(page(2, false), ("ac".to_owned(), None));
        assert_eq!(page(9, true), ("ac".to_owned(), Some(4)));
    }
}
