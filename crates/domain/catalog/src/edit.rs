//! The JSON documents with which clients create and change products.
//!
//! ```json
//! {"name": "Shirt", "variants": [{"sku": "SHIRT-L", "options": {"Size": "L"}, "regular_price": 2900}], "remove_variants": ["0198…"]}
//! ```
//!
//! Fields and variants that a document omits stay as they are, and `null` clears a field. A product
//! with one variant can have that variant's fields at the top level, so that
//! `{"name", "sku", "regular_price"}` is a whole product.

mod description;
mod fields;
mod markets;
mod price;
mod sale;
pub(crate) mod translations;
pub(crate) mod unknown;

use std::borrow::Cow;
use std::collections::{BTreeSet, HashMap, HashSet};

use serde_json::{Map, Value};
use stanchion_kernel::{Timestamp, Uuid, json};

use self::translations::TranslationsEdit;
use crate::model::check::MAX_ERRORS;
use crate::model::limits::MAX_VARIANTS;
use crate::model::{
    FieldError, Product, ProductFields, TextOwner, Variant, VariantFields, normalize_sku, reject,
};
use crate::{Audience, CatalogError, Markets, Precondition, ProductInput, VariantInput};

/// The fields of a variant that can stand at the top level. The others would be ambiguous or
/// pointless there.
pub const FLAT_FIELDS: [&str; 12] = [
    "sku",
    "enabled",
    "regular_price",
    "sale",
    "markets",
    "price",
    "cost",
    "barcode",
    "weight_grams",
    "track_stock",
    "components",
    "stock",
];
/// Fields of a product in responses that the server sets.
const READ_ONLY: [&str; 7] = [
    "id",
    "images",
    "version",
    "created_at",
    "updated_at",
    "availability",
    "breadcrumbs",
];
/// The same for a variant, apart from its `id`, `version` and `price`.
const READ_ONLY_OF_VARIANT: [&str; 6] = [
    "product_id",
    "product",
    "image",
    "availability",
    "locations",
    "lowest_prior_price",
];

type Object = Map<String, Value>;

/// The way in which a document is applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EditKind {
    /// The body of a `POST`.
    Create,
    /// A JSON Merge Patch (RFC 7396), which also merges nested objects such as `attributes` and
    /// `sale`.
    Patch,
    /// The body of a `PUT`, which may be a response that was read before. Each field that it has is
    /// replaced as a whole, and read-only fields are ignored.
    Put,
    /// A line of an import. It merges like a patch, but may come from an export of any shop, so it
    /// ignores read-only fields, versions, and unknown ids.
    Line,
    /// Like `Line`, but the fields that it omits get their defaults. The slug and other variants,
    /// markets and locales stay.
    CompleteLine,
}

impl EditKind {
    fn is_line(self) -> bool {
        matches!(self, Self::Line | Self::CompleteLine)
    }

    fn merges(self) -> bool {
        matches!(self, Self::Patch | Self::Line)
    }

    fn ignores_read_only(self) -> bool {
        self == Self::Put || self.is_line()
    }
}

/// A document that was split into the product's own fields and its variants. Their values are
/// checked when it is applied.
#[derive(Clone, Debug)]
pub struct ProductEdit {
    kind: EditKind,
    fields: Object,
    /// The product's `version`, if the document is a response or an export that is sent back.
    read_version: Option<i64>,
    currency: Option<Value>,
    variants: Vec<VariantEdit>,
    is_flat: bool,
    remove: Vec<Uuid>,
    remove_images: Vec<Uuid>,
    /// The variant that the request is about, so that the precondition guards it in place of the
    /// product's own fields.
    subject: Option<Uuid>,
    /// Whether its author confirms that a future or past sale ends a running one.
    pub force: bool,
}

#[derive(Clone, Debug)]
struct VariantEdit {
    pointer: String,
    id: Option<Uuid>,
    version: Option<i64>,
    fields: Object,
    stock: Option<Value>,
}

