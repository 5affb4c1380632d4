//! Matches the rows of one product with the stored variants.

use std::collections::HashSet;

use crate::import::stored::{Owners, Stored};
use crate::import::variants::FileImport;
use crate::shop_file::{Claim, OptionValues, Role, Variant, have_same_values};

const NEEDS_OPTIONS: &str = "the file does not tell the product's variants apart: add `Option1 Name`, `Option1 \
    Value` and the other option columns, and include the product's first row";
const NEEDS_ATTRIBUTES: &str = "the file does not tell the product's variations apart: add `Type`, `Parent`, `Name` \
    and all attribute columns, and include the parent's row";
const NEEDS_HANDLE: &str =
    "its SKU is missing, shared, or does not fit its title: add the column `Handle`";
const NEEDS_TITLE: &str = "a product with another handle has its SKU: add the column `Title`, and include the product's first row";
const NEEDS_ID: &str = "it has no SKU of its own: add the columns `ID`, `SKU` and `Type`";
const NEEDS_TYPE: &str = "it has a new SKU and no price, so it may be the parent of variations: add the columns `Type` and `Parent`";
pub(super) const TAKEN: &str =
    "another product has taken its SKU: give it a unique one, or import the file again";

/// The SKU of a row, or the reason to reject it.
pub(super) type Found = Result<String, &'static str>;

pub(super) struct Group<'a> {
    rows: &'a [Variant],
    /// The option values of each row.
    options: Vec<OptionValues>,
    /// The stored variants with the slug of the rows.
    members: &'a [Stored],
    /// WooCommerce: the stored variants of all products with the name of the rows.
    namesakes: &'a [Stored],
    owners: &'a Owners,
    file: &'a FileImport,
    /// Whether the rows have all options of the product, so that other values mean another variant or a change.
    pub sets_options: bool,
}

impl<'a> Group<'a> {
    pub(super) fn new(
        rows: &'a [Variant],
        members: &'a [Stored],
        namesakes: &'a [Stored],
        owners: &'a Owners,
        file: &'a FileImport,
    ) -> Self {
        let first = &rows[0].identity;
        let is_unique = |row: &&Variant| match row.identity.claim {
            Claim::None => row.identity.has_id,
            claim => claim == Claim::Sole,
        };
        let sole = rows.iter().filter(is_unique);
        // A variant that joins from another slug brings its options along.
        let joining = sole.filter_map(|row| {
            owners
                .get(&row.sku)
                .filter(|owner| is_same_product(row, owner))
        });
        let names: HashSet<_> = members
            .iter()
            .chain(joining)
            .map(|member| &member.names)
            .collect();
        let is_covered = |row: &Variant| names.iter().all(|names| row.identity.covers(names));
        let is_known = match first.role {
            Role::Variant | Role::Parent => true,
            Role::Unknown => first.is_shopify(),
            Role::Orphan => first.is_shopify() || names.is_empty(),
        };
        let is_single = rows.len() == 1 && members.len() <= 1;
        Self {
            options: rows.iter().map(|row| row.identity.options()).collect(),
            sets_options: is_known
                && first.columns.slug
                && (is_single || !first.slots.is_empty())
                && rows.iter().all(is_covered),
            rows,
            members,
            namesakes,
            owners,
            file,
        }
    }

    /// Whether each stored variant has a row, with its SKU or with its option values.
    pub(super) fn is_whole(&self, found: &[Found]) -> bool {
        let skus: HashSet<_> = found.iter().flatten().collect();
        let is_renamed = |member: &Stored| {
            let fits = |own: &OptionValues| {
                member.options == *own || have_same_values(&member.options, own)
            };
            self.sets_options && self.options.iter().any(fits)
        };
        let has_row = |member: &Stored| skus.contains(&member.sku) || is_renamed(member);
        self.members.iter().all(has_row)
    }

