//! Lists for a back office. They read bounded ranges of the existing indexes, because another index
//! would slow every sale.

use std::collections::{BTreeSet, HashMap};
use std::fmt;
use std::iter::once;
use std::ops::Range;
use std::str::FromStr;

use stanchion_kernel::{Timestamp, Uuid};

use super::Stock;
use crate::backend::ReservationScan;
use crate::error::StockError;
use crate::model::{FormerSku, HeldLine, LedgerEntry, MovementKind, Reservation, State, StockRow};
use crate::request::check_reference;

/// Number of rows that a filtered page examines.
const SCAN: u32 = 1_000;
/// Number of recent reservations, of unshipped orders and of carts in which a search looks for a
/// part of a reference.
const SEARCH_WINDOW: u32 = 50_000;

/// A page of a list. A filtered page can be short or empty although more pages follow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Page<T, C> {
    /// The items.
    pub items: Vec<T>,
    /// The cursor of the next page; `None` after the last page.
    pub next: Option<C>,
}

impl<T, C> Page<T, C> {
    /// Builds a page of up to `limit` items from scanned rows. Each row is a cursor and its item,
    /// or `None` if a filter rejected it. `has_more` says whether more rows follow the scanned
    /// ones.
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

/// The conditions of a list of reservations. All of them must hold.
#[derive(Clone, Debug, Default)]
pub struct ReservationFilter {
    /// The state.
    pub state: Option<State>,
    /// The reference.
    pub reference: Option<String>,
    /// Text to find anywhere in the reference, ignoring ASCII case.
    ///
    /// It searches the latest 50,000 reservations, unshipped orders and carts. An older reservation
    /// is found only by its complete reference, spelled as given, all in lowercase or all in
    /// uppercase.
    pub search: Option<String>,
    /// The SKU of a line or of a bundle's component.
    pub sku: Option<String>,
    /// Code of a location at which the reservation has units. If `sku` is set, they must be units
    /// of that SKU, and with the state [`State::Confirmed`], they must be unshipped.
    ///
    /// Backordered units and uncounted lines have no location, so they match any in
    /// [`Reservation::locations`].
    pub location: Option<String>,
    /// Whether to list only reservations with unshipped units at a place that is
    /// [short](StockRow::shortages).
    pub only_short: bool,
    /// Whether to list only [imported](Reservation::imported) reservations.
    pub only_imported: bool,
    /// Whether to list only orders, which have a [time of confirmation](Reservation::confirmed_at).
    pub only_paid: bool,
}

/// A position in a list of reservations. It is valid only with the same filter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReservationCursor {
    /// Index of the [`Source`] in which the list continues.
    source: usize,
    /// The position in that source: a time and an id, or in a ledger a version and the nil id.
    /// `None` is its start.
    after: Option<(i64, Uuid)>,
}

impl fmt::Display for ReservationCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.after {
            Some((number, id)) => write!(f, "{id}.{number}.{}", self.source),
            None => write!(f, "next.0.{}", self.source),
        }
    }
}

impl FromStr for ReservationCursor {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let [id, number, source] = text.split('.').collect::<Vec<_>>()[..] else {
            return Err(());
        };
        let number = number
            .parse()
            .ok()
            .filter(|number| *number >= 0)
            .ok_or(())?;
        let id = (id != "next")
            .then(|| id.parse())
            .transpose()
            .map_err(drop)?;
        Ok(Self {
            source: source.parse().map_err(drop)?,
            after: id.map(|id| (number, id)),
        })
    }
}

/// An index in which a list finds its candidates. A list can have several, one after another.
enum Source {
    /// All reservations or those with the reference, newest first.
    Newest,
    /// The results of a search for this text, newest first.
    Matching(String),
    /// Held reservations, the latest expiry first.
    Held,
    /// Confirmed reservations, by the time of their confirmation.
    Confirmed { is_newest_first: bool },
    /// The ledger of a SKU, between two versions that are both excluded.
    Ledger(String, Range<i64>),
}