impl ProductEdit {
    /// Splits the document of a product.
    ///
    /// # Errors
    /// [`CatalogError::InvalidPatch`] if it is not an object, or [`CatalogError::Invalid`] for the
    /// structure of its variants.
    pub fn parse(document: Value, kind: EditKind) -> Result<Self, CatalogError> {
        let mut edit = Self::empty(kind);
        edit.fields = into_object(document)?;
        unknown::reject_view(&edit.fields)?;
        if kind.ignores_read_only() {
            edit.read_version = edit.fields.get("version").and_then(Value::as_i64);
            unknown::remove_read_only(&mut edit.fields, &READ_ONLY)?;
        }
        edit.currency = edit.fields.remove("currency");
        if kind != EditKind::Create {
            edit.remove = take(&mut edit.fields, "remove_variants")?.unwrap_or_default();
        }
        if matches!(kind, EditKind::Patch | EditKind::Put) {
            edit.remove_images = take(&mut edit.fields, "remove_images")?.unwrap_or_default();
        }
        let flat: Object = FLAT_FIELDS
            .iter()
            .filter_map(|name| edit.fields.remove_entry(*name))
            .collect();
        match (edit.fields.remove("variants"), flat.keys().next()) {
            (None | Some(Value::Null), None) => {}
            (None | Some(Value::Null), Some(_)) => {
                edit.is_flat = true;
                edit.variants = vec![VariantEdit::parse(flat, String::new(), kind)?];
            }
            (Some(_), Some(name)) => {
                let message = "belongs to a variant: move it into `variants`";
                return Err(FieldError::new(format!("/{name}"), message).into());
            }
            (Some(variants), None) => edit.variants = parse_variants(variants, kind)?,
        }
        Ok(edit)
    }

    /// Reads the document of one stored variant.
    ///
    /// # Errors
    /// Those of [`ProductEdit::parse`].
    pub fn of_variant(id: Uuid, document: Value, kind: EditKind) -> Result<Self, CatalogError> {
        let mut fields = into_object(document)?;
        let currency = fields.remove("currency");
        let variant = VariantEdit {
            id: Some(id),
            ..VariantEdit::parse(fields, String::new(), kind)?
        };
        Ok(Self {
            currency,
            variants: vec![variant],
            subject: Some(id),
            ..Self::empty(kind)
        })
    }

    /// Creates the edit that removes one variant.
    pub fn removing(id: Uuid) -> Self {
        Self {
            remove: vec![id],
            subject: Some(id),
            ..Self::empty(EditKind::Patch)
        }
    }

    fn empty(kind: EditKind) -> Self {
        Self {
            kind,
            fields: Object::new(),
            read_version: None,
            currency: None,
            variants: Vec::new(),
            is_flat: false,
            remove: Vec::new(),
            remove_images: Vec::new(),
            subject: None,
            force: false,
        }
    }

    /// Iterates over the `stock` of each variant that has one, with the variant's
    /// [pointer](VariantInput::pointer). The catalog does not look into it.
    pub fn stocks(&self) -> impl Iterator<Item = (&str, &Value)> {
        let variants = self.variants.iter();
        variants.filter_map(|variant| Some((&*variant.pointer, variant.stock.as_ref()?)))
    }

    /// Lists the images that the document deletes, each once. The caller must delete them before it
    /// applies the document, in the same transaction.
    ///
    /// # Errors
    /// [`CatalogError::Invalid`] if the product lacks one of them.
    pub fn removed_images(&self, product: &Product) -> Result<Vec<Uuid>, CatalogError> {
        let stored = product.images.iter().map(|image| image.id);
        let removed: Vec<_> = stored
            .filter(|id| self.remove_images.contains(id))
            .collect();
        let mut named = self.remove_images.iter();
        if let Some(at) = named.position(|id| !removed.contains(id)) {
            let message = "must be the id of one of this product's images";
            return Err(FieldError::new(format!("/remove_images/{at}"), message).into());
        }
        Ok(removed)
    }

