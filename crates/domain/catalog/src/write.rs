//! Turns a product as it should be into the rows that must change, without I/O.
//!
//! Every write takes this path, whether it comes from a form, an ERP or a file:
//!
//! 1. The caller reads the stored [`Product`], and builds a [`ProductInput`] from it.
//! 2. [`Catalog::prepare`] checks the input and compares it with the stored product. The result is
//!    a [`Write`], or nothing if they are equal.
//! 3. [`Catalog::write`] stores it, unless the product has changed since step 1. The caller then
//!    starts again.
//!
//! Because of step 3, the rules that concern several variants need no constraint in the database. A
//! new price for one of 2,048 variants writes that variant and the product's version.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use stanchion_kernel::{Ids, Timestamp, Uuid};

use crate::event::ProductState;
use crate::history::record::Record;
use crate::model::check::MAX_ERRORS;
use crate::model::limits::{MAX_OPTIONS, MAX_POSITION, MAX_PRODUCT_BYTES, MAX_VARIANTS};
use crate::model::{
    FieldError, Product, ProductFields, Revision, Status, Variant, VariantFields, arrange_options,
    currency, normalize_sku, reject,
};
use crate::{Catalog, CatalogError, Market, Markets, Precondition};

/// A product as it should be.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ProductInput {
    /// The product's own fields. An empty slug is derived from the name.
    pub fields: ProductFields,
    /// All its variants. A stored one that is missing here is removed.
    pub variants: Vec<VariantInput>,
    /// The currency that the caller has stated. It sets the shop's currency if there is none yet,
    /// and must otherwise equal it.
    pub currency: Option<String>,
}

/// A variant as it should be.
#[derive(Clone, Debug, PartialEq)]
pub struct VariantInput {
    /// Id of a stored variant of the product; `None` for a new one.
    pub id: Option<Uuid>,
    /// Its fields.
    pub fields: VariantFields,
    /// JSON Pointer of the variant in the caller's document, which errors start with; `None` if the
    /// document does not mention it.
    pub pointer: Option<String>,
    /// What the caller must have read to change the stored variant.
    pub precondition: Precondition,
}

impl VariantInput {
    /// Creates the input of a new variant, whose errors start with `pointer`.
    pub fn new(fields: VariantFields, pointer: impl Into<String>) -> Self {
        Self {
            id: None,
            fields,
            pointer: Some(pointer.into()),
            precondition: Precondition::Any,
        }
    }
}

impl Product {
    /// Returns the input that leaves this product as it is.
    pub fn to_input(&self) -> ProductInput {
        let input = |variant: &Variant| VariantInput {
            id: Some(variant.id),
            fields: variant.fields.clone(),
            pointer: None,
            precondition: Precondition::Any,
        };
        ProductInput {
            fields: self.fields.clone(),
            variants: self.variants.iter().map(input).collect(),
            currency: None,
        }
    }
}

/// A valid change of one product, or a new product.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Write {
    /// Id of the product.
    pub id: Uuid,
    /// Version of the product afterwards: 1 for a new one.
    pub version: i64,
    /// The product's own fields afterwards. If the slug is empty, the database chooses a free one.
    pub fields: ProductFields,
    /// Whether they must be written, because they differ from the stored ones or count as edited.
    pub changes_fields: bool,
    /// Whether an editor has changed them, or has removed or renamed a variant. Options that only
    /// follow the variants do not count.
    pub is_edited: bool,
    /// New and changed variants. Each takes its SKU only after the previous owner has given it up,
    /// and the new ones come last.
    pub variants: Vec<VariantWrite>,
    /// Variants to delete before the others are written. Bundles come first, because a component
    /// cannot be deleted before its bundle.
    pub removed: Vec<Variant>,
    /// The currency that the caller has stated.
    pub currency: Option<String>,
    /// The entry of the change feed. Its slug is empty while that of `fields` is.
    pub state: ProductState,
    /// The SKUs whose offerable quantity may change, even if their stock stays the same.
    pub(crate) changed_offers: Vec<String>,
    /// Whether it brings a deleted product back.
    pub(crate) is_restored: bool,
    /// The ready images that come back with it.
    pub(crate) restored_images: Vec<Uuid>,
    /// Whether its author must not lift the limit of a SKU's sales.
    pub(crate) keeps_tracking: bool,
    /// Its entry in the history, if an action has prepared it.
    pub(crate) record: Option<Arc<Record>>,
}