/// The position of an examined row in its source, and its reservation if it has one.
type Candidate = ((i64, Uuid), Option<Reservation>);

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

    /// Lists up to 100 previous SKUs of the product that currently has this SKU, the latest first.
    /// Read their movements to get the product's earlier history.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn former_skus(&self, sku: &str) -> Result<Vec<FormerSku>, StockError> {
        Ok(self.engine.backend.former_skus(sku).await?)
    }

    /// Lists up to `limit` reservations, newest first. Without a `reference` or a `search`, three
    /// filters change the order:
    ///
    /// * Confirmed reservations come oldest first, the order in which a warehouse ships them.
    /// * With `only_short`, orders come first and then carts, each newest first, the order in which
    ///   a merchant would cancel them.
    /// * Held reservations are sorted by expiry, the latest first, unless they are filtered by a
    ///   counted SKU. A cart that is extended between two pages can be skipped or repeated.
    ///
    /// Other lists that are filtered by a counted SKU are read from its ledger, including that of
    /// its previous SKUs. They therefore omit reservations that never held units of it. A
    /// reservation whose line was removed and added again can appear on two pages.
    ///
    /// # Errors
    /// [`StockError::Invalid`] or [`StockError::Store`].
    pub async fn reservations(
        &self,
        filter: &ReservationFilter,
        cursor: Option<ReservationCursor>,
        limit: u32,
    ) -> Result<Page<Reservation, ReservationCursor>, StockError> {
        check_reference(filter.reference.as_deref())?;
        check_reference(filter.search.as_deref())?;
        let previous = match &filter.sku {
            Some(sku) => self.former_skus(sku).await?,
            None => Vec::new(),
        };
        let sources = self.sources(filter, &previous, cursor).await?;
        let start = cursor.map_or(0, |cursor| cursor.source);
        let mut after = cursor.and_then(|cursor| cursor.after);
        let mut rows = Vec::new();
        for (index, source) in sources.iter().enumerate().skip(start) {
            if rows.len() >= SCAN as usize {
                rows.push((
                    ReservationCursor {
                        source: index,
                        after,
                    },
                    None,
                ));
                return Ok(Page::of(rows, limit, true));
            }
            let max_count = if filter.is_served_by(source) {
                limit.saturating_add(1)
            } else {
                SCAN
            };
            let found = self
                .candidates(source, filter, after.take(), max_count)
                .await?;
            let has_more = found.len() == max_count as usize;
            let stock = self.short_rows(filter, &previous, &found).await?;
            rows.extend(found.into_iter().map(|(position, found)| {
                let cursor = ReservationCursor {
                    source: index,
                    after: Some(position),
                };
                (
                    cursor,
                    found.filter(|found| filter.matches(found, &previous, &stock)),
                )
            }));
            if has_more {
                return Ok(Page::of(rows, limit, true));
            }
        }
        Ok(Page::of(rows, limit, false))
    }

    async fn sources(
        &self,
        filter: &ReservationFilter,
        previous: &[FormerSku],
        cursor: Option<ReservationCursor>,
    ) -> Result<Vec<Source>, StockError> {
        if let Some(text) = &filter.search {
            return Ok(vec![Source::Matching(text.clone())]);
        }
        let confirmed = Source::Confirmed {
            is_newest_first: filter.only_short,
        };
        Ok(match (filter.state, &filter.sku) {
            _ if filter.reference.is_some() => vec![Source::Newest],
            (Some(State::Confirmed), _) => vec![confirmed],
            (None, _) if filter.only_short => vec![confirmed, Source::Held],
            (Some(State::Held), _) if filter.only_short => vec![Source::Held],
            (_, Some(sku)) if self.uses_ledger(sku, cursor).await? => {
                let epoch = previous.first().map_or(0, |latest| latest.present_epoch);
                let earlier = previous
                    .iter()
                    .map(|name| Source::Ledger(name.sku.clone(), name.epoch..name.last_version));
                once(Source::Ledger(sku.clone(), epoch..i64::MAX))
                    .chain(earlier)
                    .collect()
            }
            (Some(State::Held), _) => vec![Source::Held],
            _ => vec![Source::Newest],
        })
    }

    /// Whether a list finds a SKU's reservations in its ledger. Selling a bundle or an uncounted
    /// SKU leaves no movement there.
    async fn uses_ledger(
        &self,
        sku: &str,
        cursor: Option<ReservationCursor>,
    ) -> Result<bool, StockError> {
        // A list continues as it has begun, even if the product has changed since.
        if let Some(cursor) = cursor {
            return Ok(cursor.after.is_none_or(|(_, id)| id.is_nil()));
        }
        let is_bundle = self
            .row(sku)
            .await?
            .is_some_and(|row| !row.components.is_empty());
        Ok(!is_bundle && !self.engine.backend.is_uncounted(sku).await?)
    }

    /// Reads up to `limit` rows of a source.
    async fn candidates(
        &self,
        source: &Source,
        filter: &ReservationFilter,
        after: Option<(i64, Uuid)>,
        limit: u32,
    ) -> Result<Vec<Candidate>, StockError> {
        let start = match source {
            Source::Confirmed {
                is_newest_first: false,
            } => (0, Uuid::nil()),
            _ => (i64::MAX, Uuid::max()),
        };
        let (number, id) = after.unwrap_or(start);
        let after = (Timestamp::from_micros(number), id);
        let scan = match *source {
            Source::Newest => ReservationScan::Newest {
                reference: filter.reference.clone(),
                after: id,
                limit,
            },
            Source::Matching(ref text) => ReservationScan::Matching {
                text: text.clone(),
                window: SEARCH_WINDOW,
                spellings: [text.clone(), text.to_lowercase(), text.to_uppercase()],
                after: id,
                limit,
            },
            Source::Held => ReservationScan::Held { after, limit },
            Source::Confirmed { is_newest_first } => ReservationScan::Confirmed {
                after,
                is_newest_first,
                limit,
            },
            Source::Ledger(ref sku, ref versions) => {
                return self
                    .in_ledger(sku, versions.start..number.min(versions.end), limit)
                    .await;
            }
        };
        let found = self.engine.backend.reservations(None, scan).await?;
        let candidate = |found: Reservation| {
            let time = found.confirmed_at.unwrap_or(found.expires_at);
            ((time.as_micros(), found.id), Some(found))
        };
        Ok(found.into_iter().map(candidate).collect())
    }

    /// Reads up to `limit` movements of a SKU between two versions, each with the reservation for
    /// which it has first promised the SKU.
    async fn in_ledger(
        &self,
        sku: &str,
        versions: Range<i64>,
        limit: u32,
    ) -> Result<Vec<Candidate>, StockError> {
        let backend = &self.engine.backend;
        let mut ledger = backend.movements(sku, versions.end, limit).await?;
        ledger.retain(|entry| entry.version > versions.start);
        let made = |entry: &LedgerEntry| {
            let is_first = matches!(entry.kind, MovementKind::Reserved | MovementKind::Imported);
            entry.reservation_id.filter(|_| is_first)
        };
        let ids = ReservationScan::Ids(ledger.iter().filter_map(made).collect());
        let found = backend.reservations(None, ids).await?.into_iter();
        let mut found: HashMap<_, _> = found.map(|found| (found.id, found)).collect();
        let candidate = |entry: &LedgerEntry| {
            // Later imports change the reservation that the first one has made. An order of an
            // uncounted SKU starts as a backorder.
            let is_origin = |id: &Uuid| {
                entry.kind != MovementKind::Imported
                    || found.get(id).is_some_and(|order| {
                        if order.imported {
                            order.created_at == entry.at
                        } else {
                            entry.location.is_none()
                        }
                    })
            };
            let id = made(entry).filter(is_origin);
            let reservation = id.and_then(|id| found.remove(&id));
            ((entry.version, Uuid::nil()), reservation)
        };
        Ok(ledger.iter().map(candidate).collect())
    }

    /// Reads the short rows among those of the candidates, if the filter needs them.
    async fn short_rows(
        &self,
        filter: &ReservationFilter,
        previous: &[FormerSku],
        found: &[Candidate],
    ) -> Result<Vec<StockRow>, StockError> {
        if !filter.only_short {
            return Ok(Vec::new());
        }
        let parts = found
            .iter()
            .flat_map(|(_, found)| found)
            .flat_map(|found| filter.parts(found, previous));
        let skus: BTreeSet<_> = parts.map(|part| part.sku.clone()).collect();
        let mut rows = self.rows(skus.into_iter().collect()).await?;
        rows.retain(|row| row.shortage() > 0);
        Ok(rows)
    }
}