    /// Whether the document has entries for markets, so that it needs [`ProductEdit::apply_in`].
    pub fn names_markets(&self) -> bool {
        self.variants
            .iter()
            .any(|variant| variant.fields.contains_key("markets"))
    }

    /// Whether the document has translations, so that it needs [`ProductEdit::apply_in`].
    pub fn names_locales(&self) -> bool {
        self.fields.contains_key("translations")
    }

    /// Like [`ProductEdit::apply_in`], for a document that names no market and no locale.
    ///
    /// # Errors
    /// Those of [`ProductEdit::apply_in`].
    pub fn apply(
        &self,
        current: Option<&Product>,
        precondition: &Precondition,
        now: Timestamp,
    ) -> Result<ProductInput, CatalogError> {
        self.apply_in(
            &Markets::default(),
            &BTreeSet::new(),
            current,
            precondition,
            now,
        )
    }

    /// Applies the document to a stored product, or creates one from it, in a shop with these
    /// `markets` and `locales`.
    ///
    /// `precondition` guards the product's own fields, and each variant that the document writes or
    /// removes without its `version`. `now` decides whether a stored sale has ended.
    ///
    /// # Errors
    /// [`CatalogError::Changed`], [`CatalogError::Invalid`], [`CatalogError::NotFound`] if the
    /// variant of [`ProductEdit::of_variant`] is gone, or [`CatalogError::Unreadable`] unless the
    /// document overwrites all unreadable fields.
    pub fn apply_in(
        &self,
        markets: &Markets,
        locales: &BTreeSet<String>,
        current: Option<&Product>,
        precondition: &Precondition,
        now: Timestamp,
    ) -> Result<ProductInput, CatalogError> {
        let mut errors = Vec::new();
        let mut input = current.map(Product::to_input).unwrap_or_default();
        if let Some(product) = current {
            let edited = match self.subject {
                Some(id) => product.variant(id).ok_or(CatalogError::NotFound)?.edited,
                None => product.edited,
            };
            precondition.check_edit(product, edited)?;
        }
        match self.currency.as_ref().map(json::from_value) {
            Some(Ok(code)) => input.currency = code,
            Some(Err(_)) => reject(&mut errors, "/currency", "must be a string"),
            None => {}
        }
        if current.is_none() || !self.fields.is_empty() || self.kind == EditKind::CompleteLine {
            input.fields = self.product_fields(locales, current, precondition, &mut errors);
        }
        // A public page lacks the values of disabled variants, which must keep their places.
        if let Some(product) = current.filter(|_| self.fields.contains_key("options"))
            && input.fields.options == product.shown_to(Audience::Public).summary().options
        {
            input.fields.options.clone_from(&product.fields.options);
        }
        // A new product without `variants` is flat, and lacks its `sku`.
        let missing = VariantEdit::parse(Object::new(), String::new(), self.kind)?;
        let edits = match &self.variants[..] {
            [] if current.is_none() => std::slice::from_ref(&missing),
            edits => edits,
        };
        let earlier_errors = errors.len();
        let stored = self.find_variants(edits, current, &mut errors);
        if errors.len() > earlier_errors {
            // A variant that was not found would count as new, and get misleading errors for all
            // its missing fields.
            errors.truncate(MAX_ERRORS);
            return Err(CatalogError::Invalid(errors));
        }
        if let Some(product) = current {
            self.check_repairs(product, edits, &stored)?;
            self.remove_variants(product, precondition, &mut input, &mut errors)?;
        }
        let inherited = current.map(Product::inherited_entries).unwrap_or_default();
        let mut changed = HashMap::new();
        for (edit, stored) in edits.iter().zip(stored) {
            if errors.len() >= MAX_ERRORS {
                break;
            }
            let mut fields =
                self.variant_fields(edit, current, stored, now, &mut input, &mut errors);
            if let Some(sent) = edit.fields.get("markets") {
                let found = markets::apply(&mut fields.markets, sent, markets, self.kind, now);
                errors.extend(found.into_iter().map(|error| error.within(&edit.pointer)));
            }
            // A line with an id restores a variant from an export.
            if stored.is_none() && edit.id.is_none() {
                let sent = edit.fields.get("markets");
                markets::inherit(&mut fields.markets, &inherited, sent, self.kind);
            }
            let variant = VariantInput {
                id: stored.map(|variant| variant.id),
                fields,
                pointer: Some(edit.pointer.clone()),
                precondition: edit
                    .version
                    .map_or_else(|| precondition.clone(), Precondition::Version),
            };
            // Two clients that raise a price by one compute the same result. The second must fail,
            // although it would change nothing.
            if let Some((product, stored)) = current.zip(stored)
                && edit.fields.keys().any(|name| name != "sku")
            {
                variant.precondition.check_edit(product, stored.edited)?;
            }
            match variant.id {
                Some(id) => drop(changed.insert(id, variant)),
                None => input.variants.push(variant),
            }
        }
        for variant in &mut input.variants {
            if let Some(new) = variant.id.and_then(|id| changed.remove(&id)) {
                *variant = new;
            }
        }
        if !errors.is_empty() && errors.len() < MAX_ERRORS {
            // The mistyped fields have placeholders by now, so this finds the errors of the others.
            errors.extend(input.check(current));
        }
        FieldError::none_in(errors).map(|()| input)
    }