/// A new or changed variant.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct VariantWrite {
    /// Id of the variant.
    pub id: Uuid,
    /// Its stored fields; `None` if it is new.
    pub before: Option<VariantFields>,
    /// Its fields afterwards, with a position.
    pub fields: VariantFields,
    /// See [`VariantInput::pointer`].
    pub pointer: String,
    /// Whether its stored `components` are unreadable, so that `before` cannot tell what they were.
    has_lost_components: bool,
}

/// The values that the database has chosen for a [`Write`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Saved {
    /// Slug of the product.
    pub slug: String,
    /// The shop's currency.
    pub currency: String,
    /// Time of the new revision.
    pub updated_at: Timestamp,
}

impl VariantWrite {
    /// Returns the SKU that the variant gives up.
    pub fn former_sku(&self) -> Option<&str> {
        let before = self.before.as_ref()?;
        (before.sku != self.fields.sku).then_some(&before.sku)
    }

    /// Whether its stock is tracked from now on, and was not before.
    pub fn starts_tracking(&self) -> bool {
        let before = self.before.as_ref();
        self.fields.track_stock && before.is_some_and(|before| !before.track_stock)
    }

    /// Whether its regular price is too large to be converted for a market, although it was not
    /// before.
    fn starts_to_overflow(&self, market: &Market, shop_currency: &str) -> bool {
        let overflows = |fields: &VariantFields| {
            let own = fields.markets.get(&market.key).copied().unwrap_or_default();
            let is_converted =
                market.fields.rate.is_some() && own.enabled && own.regular_price.is_none();
            is_converted
                && market
                    .fields
                    .convert_regular_price(fields.regular_price, shop_currency)
                    .is_none()
        };
        overflows(&self.fields) && !self.before.as_ref().is_some_and(overflows)
    }

    /// Whether it gets other components than it had.
    pub fn changes_components(&self) -> bool {
        let before = self.before.as_ref();
        let before = before.map_or(&[][..], |before| &before.components);
        self.has_lost_components || before != self.fields.components
    }
}

impl Write {
    /// Whether the product is new.
    pub fn is_new(&self) -> bool {
        self.version == 1
    }

    /// Whether the product is new or restored.
    pub(crate) fn adds_product(&self) -> bool {
        self.is_new() || self.is_restored
    }

    /// Whether the stock must change in the same transaction, because a SKU moves, ends or becomes
    /// tracked, or a bundle changes. A write that needs [`Write::check_keeps_limits`] counts too,
    /// because that check reads the stock's ledger.
    pub fn reaches_stock(&self) -> bool {
        !self.removed.is_empty()
            || self.may_change_bundles()
            || self.variants.iter().any(VariantWrite::starts_tracking)
            || self.possibly_unlimited().next().is_some()
    }

    /// Whether a bundle changes, or a SKU that a bundle of another product can contain.
    pub fn may_change_bundles(&self) -> bool {
        let is_bundle = |variant: &Variant| !variant.fields.components.is_empty();
        let changes = |new: &VariantWrite| new.former_sku().is_some() || new.changes_components();
        self.removed.iter().any(is_bundle) || self.variants.iter().any(changes)
    }

    /// Checks that the new prices can be converted. A variant would otherwise leave a market
    /// without notice.
    ///
    /// # Errors
    /// [`CatalogError::Invalid`] with each regular price that would exceed 10^15 in a market.
    pub fn check_conversions(
        &self,
        markets: &Markets,
        shop_currency: &str,
    ) -> Result<(), CatalogError> {
        let errors = self.variants.iter().filter_map(|variant| {
            let market = markets.iter().find(|market| variant.starts_to_overflow(market, shop_currency))?;
            let message = format!(
                "must not exceed 10^15 when converted for the market `{}`: lower it, or set an own price there",
                market.key
            );
            Some(FieldError::new("/regular_price", message).within(&variant.pointer))
        });
        FieldError::none_in(errors.take(MAX_ERRORS).collect())
    }