impl ReservationFilter {
    /// Whether every row of a source matches, so that a page has to read no more rows than it
    /// shows.
    fn is_served_by(&self, source: &Source) -> bool {
        let is_narrow_enough = match source {
            Source::Newest => self.state.is_none(),
            Source::Matching(_) => self.state.is_none() && self.reference.is_none(),
            _ => true,
        };
        is_narrow_enough
            && self.sku.is_none()
            && self.location.is_none()
            && !self.only_short
            && !self.only_imported
            && !self.only_paid
    }

    fn matches(&self, found: &Reservation, previous: &[FormerSku], short: &[StockRow]) -> bool {
        let mut parts = self.parts(found, previous);
        if let Some(location) = &self.location {
            parts.retain(|part| self.is_at(location, found, part));
        }
        let is_short = |part: &HeldLine| {
            let is_own = |(place, _): (&str, i64)| {
                self.location.as_ref().is_none_or(|wanted| wanted == place)
                    && part.unshipped().any(|(own, _)| own == place)
            };
            let mut rows = short.iter().filter(|row| row.sku == part.sku);
            rows.any(|row| match found.state {
                State::Confirmed => row.shortages_of_orders().any(is_own),
                _ => row.shortages().any(is_own),
            })
        };
        // A damaged reservation has no lines, and must still be listed.
        let needs_part = self.sku.is_some() || self.location.is_some();
        self.state.is_none_or(|state| state == found.state)
            && (self.reference.is_none() || self.reference == found.reference)
            && (!needs_part || !parts.is_empty())
            && (!self.only_imported || found.imported)
            && (!self.only_paid || found.confirmed_at.is_some())
            && (!self.only_short || (found.state.is_open() && parts.into_iter().any(is_short)))
    }

