//! The shop's locations that the names in an inventory export stand for.

use std::collections::{BTreeSet, HashMap};

use stanchion_importer::ImportFailure;
use stanchion_inventory::Sales;
use stanchion_stock::{DEFAULT_LOCATION, Location, MAX_LOCATION_CODE, MAX_LOCATIONS, StockRow};
use stanchion_web::conditional::body_hash;

use crate::products::import::{Target, to_catalog};

pub(super) struct Places {
    /// `None` in a dry run.
    writer: Option<Sales>,
    locations: Vec<Location>,
    /// The name of each location in the first file that listed it, by code. The merchant may have
    /// renamed it since.
    imported: HashMap<String, String>,
    /// The names in the file.
    names: BTreeSet<String>,
    /// Whether it is known which location of the other shop `default` is.
    pub(super) knows_default: bool,
}

impl Places {
    /// Reads the locations. If `default_name` says which of the file's locations is `default`, it
    /// gets that name, so that later imports recognize it without the option.
    pub(super) async fn read(
        target: &Target,
        names: &BTreeSet<String>,
        default_name: Option<String>,
    ) -> Result<Self, ImportFailure> {
        let sales = Sales::new(target.products.shop.clone());
        let mut places = Self {
            locations: sales.locations().list().await.map_err(to_catalog)?,
            imported: sales
                .locations()
                .imported_names()
                .await
                .map_err(to_catalog)?,
            writer: (!target.dry_run).then_some(sales),
            names: names.clone(),
            knows_default: true,
        };
        let Some(at) = places
            .locations
            .iter()
            .position(|location| location.code == DEFAULT_LOCATION)
        else {
            return Ok(places);
        };
        let current = names
            .iter()
            .find(|name| places.is_named(&places.locations[at], name));
        let listed = |wanted: &str| names.iter().find(|name| is_same(name, wanted));
        match (default_name, current) {
            (None, _) => places.knows_default = current.is_some(),
            (Some(wanted), _) if places.is_named(&places.locations[at], &wanted) => {}
            (Some(_), Some(current)) => {
                return Err(ImportFailure::Options(format!(
                    "the default location is already {current:?}: leave out the default location option"
                )));
            }
            (Some(wanted), None) => {
                let unknown = || {
                    format!(
                        "the default location must be one of the locations in the file: {names:?}"
                    )
                };
                let name = listed(&wanted).ok_or_else(|| ImportFailure::Options(unknown()))?;
                // In a file for one location, the only name need not be that of `default`.
                let known = &places.locations[at].name;
                let is_other = |location| places.is_named(location, name);
                if !is_same(known, DEFAULT_LOCATION) && places.locations.iter().any(is_other) {
                    return Err(ImportFailure::Options(format!(
                        "{name:?} is another location: name {known:?} as the default location, or rename that one first"
                    )));
                }
                places.locations[at].name.clone_from(name);
                places.save(&places.locations[at]).await?;
            }
        }
        Ok(places)
    }

    /// Returns the code of the location with a name.
    pub(super) fn find(&self, name: &str, stock: &StockRow) -> Option<&str> {
        // An earlier import may have created a location with the name that `default` has now. A SKU
        // that was there stays there.
        let rank = |location: &&Location| {
            let is_default = location.code == DEFAULT_LOCATION;
            (!is_default && stock.was_stocked(&location.code), is_default)
        };
        let named = self
            .locations
            .iter()
            .filter(|location| self.is_named(location, name));
        let by_code = || {
            let code = plain_code(name)?;
            let same = self.locations.iter().find(|location| location.code == code);
            same.filter(|location| !self.imported.contains_key(&location.code))
        };
        named
            .max_by_key(rank)
            .or_else(by_code)
            .map(|location| location.code.as_str())
    }

    /// Returns the codes of the file's locations that exist.
    pub(super) fn listed(&self, stock: &StockRow) -> Vec<&str> {
        self.names
            .iter()
            .filter_map(|name| self.find(name, stock))
            .collect()
    }