    /// Returns the product as the database has it after this write. `current` is the product that
    /// the write was prepared for.
    pub fn applied_to(&self, current: Option<Product>, saved: Saved) -> Product {
        let revision = Revision {
            version: self.version,
            updated_at: saved.updated_at,
        };
        let mut product = current.unwrap_or_else(|| Product {
            id: self.id,
            fields: ProductFields::default(),
            variants: Vec::new(),
            images: Vec::new(),
            popularity: 0,
            unreadable: Vec::new(),
            revision,
            edited: revision,
            created_at: saved.updated_at,
        });
        product.fields = ProductFields {
            slug: saved.slug,
            ..self.fields.clone()
        };
        product.revision = revision;
        if self.is_edited {
            product.edited = revision;
        }
        product.unreadable.clear();
        let removed = self.removed.iter().map(|variant| variant.id);
        let outdated: HashSet<_> = removed
            .chain(self.variants.iter().map(|new| new.id))
            .collect();
        let variants = &mut product.variants;
        variants.retain(|variant| !outdated.contains(&variant.id));
        variants.extend(self.variants.iter().map(|new| {
            let fields = new.fields.clone();
            let now = saved.updated_at;
            let next_change = |sale: crate::Sale| sale.next_change(fields.regular_price, now);
            Variant {
                id: new.id,
                product_id: self.id,
                price: fields.price_at(now, saved.currency.clone()),
                priced_at: now,
                price_changes_at: fields.sale.and_then(next_change),
                fields,
                edited: revision,
            }
        }));
        variants.sort_by_key(|variant| (variant.fields.position, variant.id));
        product
    }
}

impl Catalog {
    /// Prepares the write that turns `current` into `input`, or that creates a product. Returns
    /// `None` if there is nothing to write.
    ///
    /// # Errors
    /// [`CatalogError::Invalid`], [`CatalogError::OptionsTaken`], [`CatalogError::SkuTaken`] for
    /// two variants of this product, [`CatalogError::TooManyVariants`],
    /// [`CatalogError::StopsTracking`], or [`CatalogError::Changed`] if the precondition of a
    /// changed variant does not hold.
    pub fn prepare(
        &self,
        current: Option<&Product>,
        input: ProductInput,
    ) -> Result<Option<Write>, CatalogError> {
        let mut write = prepare(&self.ids, current, input)?;
        if self.keeps_tracking
            && let Some(write) = &mut write
        {
            write.keep_tracking()?;
        }
        Ok(write.map(|write| self.with_record(current, write)))
    }
}

/// Like [`Catalog::prepare`], without a database and without history.
///
/// # Errors
/// Those of [`Catalog::prepare`].
pub fn prepare(
    ids: &Ids,
    current: Option<&Product>,
    mut input: ProductInput,
) -> Result<Option<Write>, CatalogError> {
    if input.variants.len() > MAX_VARIANTS {
        return Err(CatalogError::TooManyVariants);
    }
    FieldError::none_in(input.check(current))?;
    let id = current.map_or_else(|| ids.next(), |product| product.id);
    input.check_unique(id)?;
    let is_public = input.fields.status == Status::Active
        && input.variants.iter().any(|variant| variant.fields.enabled);
    let (mut changes_fields, mut is_edited) = compare_fields(current, &input);
    let kept: HashSet<_> = input.variants.iter().filter_map(|new| new.id).collect();
    let stored = current.into_iter().flat_map(|product| &product.variants);
    let mut removed: Vec<_> = stored
        .filter(|variant| !kept.contains(&variant.id))
        .cloned()
        .collect();
    removed.sort_by_key(|variant| variant.fields.components.is_empty());
    let changed_offers = changed_offers(current, &input);
    let variants = in_safe_order(id, changed_variants(ids, current, input.variants)?)?;
    // Nothing else remembers that a SKU has ended, so a stale copy could bring it back.
    if !removed.is_empty() || variants.iter().any(|new| new.former_sku().is_some()) {
        (changes_fields, is_edited) = (true, true);
    }
    if !changes_fields && variants.is_empty() {
        return Ok(None);
    }
    let changes_supply = |new: &VariantWrite| {
        let before = new.before.as_ref();
        before.is_some_and(|before| before.track_stock != new.fields.track_stock)
    };
    let was_archived = current.map(|product| product.fields.status == Status::Archived);
    let slug = input.fields.slug.clone();
    let state = ProductState {
        former_slug: current
            .map(|product| product.fields.slug.clone())
            .filter(|previous| *previous != slug),
        slug,
        is_public,
        was_public: current.is_some_and(Product::is_public),
        concerns_bundles: was_archived == Some(input.fields.status != Status::Archived)
            || variants.iter().any(changes_supply),
    };
    Ok(Some(Write {
        id,
        version: current.map_or(1, |product| product.revision.version + 1),
        fields: input.fields,
        changes_fields,
        is_edited,
        variants,
        removed,
        currency: input.currency,
        state,
        changed_offers,
        is_restored: false,
        restored_images: Vec::new(),
        keeps_tracking: false,
        record: None,
    }))
}