    /// Returns the product's own fields after the edit. `precondition` has been checked.
    fn product_fields(
        &self,
        locales: &BTreeSet<String>,
        current: Option<&Product>,
        precondition: &Precondition,
        errors: &mut Vec<FieldError>,
    ) -> ProductFields {
        let stored = current.map(|product| &product.fields);
        let has_read_stored = current.is_some_and(|product| {
            let since_last_edit = product.edited.version..=product.revision.version;
            *precondition != Precondition::Any
                || self
                    .read_version
                    .is_some_and(|version| since_last_edit.contains(&version))
        });
        let mut sent = Cow::Borrowed(&self.fields);
        if let Some(stored) = stored {
            let markup = stored.description_html.as_deref();
            match description::outdated_form(&stored.description, markup, &sent, has_read_stored) {
                Ok(Some(outdated)) => drop(sent.to_mut().remove(outdated)),
                Ok(None) => {}
                Err(error) => errors.push(error),
            }
        }
        if self.names_locales() {
            sent.to_mut().remove("translations");
        }
        let mut fields = fields::of_product(stored, &sent, self.kind, errors);
        if let Some(translations) = self.fields.get("translations") {
            // The hashes must be those of the sanitized originals. Their errors are reported when
            // the whole input is checked.
            let mut sanitized = fields.clone();
            sanitized.check(&mut Vec::new(), stored);
            let edit = TranslationsEdit {
                owner: TextOwner::Product,
                originals: sanitized.originals(),
                locales,
                kind: self.kind,
                has_read_stored,
            };
            errors.extend(edit.apply(&mut fields.translations, translations));
        }
        fields
    }