    /// Finds or creates the location with a name, and returns its code; `None` if there is no room
    /// for it.
    pub(super) async fn open(
        &mut self,
        name: &str,
        stock: &StockRow,
    ) -> Result<Option<String>, ImportFailure> {
        let code = match self.find(name, stock) {
            Some(code) => code.to_owned(),
            None if self.locations.len() >= MAX_LOCATIONS => return Ok(None),
            None => {
                let is_free = |code: &String| self.get(code).is_none();
                let code = plain_code(name).filter(is_free);
                let code = code.unwrap_or_else(|| hashed_code(name));
                self.create(&code, name, true).await?;
                code
            }
        };
        // `default` cannot be deleted, so a rename must be able to take a wrong name from it.
        if code != DEFAULT_LOCATION && !self.imported.contains_key(&code) {
            if let Some(sales) = &self.writer {
                let recorded = sales.locations().set_imported_name(&code, name);
                recorded.await.map_err(to_catalog)?;
            }
            self.imported.insert(code.clone(), name.to_owned());
        }
        Ok(Some(code))
    }

    /// Finds or creates the location for the unavailable units of the one with `code`. Returns
    /// `false` if it has been made sellable, or would take the room of one of the file's locations.
    pub(super) async fn open_unavailable(
        &mut self,
        code: &str,
        stock: &StockRow,
    ) -> Result<bool, ImportFailure> {
        let own_code = unavailable_code(code);
        if let Some(known) = self.get(&own_code) {
            return Ok(!known.sellable);
        }
        let missing = self.names.len() - self.listed(stock).len();
        if self.locations.len() + missing >= MAX_LOCATIONS {
            return Ok(false);
        }
        let name = self.get(code).map_or(code, |location| &location.name);
        let name: String = name.chars().take(180).collect();
        self.create(&own_code, &format!("{name} (unavailable)"), false)
            .await?;
        Ok(true)
    }

    fn get(&self, code: &str) -> Option<&Location> {
        self.locations.iter().find(|location| location.code == code)
    }

    async fn create(
        &mut self,
        code: &str,
        name: &str,
        sellable: bool,
    ) -> Result<(), ImportFailure> {
        let last = self
            .locations
            .iter()
            .map(|location| location.priority)
            .max();
        let new = Location {
            code: code.to_owned(),
            name: name.to_owned(),
            priority: last.unwrap_or_default().saturating_add(1),
            sellable,
            public: false,
        };
        self.save(&new).await?;
        self.locations.push(new);
        Ok(())
    }

    async fn save(&self, location: &Location) -> Result<(), ImportFailure> {
        if let Some(sales) = &self.writer {
            sales
                .put_location(location.into())
                .await
                .map_err(to_catalog)?;
        }
        Ok(())
    }

    /// Whether a name of the file stands for a location. While the file lists its imported name, no
    /// other name does.
    fn is_named(&self, location: &Location, name: &str) -> bool {
        let is_listed = |imported: &str| self.names.iter().any(|listed| is_same(listed, imported));
        match self.imported.get(&location.code) {
            Some(imported) if is_same(imported, name) => true,
            imported => {
                (is_same(&location.name, name) || location.code == name)
                    && !imported.is_some_and(|imported| is_listed(imported))
            }
        }
    }
}

/// Returns the code of the location that keeps the unavailable units of another one. Unlike a name,
/// it survives a rename.
pub(super) fn unavailable_code(code: &str) -> String {
    let own = format!("{code}-unavailable");
    if Location::is_code(&own) {
        own
    } else {
        hashed_code(&own)
    }
}

fn is_same(name: &str, other: &str) -> bool {
    let letters = |text: &str| text.trim().to_lowercase();
    letters(name) == letters(other)
}

/// Returns a name as a code, if only its case and its spaces are in the way.
fn plain_code(name: &str) -> Option<String> {
    let code = name.to_lowercase().replace(' ', "-");
    (Location::is_code(&code) && code != DEFAULT_LOCATION).then_some(code)
}

/// Derives a code from any name. It ends with a hash, so that two names do not get the same code.
fn hashed_code(name: &str) -> String {
    let name = name.to_lowercase();
    let words = name
        .split(|c: char| !c.is_ascii_alphanumeric())
        .filter(|word| !word.is_empty());
    let stem: String = words
        .flat_map(|word| word.chars().chain(['-']))
        .take(MAX_LOCATION_CODE - 8)
        .collect();
    format!("{stem}{:08x}", body_hash(name.as_bytes()) >> 32)
}