    /// Finds the SKU of a row: that of its stored variant, or one that is free.
    pub(super) fn sku(&self, at: usize) -> Found {
        let row = &self.rows[at];
        let identity = &row.identity;
        let sku = match identity.claim {
            _ if identity.is_shopify() && !identity.columns.slug => self.without_handle(row),
            Claim::None => self.without_sku(at),
            Claim::Sole | Claim::Shared(_) => self.with_sku(at),
        }?;
        let has_options = self.members.iter().any(|member| !member.names.is_empty());
        match self.owners.get(&sku).or_else(|| self.member(&sku)) {
            Some(stored) if self.sets_options || identity.fits(&stored.options) => Ok(sku),
            Some(_) => Err(self.needs_options()),
            None if has_options && !self.sets_options => Err(self.needs_options()),
            None if identity.is_shopify() => Ok(sku),
            None => self.check_new_in_woocommerce(row, &sku).map(|()| sku),
        }
    }

    fn member(&self, sku: &str) -> Option<&Stored> {
        self.members.iter().find(|member| member.sku == sku)
    }

    fn needs_options(&self) -> &'static str {
        if self.rows[0].identity.is_shopify() {
            NEEDS_OPTIONS
        } else {
            NEEDS_ATTRIBUTES
        }
    }

    /// Whether the option values of a row can be those of a stored variant.
    fn fits(&self, at: usize, stored: &Stored) -> bool {
        if self.sets_options {
            self.options[at] == stored.options
        } else {
            self.rows[at].identity.fits(&stored.options)
        }
    }

    /// Matches a row of Shopify by its SKU alone. Its slug is only a guess from the title.
    fn without_handle(&self, row: &Variant) -> Found {
        let is_safe = match self.owners.get(&row.sku) {
            // Products with the same title look like one.
            Some(owner) => {
                let mut others = self
                    .rows
                    .iter()
                    .filter_map(|other| self.owners.get(&other.sku));
                is_same_product(row, owner) && others.all(|other| other.slug == owner.slug)
            }
            None => self.members.is_empty(),
        };
        if is_safe && row.identity.claim == Claim::Sole {
            Ok(row.sku.clone())
        } else {
            Err(NEEDS_HANDLE)
        }
    }

    /// Matches a row without a usable SKU. A stored variant keeps the one that it has.
    fn without_sku(&self, at: usize) -> Found {
        let row = &self.rows[at];
        let identity = &row.identity;
        if identity.has_id && self.owners.contains_key(&row.sku) {
            return Ok(row.sku.clone());
        }
        if let Some(twin) = self.twin(at) {
            return Ok(twin.sku.clone());
        }
        let is_single = self.rows.len() == 1 && self.members.len() <= 1;
        let is_anonymous = identity.own_sku.is_empty() && !identity.has_id;
        if is_anonymous && identity.slots.is_empty() && !is_single {
            return Err(self.needs_options());
        }
        if !identity.is_shopify() && !identity.has_id && self.has_namesake_with_id() {
            return Err(NEEDS_ID);
        }
        if !identity.is_shopify() && identity.role != Role::Variant {
            return self.derived(row);
        }
        let is_free = |member: &&Stored| {
            let is_listed =
                |row: &Variant| row.identity.claim != Claim::None && row.sku == member.sku;
            let has_other_id = identity.has_id && member.sku.starts_with("woo-");
            !has_other_id && !self.file.claims(member) && !self.rows.iter().any(is_listed)
        };
        let fitting: Vec<_> = self
            .members
            .iter()
            .filter(|member| self.fits(at, member))
            .collect();
        match fitting[..] {
            [only] if is_free(&only) => Ok(only.sku.clone()),
            [_, ..] if !self.sets_options => Err(self.needs_options()),
            _ => self.derived(row),
        }
    }

    /// Matches a row with a SKU, which it gets only if the SKU is free or its own already.
    fn with_sku(&self, at: usize) -> Found {
        let row = &self.rows[at];
        let identity = &row.identity;
        let sku = &row.sku;
        let has_sku =
            |member: &&Stored| member.sku == *sku || member.original_sku.as_ref() == Some(sku);
        let holders: Vec<_> = self.members.iter().filter(has_sku).collect();
        let rivals: Vec<_> = (0..self.rows.len())
            .filter(|at| self.rows[*at].sku == *sku)
            .collect();
        let has_twins = holders.iter().any(|holder| holder.sku != *sku);
        let is_contested = has_twins || rivals.len() > 1;
        if is_contested && !self.sets_options {
            let mut fitting = holders.iter().filter(|holder| self.fits(at, holder));
            return match (fitting.next(), fitting.next()) {
                (Some(only), None) => Ok(only.sku.clone()),
                _ => Err(self.needs_options()),
            };
        }
        let is_sole = identity.claim == Claim::Sole;
        let is_own = match self.owners.get(sku) {
            None => is_sole || identity.claim == Claim::Shared(row.line),
            Some(owner) if owner.slug.as_ref() == Some(&identity.slug.text) => {
                let is_owner = |at: &usize| self.fits(*at, owner);
                // If the owner's row has another SKU now, the first row with this one inherits it.
                let inherits =
                    || at == rivals[0] && (0..self.rows.len()).any(|index| is_owner(&index));
                let holder = rivals.iter().copied().find(is_owner);
                !is_contested || holder.map_or_else(inherits, |holder| holder == at)
            }
            Some(_) if has_twins || !is_sole => false,
            Some(owner) if identity.is_shopify() && owner.slug.is_some() => {
                row.patch["name"].as_str().ok_or(NEEDS_TITLE)? == owner.name
            }
            Some(owner) => is_same_product(row, owner),
        };
        match (is_own, self.twin(at)) {
            (true, _) => Ok(sku.clone()),
            (false, Some(twin)) => Ok(twin.sku.clone()),
            (false, None) => self.derived(row),
        }
    }

    /// Finds the stored variant that got a derived SKU for this row in an earlier import.
    fn twin(&self, at: usize) -> Option<&Stored> {
        let own = &self.rows[at].identity.own_sku;
        let is_twin =
            |member: &&Stored| member.original_sku.as_ref() == Some(own) && member.sku != *own;
        let mut twins = self.members.iter().filter(is_twin);
        twins.find(|twin| self.fits(at, twin))
    }

    /// Returns the first derived SKU that no other product has.
    fn derived(&self, row: &Variant) -> Found {
        let identity = &row.identity;
        let is_own = |owner: &Stored| {
            identity.has_id
                || owner.slug.as_ref() == Some(&identity.slug.text)
                || row.patch["name"] == *owner.name
        };
        let mut skus = identity.derived.iter();
        let free = skus.find(|sku| self.owners.get(*sku).is_none_or(is_own));
        free.cloned().ok_or(TAKEN)
    }

    fn has_namesake_with_id(&self) -> bool {
        self.namesakes
            .iter()
            .any(|namesake| namesake.shop_id.is_some())
    }

    /// Checks that a row of WooCommerce is a new product, and not a stored one that the file fails to identify.
    fn check_new_in_woocommerce(&self, row: &Variant, sku: &str) -> Result<(), &'static str> {
        let identity = &row.identity;
        let is_identified = match (identity.has_id, identity.role) {
            _ if identity.own_sku == sku => true,
            (true, _) if identity.columns.sku => true,
            (_, Role::Orphan) => false,
            // WooCommerce names a variation after its parent, as in `Hoodie - Red`.
            (_, Role::Unknown) => {
                let name = row.patch["name"].as_str().unwrap_or_default();
                self.namesakes.is_empty() && !name.contains(" - ")
            }
            (has_id, _) => has_id || !self.has_namesake_with_id(),
        };
        if !is_identified {
            return Err(NEEDS_ID);
        }
        if identity.role == Role::Unknown && row.lacks_price() {
            Err(NEEDS_TYPE)
        } else {
            Ok(())
        }
    }
}

/// Whether the owner of a row's SKU can be its product. Shopify allows repeated SKUs, so there another title means another product.
fn is_same_product(row: &Variant, owner: &Stored) -> bool {
    let name = row.patch["name"].as_str();
    if row.identity.is_shopify() {
        name.is_none_or(|name| name == owner.name)
    } else {
        !owner.is_renamed
    }
}