    /// Finds the stored variant of each edit, by its id or else by its SKU; `None` for a new one.
    fn find_variants<'a>(
        &self,
        edits: &[VariantEdit],
        current: Option<&'a Product>,
        errors: &mut Vec<FieldError>,
    ) -> Vec<Option<&'a Variant>> {
        let stored = current.map_or(&[][..], |product| &product.variants);
        let by_id: HashMap<Uuid, &Variant> = stored.iter().map(|old| (old.id, old)).collect();
        let mut taken: HashSet<Uuid> = self.remove.iter().copied().collect();
        let named: HashSet<Uuid> = edits.iter().filter_map(|edit| edit.id).collect();
        // A variant that is renamed or removed leaves its SKU to a new one.
        let by_sku: HashMap<&str, &Variant> = stored
            .iter()
            .filter(|old| !named.contains(&old.id) && !taken.contains(&old.id))
            .map(|old| (&*old.fields.sku, old))
            .collect();
        let mut find = |edit: &VariantEdit| {
            let mut fail = |field, message| {
                reject(errors, &format!("{}/{field}", edit.pointer), message);
            };
            let sku = edit.fields.get("sku").and_then(Value::as_str);
            let sku = sku.map(|sku| normalize_sku(sku.to_owned()));
            let with_id = edit.id.and_then(|id| by_id.get(&id));
            let with_sku = sku.as_deref().and_then(|sku| by_sku.get(sku));
            let mut found = with_id.or(with_sku).copied();
            if edit.id.is_some() && with_id.is_none() && !self.kind.is_line() {
                fail("id", "must be the id of one of this product's variants");
            } else if found.is_none() && edit.version.is_some() {
                // A stale copy must not bring back a variant that was renamed or removed.
                fail(
                    "version",
                    "must be omitted for a new variant: no variant of this product has this SKU",
                );
            } else if self.is_flat && found.is_none() && current.is_some() {
                match stored {
                    // In a file, a typo in the SKU must not rename a variant.
                    [only] if sku.is_none() || !self.kind.is_line() => found = Some(only),
                    _ => fail(
                        "sku",
                        "must be the SKU of one of this product's variants; to add one, list it in `variants`",
                    ),
                }
            }
            if found.is_some_and(|variant| !taken.insert(variant.id)) {
                let field = if with_id.is_some() { "id" } else { "sku" };
                fail(field, "must not name a variant twice");
            }
            found
        };
        edits.iter().map(&mut find).collect()
    }

    /// Checks that the document overwrites all unreadable fields, so that no placeholder is ever
    /// stored.
    fn check_repairs(
        &self,
        product: &Product,
        edits: &[VariantEdit],
        stored: &[Option<&Variant>],
    ) -> Result<(), CatalogError> {
        let overwrites = |fields: &Object, name: &str| match self.kind {
            // Naming one market or locale must not discard the others, which may still be recovered
            // from the damaged text.
            _ if matches!(name, "markets" | "translations") => {
                fields.get(name).is_some_and(Value::is_null)
            }
            EditKind::CompleteLine => true,
            EditKind::Create | EditKind::Put => fields.contains_key(name),
            // An object would be merged into the placeholder.
            EditKind::Patch | EditKind::Line => {
                fields.get(name).is_some_and(|value| !value.is_object())
            }
        };
        let is_repaired = |path: &String| match path.split('/').collect::<Vec<_>>()[..] {
            [name] => overwrites(&self.fields, name),
            ["variants", id, name] => id.parse::<Uuid>().is_ok_and(|id| {
                let is_it = |found: &Option<&Variant>| found.is_some_and(|old| old.id == id);
                let edit = stored.iter().position(is_it).map(|at| &edits[at]);
                self.remove.contains(&id) || edit.is_some_and(|edit| overwrites(&edit.fields, name))
            }),
            _ => false,
        };
        if !product.unreadable.iter().all(is_repaired) {
            product.check_readable()?;
        }
        Ok(())
    }

    fn remove_variants(
        &self,
        product: &Product,
        precondition: &Precondition,
        input: &mut ProductInput,
        errors: &mut Vec<FieldError>,
    ) -> Result<(), CatalogError> {
        let mut removed: HashSet<Uuid> = self.remove.iter().copied().collect();
        let variants = &mut input.variants;
        variants.retain(|variant| variant.id.is_none_or(|id| !removed.contains(&id)));
        for variant in &product.variants {
            if removed.remove(&variant.id) {
                precondition.check_edit(product, variant.edited)?;
            }
        }
        let unknown = self.remove.iter().position(|id| removed.contains(id));
        if let Some(at) = unknown.filter(|_| !self.kind.is_line()) {
            let message = "must be the id of one of this product's variants";
            reject(errors, &format!("/remove_variants/{at}"), message);
        }
        Ok(())
    }

    /// Applies the edit of one variant, apart from its markets. A `price` that was sent back states
    /// its currency.
    fn variant_fields(
        &self,
        edit: &VariantEdit,
        current: Option<&Product>,
        stored: Option<&Variant>,
        now: Timestamp,
        input: &mut ProductInput,
        errors: &mut Vec<FieldError>,
    ) -> VariantFields {
        let mut found = Vec::new();
        let mut document = edit.fields.clone();
        document.remove("markets");
        if let Some(sent) = document.remove("price") {
            let echo = price::Echo::unchanged(&sent, &document, stored, input.currency.as_deref());
            match echo.filter(|_| self.kind.ignores_read_only()) {
                Some(echo) => input.currency = echo.currency.or(input.currency.take()),
                None => reject(&mut found, "/price", price::READ_ONLY),
            }
        }
        let before = stored.map(|variant| &variant.fields);
        sale::clear_ended_dates(&mut document, before.and_then(|old| old.sale), now);
        let mut fields = fields::of_variant(before, &document, self.kind, &mut found);
        // An image may have been deleted since the document was read.
        if self.kind.ignores_read_only() {
            let images = current.map_or(&[][..], |product| &product.images);
            let is_known = |id: &Uuid| images.iter().any(|image| image.id == *id);
            fields.image_ids.retain(is_known);
        }
        errors.extend(found.into_iter().map(|error| error.within(&edit.pointer)));
        fields
    }
}

