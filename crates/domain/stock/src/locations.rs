//! The list of locations.
//!
//! Deleting a location races with a delivery to it: each could find the other's change missing. So
//! a write that adds units locks the row of their location against deletion, and the deletion looks
//! for units after it has that row. A change of `sellable` does the same.

use std::collections::HashMap;

use stanchion_store::query::{Query, Row};
use stanchion_store::{Store, StoreError, Tx};

use crate::error::{Invalid, StockError};
use crate::model::{DEFAULT_LOCATION, Location, MAX_LOCATIONS};
use crate::request::{check_location, is_text};

/// Longest name of a location, in characters.
pub const MAX_LOCATION_NAME: usize = 200;

pub(crate) const LIST: &str =
    "SELECT code, name, priority, sellable, public FROM stanchion_stock.locations";
const LOCK_ONE: &str = "SELECT 1 FROM stanchion_stock.locations WHERE code = $1
    FOR UPDATE";
const PUT: &str = "INSERT INTO stanchion_stock.locations (code, name, priority, sellable, public) VALUES ($1, $2, $3, $4, $5)
    ON CONFLICT (code) DO UPDATE SET name = excluded.name, priority = excluded.priority, sellable = excluded.sellable, public = excluded.public";
const IMPORTED_NAMES: &str =
    "SELECT code, imported_name FROM stanchion_stock.locations WHERE imported_name IS NOT NULL";
const SET_IMPORTED_NAME: &str = "UPDATE stanchion_stock.locations SET imported_name = $2 WHERE code = $1 AND imported_name IS NULL";
const DELETE: &str = "DELETE FROM stanchion_stock.locations WHERE code = $1 RETURNING code";
pub(crate) const IN_USE: &str = include_str!("locations/in_use.sql");
/// Number of stock rows that one statement searches for units.
const PAGE: i64 = 20_000;

/// The fields to set in a [`Location`]. `None` keeps the stored value.
#[derive(Clone, Debug)]
pub struct LocationEdit {
    /// Code of the location.
    pub code: String,
    /// Display name.
    pub name: String,
    /// See [`Location::priority`]. The default for a new location is 0.
    pub priority: Option<i32>,
    /// See [`Location::sellable`]. The default for a new location is `true`.
    pub sellable: Option<bool>,
    /// See [`Location::public`]. The default for a new location is `false`.
    pub public: Option<bool>,
}

impl From<&Location> for LocationEdit {
    fn from(location: &Location) -> Self {
        Self {
            code: location.code.clone(),
            name: location.name.clone(),
            priority: Some(location.priority),
            sellable: Some(location.sellable),
            public: Some(location.public),
        }
    }
}

/// The locations in a database with the tables of [`MIGRATIONS`](crate::MIGRATIONS). Cheap to
/// clone.
#[derive(Clone, Debug)]
pub struct Locations(Store);

impl Locations {
    /// Opens the locations of a store.
    #[must_use]
    pub fn new(store: &Store) -> Self {
        Self(store.clone())
    }