    /// Returns the parts of a reservation that the SKU selects. A bundle's SKU selects all its
    /// components.
    fn parts<'a>(&self, found: &'a Reservation, previous: &[FormerSku]) -> Vec<&'a HeldLine> {
        let has_sku = |line: &HeldLine| {
            // A cart keeps its old SKU, and an order gets the new one.
            self.sku.as_ref().is_none_or(|sku| *sku == line.sku)
                || previous
                    .iter()
                    .any(|name| name.sku == line.sku && name.epoch == line.epoch)
        };
        let mut parts = Vec::new();
        for line in &found.lines {
            parts.extend(
                line.parts()
                    .iter()
                    .filter(|part| has_sku(line) || has_sku(part)),
            );
        }
        parts
    }

    /// Whether a part concerns a location. A warehouse that has shipped its share of an order has
    /// nothing left to do for it.
    fn is_at(&self, location: &str, found: &Reservation, part: &HeldLine) -> bool {
        let is_wanted = |quantity: i64, fulfilled: i64| {
            self.state != Some(State::Confirmed) || fulfilled < quantity
        };
        let is_allocated = part
            .allocations
            .iter()
            .any(|units| units.location == location && is_wanted(units.quantity, units.fulfilled));
        let lacks_location =
            part.backordered > 0 || (!part.counted && is_wanted(part.quantity, part.fulfilled));
        is_allocated || (lacks_location && found.locations.iter().any(|code| code == location))
    }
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