/// Returns [`Write::changed_offers`]. It omits SKUs that are moved or removed, because the stock
/// notes those.
fn changed_offers(current: Option<&Product>, input: &ProductInput) -> Vec<String> {
    let stored = by_id(current);
    let keeps_status = current.is_some_and(|product| {
        product.fields.status == input.fields.status && product.unreadable.is_empty()
    });
    let keeps_offer = |new: &VariantInput| {
        new.id.and_then(|id| stored.get(&id)).is_some_and(|before| {
            keeps_status
                && before.fields.enabled == new.fields.enabled
                && before.fields.track_stock == new.fields.track_stock
        })
    };
    input
        .variants
        .iter()
        .filter(|new| !keeps_offer(new))
        .map(|new| new.fields.sku.clone())
        .collect()
}

/// Returns [`Write::changes_fields`] and [`Write::is_edited`].
fn compare_fields(current: Option<&Product>, input: &ProductInput) -> (bool, bool) {
    let Some(current) = current.filter(|product| product.unreadable.is_empty()) else {
        return (true, true);
    };
    if current.fields == input.fields {
        return (false, false);
    }
    let unedited = ProductFields {
        options: arrange_options(&current.fields.options, input.option_values()),
        ..current.fields.clone()
    };
    (true, unedited != input.fields)
}

fn changed_variants(
    ids: &Ids,
    current: Option<&Product>,
    inputs: Vec<VariantInput>,
) -> Result<Vec<VariantWrite>, CatalogError> {
    let stored = by_id(current);
    let unreadable = current.map_or(&[][..], |product| &product.unreadable);
    let mut changed = Vec::new();
    for input in inputs {
        let before = input.id.and_then(|id| stored.get(&id));
        let id = before.map_or_else(|| ids.next(), |variant| variant.id);
        let is_unreadable = |field: &str| {
            let mut all = unreadable.iter();
            all.any(|path| path.starts_with(&format!("variants/{id}/{field}")))
        };
        if let Some((before, product)) = before.zip(current) {
            if before.fields == input.fields && !is_unreadable("") {
                continue;
            }
            input.precondition.check_edit(product, before.edited)?;
        }
        changed.push(VariantWrite {
            id,
            before: before.map(|variant| variant.fields.clone()),
            fields: input.fields,
            pointer: input.pointer.unwrap_or_default(),
            has_lost_components: is_unreadable("components"),
        });
    }
    Ok(changed)
}

/// Orders the variants so that no two have the same SKU at any time. If `A` becomes `B` and `B`
/// becomes `C`, the second change goes first. Two variants cannot swap their SKUs in one step.
fn in_safe_order(
    product: Uuid,
    variants: Vec<VariantWrite>,
) -> Result<Vec<VariantWrite>, CatalogError> {
    let (stored, new): (Vec<_>, Vec<_>) = variants
        .into_iter()
        .partition(|variant| variant.before.is_some());
    let given_up: HashSet<String> = stored
        .iter()
        .filter_map(|variant| variant.former_sku().map(str::to_owned))
        .collect();
    let (waiting, mut ordered): (Vec<_>, Vec<_>) = stored
        .into_iter()
        .partition(|variant| given_up.contains(&variant.fields.sku));
    let mut waiting: HashMap<String, VariantWrite> = waiting
        .into_iter()
        .map(|variant| (variant.fields.sku.clone(), variant))
        .collect();
    let mut at = 0;
    while let Some(done) = ordered.get(at) {
        let next = done.former_sku().and_then(|sku| waiting.remove(sku));
        ordered.extend(next);
        at += 1;
    }
    if let Some(sku) = waiting.into_keys().min() {
        let id = Some(product);
        return Err(CatalogError::SkuTaken { sku, id });
    }
    ordered.extend(new);
    Ok(ordered)
}