    /// Lists all locations by priority, including the default one.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn list(&self) -> Result<Vec<Location>, StockError> {
        let stored = Query::new("stock_locations", LIST).read(&self.0, location);
        Ok(Location::complete(stored.await?))
    }

    /// Creates or changes a location. Returns it, and whether it is new. Only an empty location can
    /// change whether it is sellable, and the default one cannot.
    ///
    /// # Errors
    /// [`StockError::Invalid`], [`StockError::TooManyLocations`], [`StockError::LocationInUse`] or
    /// [`StockError::Store`].
    pub async fn put(&self, edit: impl Into<LocationEdit>) -> Result<(Location, bool), StockError> {
        let edit = edit.into();
        check_location(Some(&edit.code))?;
        if !is_text(&edit.name, MAX_LOCATION_NAME) {
            return Err(Invalid::LocationName.into());
        }
        if edit.code == DEFAULT_LOCATION && edit.sellable == Some(false) {
            return Err(StockError::LocationInUse { sku: None });
        }
        let mut tx = self.0.begin().await?;
        Query::advisory_lock("stock_lock_locations", "stanchion locations")
            .run_in(&mut tx, |_| Ok(()))
            .await?;
        let stored = Query::new("stock_locations", LIST).run_in(&mut tx, location);
        let all = Location::complete(stored.await?);
        let current = all.iter().find(|known| known.code == edit.code);
        let is_new = current.is_none();
        if is_new && all.len() >= MAX_LOCATIONS {
            return Err(StockError::TooManyLocations);
        }
        let (priority, sellable) =
            current.map_or((0, true), |known| (known.priority, known.sellable));
        let new = Location {
            code: edit.code,
            name: edit.name,
            priority: edit.priority.unwrap_or(priority),
            sellable: edit.sellable.unwrap_or(sellable),
            public: edit
                .public
                .unwrap_or(current.is_some_and(|known| known.public)),
        };
        let put = Query::new("stock_put_location", PUT)
            .bind(new.code.clone())
            .bind(new.name.clone())
            .bind(new.priority)
            .bind(new.sellable)
            .bind(new.public);
        if !is_new && new.sellable != sellable {
            let lock = Query::new("stock_lock_location", LOCK_ONE).bind(new.code.clone());
            lock.run_in(&mut tx, |_| Ok(())).await?;
            self.check_unused(&new.code, Some(&mut tx)).await?;
        }
        put.run_in(&mut tx, |_| Ok(())).await?;
        tx.commit().await?;
        Ok((new, is_new))
    }

    /// Returns the names that [`Locations::set_imported_name`] has recorded, by code.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn imported_names(&self) -> Result<HashMap<String, String>, StockError> {
        let pair = |row: &Row<'_>| Ok((row.get("code")?, row.lossy_text("imported_name")?));
        let names = Query::new("stock_imported_names", IMPORTED_NAMES).read(&self.0, pair);
        Ok(names.await?.into_iter().collect())
    }

    /// Records a location's name in another system, unless it already has one. That name survives a
    /// rename of the location, so importing the same file again does not create a duplicate.
    ///
    /// # Errors
    /// [`StockError::Store`].
    pub async fn set_imported_name(&self, code: &str, name: &str) -> Result<(), StockError> {
        let set = Query::new("stock_set_imported_name", SET_IMPORTED_NAME)
            .bind(code.to_owned())
            .bind(name.to_owned());
        let mut tx = self.0.begin().await?;
        set.run_in(&mut tx, |_| Ok(())).await?;
        Ok(tx.commit().await?)
    }

    /// Deletes a location without units and reservations. Returns whether it existed. Its movements
    /// remain.
    ///
    /// It reads the stock of all SKUs, because an index of their locations would slow every sale.
    ///
    /// # Errors
    /// [`StockError::LocationInUse`] or [`StockError::Store`].
    pub async fn delete(&self, code: &str) -> Result<bool, StockError> {
        if code == DEFAULT_LOCATION {
            return Err(StockError::LocationInUse { sku: None });
        }
        if !Location::is_code(code) {
            return Ok(false);
        }
        // The first search takes no lock, so that a mistaken request does not hold up the
        // deliveries to a busy location.
        self.check_unused(code, None).await?;
        let mut tx = self.0.begin().await?;
        let delete = Query::new("stock_delete_location", DELETE).bind(code.to_owned());
        if delete.run_in(&mut tx, |_| Ok(())).await?.is_empty() {
            return Ok(false);
        }
        self.check_unused(code, Some(&mut tx)).await?;
        tx.commit().await?;
        Ok(true)
    }

    async fn check_unused(&self, code: &str, mut tx: Option<&mut Tx>) -> Result<(), StockError> {
        let mut after = String::new();
        loop {
            let search = Query::new("stock_location_in_use", IN_USE)
                .bind(code.to_owned())
                .bind(after)
                .bind(PAGE);
            let convert = |row: &Row<'_>| Ok((row.get("last")?, row.get("found")?));
            let mut page = match &mut tx {
                Some(tx) => search.run_in(tx, convert).await?,
                None => search.read(&self.0, convert).await?,
            };
            match page.pop().unwrap_or_default() {
                (_, sku @ Some(_)) => return Err(StockError::LocationInUse { sku }),
                (Some(last), None) => after = last,
                (None, None) => return Ok(()),
            }
        }
    }
}

pub(crate) fn location(row: &Row<'_>) -> Result<Location, StoreError> {
    Ok(Location {
        code: row.get("code")?,
        name: row.lossy_text("name")?,
        priority: row.get("priority")?,
        sellable: row.get("sellable")?,
        public: row.get("public")?,
    })
}