impl VariantEdit {
    fn parse(mut fields: Object, pointer: String, kind: EditKind) -> Result<Self, FieldError> {
        unknown::reject_view(&fields).map_err(|error| error.within(&pointer))?;
        if kind.ignores_read_only() {
            unknown::remove_read_only(&mut fields, &READ_ONLY_OF_VARIANT)
                .map_err(|error| error.within(&pointer))?;
        }
        let id = take(&mut fields, "id").map_err(|error| error.within(&pointer))?;
        let version = take(&mut fields, "version").map_err(|error| error.within(&pointer))?;
        Ok(Self {
            id,
            version: version.filter(|_| !kind.is_line()),
            stock: fields.remove("stock").filter(|stock| !stock.is_null()),
            fields,
            pointer,
        })
    }
}

fn parse_variants(variants: Value, kind: EditKind) -> Result<Vec<VariantEdit>, FieldError> {
    let Value::Array(items) = variants else {
        return Err(FieldError::new("/variants", "must be an array"));
    };
    if items.len() > MAX_VARIANTS {
        let message = "must have at most 2,048 items";
        return Err(FieldError::new("/variants", message));
    }
    let parse = |(at, item)| match (item, format!("/variants/{at}")) {
        (Value::Object(fields), pointer) => VariantEdit::parse(fields, pointer, kind),
        (_, pointer) => Err(FieldError::new(pointer, "must be an object")),
    };
    items.into_iter().enumerate().map(parse).collect()
}

fn into_object(document: Value) -> Result<Object, CatalogError> {
    match document {
        Value::Object(fields) => Ok(fields),
        _ => Err(CatalogError::InvalidPatch(
            "it must be a JSON object".to_owned(),
        )),
    }
}

/// Removes a field from an object and converts it. `null` counts as missing.
fn take<T: serde::de::DeserializeOwned>(
    fields: &mut Object,
    name: &str,
) -> Result<Option<T>, FieldError> {
    let value = fields.remove(name).unwrap_or_default();
    json::from_value(&value).map_err(|error| fields::to_error(error).within(&format!("/{name}")))
}

impl ProductInput {
    /// Reads a new product, as the body of a `POST` has it.
    ///
    /// # Errors
    /// Those of [`ProductEdit::parse`] and [`ProductEdit::apply`].
    pub fn from_json(document: Value) -> Result<Self, CatalogError> {
        // Without a stored sale, the time has no effect.
        let now = Timestamp::default();
        ProductEdit::parse(document, EditKind::Create)?.apply(None, &Precondition::Any, now)
    }
}

#[cfg(test)]
mod tests;