fn by_id(product: Option<&Product>) -> HashMap<Uuid, &Variant> {
    let variants = product.into_iter().flat_map(|product| &product.variants);
    variants.map(|variant| (variant.id, variant)).collect()
}

impl ProductInput {
    /// Checks everything that differs from `current`, and fills in what is derived. Returns the
    /// invalid fields.
    pub fn check(&mut self, current: Option<&Product>) -> Vec<FieldError> {
        let mut errors = Vec::new();
        let stored_fields = current.map(|product| &product.fields);
        if stored_fields != Some(&self.fields) {
            self.fields.check(&mut errors, stored_fields);
        }
        match (self.currency.as_deref(), current) {
            (Some(code), _) if !currency::is_known(code) => {
                reject(&mut errors, "/currency", currency::UNKNOWN);
            }
            (stated @ Some(_), Some(product)) => {
                let checked = currency::check(Some(product.currency()), stated);
                if let Err(CatalogError::Invalid(found)) = checked {
                    errors.extend(found);
                }
            }
            _ => {}
        }
        if self.variants.is_empty() {
            let message = "must not be empty, because a product needs at least one variant";
            reject(&mut errors, "/variants", message);
        }
        let stored = by_id(current);
        self.follow_renamed_components(&stored);
        self.check_variants(&mut errors, current, &stored);
        if let Some(product) = current {
            self.check_hidden_images(&mut errors, product);
        }
        if errors.is_empty() {
            self.fill_positions();
            self.check_option_names(&mut errors);
        }
        if errors.is_empty() {
            self.fields.options = arrange_options(&self.fields.options, self.option_values());
        }
        let variants = self.variants.iter().map(|new| new.fields.json_bytes());
        if self.fields.json_bytes() + variants.sum::<usize>() > MAX_PRODUCT_BYTES {
            let message = "must not make the product larger than 16 MiB";
            reject(&mut errors, "/variants", message);
        }
        errors
    }

    fn check_variants(
        &mut self,
        errors: &mut Vec<FieldError>,
        current: Option<&Product>,
        stored: &HashMap<Uuid, &Variant>,
    ) {
        let images = current.into_iter().flat_map(|product| &product.images);
        let images: HashSet<Uuid> = images.map(|image| image.id).collect();
        for variant in &mut self.variants {
            let before = variant.id.and_then(|id| stored.get(&id));
            if before.is_some_and(|before| before.fields == variant.fields) {
                continue;
            }
            let mut found = Vec::new();
            variant.fields.check(&mut found);
            let mut seen = HashSet::new();
            let image_ids = &mut variant.fields.image_ids;
            image_ids.retain(|id| seen.insert(*id));
            if let Some(at) = image_ids.iter().position(|id| !images.contains(id)) {
                let message = "must be the id of one of this product's images";
                reject(&mut found, &format!("/image_ids/{at}"), message);
            }
            let parent = variant.pointer.as_deref().unwrap_or_default();
            errors.extend(found.into_iter().map(|error| error.within(parent)));
            if errors.len() >= MAX_ERRORS {
                return;
            }
        }
    }

    /// Rejects the removal of a disabled variant that is the last to hide an image, because
    /// shoppers see every image that belongs to no variant.
    fn check_hidden_images(&self, errors: &mut Vec<FieldError>, current: &Product) {
        if current.images.is_empty() {
            return;
        }
        let kept: HashSet<Uuid> = self.variants.iter().filter_map(|new| new.id).collect();
        let enabled = current.variants.iter().filter(|old| old.fields.enabled);
        // The images that are public already, that still have a variant, or that have their error.
        let mut settled: HashSet<&Uuid> = enabled
            .flat_map(|old| &old.fields.image_ids)
            .chain(self.variants.iter().flat_map(|new| &new.fields.image_ids))
            .collect();
        let removed = current
            .variants
            .iter()
            .filter(|old| !kept.contains(&old.id));
        for VariantFields { sku, image_ids, .. } in removed.map(|old| &old.fields) {
            for image in image_ids {
                if settled.insert(image) && errors.len() < MAX_ERRORS {
                    let message = format!(
                        "must keep the disabled variant `{sku}`, which hides the image {image}: \
                         delete that image, or take it off the variant to publish it"
                    );
                    reject(errors, "/variants", &message);
                }
            }
        }
    }

    /// Gives the product's own bundles the new SKUs of their components, unless the caller changes
    /// their components anyway.
    fn follow_renamed_components(&mut self, stored: &HashMap<Uuid, &Variant>) {
        let before = |variant: &VariantInput| Some(&stored.get(&variant.id?)?.fields);
        let mut renamed = HashMap::new();
        for variant in &self.variants {
            if let Some(before) = before(variant).filter(|old| old.sku != variant.fields.sku) {
                renamed.insert(&before.sku, normalize_sku(variant.fields.sku.clone()));
            }
        }
        for variant in &mut self.variants {
            if before(variant).is_some_and(|old| old.components == variant.fields.components) {
                for component in &mut variant.fields.components {
                    if let Some(sku) = renamed.get(&component.sku) {
                        component.sku.clone_from(sku);
                    }
                }
            }
        }
    }

    fn fill_positions(&mut self) {
        let positions = self.variants.iter().filter_map(|new| new.fields.position);
        let mut last = positions.max().unwrap_or(0);
        for variant in &mut self.variants {
            variant.fields.position.get_or_insert_with(|| {
                last = (last + 1).min(MAX_POSITION);
                last
            });
        }
    }

    /// Rejects `size` beside `Size`, because filters could not tell them apart, and it is almost
    /// certainly a typo.
    fn check_option_names(&self, errors: &mut Vec<FieldError>) {
        let mut names: Vec<&String> = Vec::new();
        // The variants that the caller has left alone are not to blame.
        let mut variants: Vec<_> = self.variants.iter().collect();
        variants.sort_by_key(|variant| variant.pointer.is_some());
        for variant in variants {
            for name in variant.fields.options.keys() {
                if names.contains(&name) {
                    continue;
                }
                let lowercase = name.to_lowercase();
                let message = match names.iter().find(|known| known.to_lowercase() == lowercase) {
                    Some(known) => format!("must spell `{name}` as `{known}`, like the others"),
                    None if names.len() == MAX_OPTIONS => {
                        "must not give the product more than 8 options".to_owned()
                    }
                    None => {
                        names.push(name);
                        continue;
                    }
                };
                let parent = variant.pointer.as_deref().unwrap_or_default();
                return reject(errors, &format!("{parent}/options"), &message);
            }
        }
    }

    /// Checks that the variants differ in their SKUs and their options. Those without options are
    /// exempt from the second rule, because other shop systems allow them.
    fn check_unique(&self, product: Uuid) -> Result<(), CatalogError> {
        let mut skus = HashSet::new();
        let mut owners = HashMap::new();
        let mut variants: Vec<_> = self.variants.iter().collect();
        variants.sort_by_key(|variant| variant.pointer.is_some());
        for VariantInput { fields, .. } in variants {
            if !skus.insert(&fields.sku) {
                let sku = fields.sku.clone();
                let id = Some(product);
                return Err(CatalogError::SkuTaken { sku, id });
            }
            if !fields.options.is_empty()
                && let Some(owner) = owners.insert(&fields.options, &fields.sku)
            {
                let sku = owner.clone();
                return Err(CatalogError::OptionsTaken { sku });
            }
        }
        Ok(())
    }

    /// Lists the option values of the variants by position.
    fn option_values(&self) -> Vec<&crate::OptionValues> {
        let mut variants: Vec<_> = self.variants.iter().map(|new| &new.fields).collect();
        variants.sort_by_key(|fields| fields.position);
        variants.into_iter().map(|fields| &fields.options).collect()
    }
}
