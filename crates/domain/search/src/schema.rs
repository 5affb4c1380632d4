//! The fields of the index, and the documents of variants.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use stanchion_kernel::Uuid;
use tantivy::schema::{
    FAST, Field, IndexRecordOption, STORED, Schema, TextFieldIndexing, TextOptions,
};
use tantivy::{TantivyDocument, Term};
use unicode_normalization::UnicodeNormalization as _;

use crate::model::{Attribute, Product, Variant};
use crate::terms::{Analyzer, Language, whole};

/// Version of the schema and of the terms. Increase it with each change of either, so that servers
/// build a new index.
pub(crate) const FORMAT: u32 = 12;
/// Largest size of the terms that the documents of one product repeat, in bytes. Without it, a few
/// megabytes of attributes and 2,048 variants would need gigabytes.
const MAX_REPEATED_BYTES: usize = 128 << 20;
/// The attributes in which imports store a shop's tags and Shopify's standard category. Both often
/// name other types of product, as in `jeans and a nice top` and "Table & Bar Stools".
const MARKETING_TAGS: [&str; 2] = ["tags", "product_category"];

pub(crate) static FIELDS: LazyLock<Fields> = LazyLock::new(Fields::new);

/// Names of the numeric columns, in the order of [`numbers`].
pub(crate) const NUMBERS: [&str; 7] = [
    "id_high",
    "id_low",
    "sku",
    "price",
    "is_first",
    "name_length",
    "main_category",
];
/// Names of the numeric columns that only markets read, in the order of [`market_numbers`].
pub(crate) const MARKET_NUMBERS: [&str; 3] = ["regular_price", "is_disabled", "has_image"];
/// Value of the column `sku` for a variant whose availability is not looked up. A column of its own
/// would enlarge every row.
pub(crate) const ALWAYS_AVAILABLE: u64 = 0;
pub(crate) const VALUES: &str = "values";
pub(crate) const OWN_PRICES: &str = "own_prices";
pub(crate) const NAME_KEY: &str = "name_key";

pub(crate) struct Fields {
    pub(crate) schema: Schema,
    /// Terms of the name, the SKU and the barcode.
    pub(crate) name: Field,
    /// Terms of the name's head, the word that says what the product is.
    pub(crate) head: Field,
    /// Terms of the categories, the options and the attributes.
    pub(crate) labels: Field,
    /// Terms and heads of the labels other than [`MARKETING_TAGS`]. They are repeated here, so that
    /// most words need only one lookup.
    pub(crate) trusted_labels: Field,
    /// Terms of the product's and the variant's description.
    pub(crate) description: Field,
    /// Each [`Tag`].
    pub(crate) tags: Field,
    /// `name:value` for each attribute value, and `:key` for each category.
    values: Field,
    /// [`Product::item`], which only the first document of a product has.
    pub(crate) product_item: Field,
    pub(crate) variant_item: Field,
    name_key: Field,
    numbers: [Field; NUMBERS.len()],
    market_numbers: [Field; MARKET_NUMBERS.len()],
    /// A text for each of [`Variant::own_prices`]. Many variants have the same prices, and a column
    /// stores each text only once.
    own_prices: Field,
}

impl Fields {
    fn new() -> Self {
        // Neither frequencies nor lengths are stored, because the ranking does not use them.
        let indexed = |tokenizer| {
            let indexing = TextFieldIndexing::default()
                .set_tokenizer(tokenizer)
                .set_fieldnorms(false)
                .set_index_option(IndexRecordOption::Basic);
            TextOptions::default().set_indexing_options(indexing)
        };
        let mut builder = Schema::builder();
        Self {
            name: builder.add_text_field("name", indexed("whitespace")),
            head: builder.add_text_field("head", indexed("whitespace")),
            labels: builder.add_text_field("labels", indexed("whitespace")),
            trusted_labels: builder.add_text_field("trusted_labels", indexed("whitespace")),
            description: builder.add_text_field("description", indexed("whitespace")),
            tags: builder.add_text_field("tags", indexed("raw")),
            values: builder.add_text_field(VALUES, FAST),
            // Text is read at once, while tantivy reads a field of bytes one byte at a time.
            product_item: builder.add_text_field("product_item", STORED),
            variant_item: builder.add_text_field("variant_item", STORED),
            name_key: builder.add_text_field(NAME_KEY, FAST),
            numbers: NUMBERS.map(|name| builder.add_u64_field(name, FAST)),
            market_numbers: MARKET_NUMBERS.map(|name| builder.add_u64_field(name, FAST)),
            own_prices: builder.add_text_field(OWN_PRICES, FAST),
            schema: builder.build(),
        }
    }
}

/// A property of a variant that is looked up as a whole. The number is the first byte of its term.
#[derive(Clone, Copy)]
pub(crate) enum Tag {
    /// The id of its product.
    Id = b'i' as isize,
    Slug = b'g' as isize,
    Sku = b'k' as isize,
    Status = b's' as isize,
    /// `true` or `false`.
    HasImage = b'p' as isize,
    /// `true` or `false`.
    OnSale = b'o' as isize,
    /// The words of the name.
    Name = b'n' as isize,
    /// The words of the SKU or of the barcode.
    Code = b'c' as isize,
    /// The [`value_key`] of an attribute or a category.
    Value = b'v' as isize,
    /// The [`SharedTexts::stamp`] of a category or a value.
    Stamp = b'h' as isize,
}

impl Tag {
    pub(crate) fn text(self, value: &str) -> String {
        format!("{}{value}", char::from(self as u8))
    }

    pub(crate) fn value(name: &str, value: &str) -> String {
        Self::Value.text(&value_key(name, value))
    }

    pub(crate) fn term(self, value: &str) -> Term {
        Term::from_field_text(FIELDS.tags, &self.text(value))
    }
}

/// Returns the same text for the spellings of a name or a value that shoppers do not tell apart.
pub(crate) fn fold_value(text: &str) -> String {
    match text.trim() {
        text if text.is_ascii() => text.to_ascii_lowercase(),
        text => text.to_lowercase().nfc().collect(),
    }
}

/// Returns the folded `name:value` of an attribute, or `:key` of a category. Categories that differ
/// in case are different ones.
pub(crate) fn value_key(name: &str, value: &str) -> String {
    match name {
        "" => format!(":{value}"),
        _ => format!("{}:{}", fold_value(name), fold_value(value)),
    }
}

/// Hashes a SKU or a category. The result is stored, so the function must not change.
pub(crate) fn hash(text: &str) -> u64 {
    let hash = blake3::hash(text.as_bytes());
    u64::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at]))
}

pub(crate) fn category_hash(key: &str) -> u32 {
    (hash(key) >> 32) as u32
}

pub(crate) fn id_text(id: Uuid) -> String {
    id.simple().to_string()
}

/// The texts that many products are found by, and that change without them.
#[derive(Default)]
pub(crate) struct SharedTexts {
    /// The names of each category's ancestors and its own, such as `Men/Tops`, by its key.
    pub(crate) category_paths: BTreeMap<String, String>,
    /// The translations of values, by [`value_key`]; `None` in an index that never has any, which
    /// saves their stamps.
    pub(crate) value_labels: Option<BTreeMap<String, String>>,
}

impl SharedTexts {
    /// Finds the text for a [`value_key`].
    fn get<'a>(&'a self, key: &'a str) -> Option<&'a str> {
        match key.strip_prefix(':') {
            Some(category) => Some(self.category_path(category)),
            None => self.value_labels.as_ref()?.get(key).map(String::as_str),
        }
    }

    /// A product can arrive before its new category, whose path is usually its key.
    fn category_path<'a>(&'a self, key: &'a str) -> &'a str {
        self.category_paths.get(key).map_or(key, String::as_str)
    }

    /// Records which text a product was indexed with for a [`value_key`]. The index itself thus
    /// knows what a rename has made outdated, even after a restart.
    fn stamp(&self, key: &str) -> String {
        format!("{key} {:x}", self.get(key).map_or(0, hash))
    }

    pub(crate) fn is_current(&self, stamp: &str) -> bool {
        stamp
            .rsplit_once(' ')
            .is_some_and(|(key, _)| self.stamp(key) == stamp)
    }
}

/// Texts of a document, each with its field.
type Texts = Vec<(Field, String)>;

/// Creates a document for each variant of a product.
pub(crate) fn documents(
    analyzer: &Analyzer,
    shared: &SharedTexts,
    product: &Product,
) -> Vec<TantivyDocument> {
    let mut common = product_texts(analyzer, shared, product);
    let mut room = MAX_REPEATED_BYTES / product.variants.len().max(1);
    common.retain(|(_, text)| {
        let fits = text.len() <= room;
        if fits {
            room -= text.len();
        }
        fits
    });
    let document = |(position, variant): (usize, &Variant)| {
        let mut document = TantivyDocument::new();
        for (field, text) in common
            .iter()
            .chain(&variant_texts(analyzer, shared, variant))
        {
            document.add_text(*field, text);
        }
        let is_first = position == 0;
        if is_first {
            document.add_text(FIELDS.product_item, &product.item);
        }
        document.add_text(FIELDS.variant_item, &variant.item);
        let numbers = numbers(product, variant, is_first);
        for (field, number) in FIELDS.numbers.into_iter().zip(numbers) {
            document.add_u64(field, number);
        }
        for (field, number) in FIELDS
            .market_numbers
            .into_iter()
            .zip(market_numbers(variant))
        {
            document.add_u64(field, number);
        }
        document
    };
    product.variants.iter().enumerate().map(document).collect()
}

/// Analyzes the fields that all variants have in common. The most important ones come first.
fn product_texts(analyzer: &Analyzer, shared: &SharedTexts, product: &Product) -> Texts {
    let fields = &*FIELDS;
    let has_image = product.has_image.to_string();
    let [name, head, weak] = analyzer.name_terms(&product.name);
    let mut texts = vec![
        (fields.tags, Tag::Id.text(&id_text(product.id))),
        (fields.tags, Tag::Slug.text(&product.slug)),
        (fields.tags, Tag::HasImage.text(&has_image)),
        (fields.tags, Tag::Name.text(&whole(&product.name))),
        (fields.name_key, product.name_key.clone()),
        (fields.name, name),
        (fields.head, head),
        (fields.trusted_labels, weak.clone()),
        (fields.labels, weak),
    ];
    if let Some(original) = &product.original_name {
        // The rules of German would find a `Ring` in the English "Spring".
        let terms = Analyzer::new(Language::NONE).body_terms(original);
        texts.push((fields.labels, terms));
    }
    for category in &product.categories {
        texts.push((fields.values, format!(":{category}")));
        texts.push((fields.tags, Tag::value("", category)));
        let stamp = shared.stamp(&value_key("", category));
        texts.push((fields.tags, Tag::Stamp.text(&stamp)));
    }
    for category in &product.categories {
        add_trusted_label(&mut texts, analyzer, shared.category_path(category));
    }
    add_attributes(&mut texts, analyzer, shared, &product.attributes);
    texts.push((
        fields.description,
        analyzer.body_terms(&product.description),
    ));
    texts
}

fn variant_texts(analyzer: &Analyzer, shared: &SharedTexts, variant: &Variant) -> Texts {
    let fields = &*FIELDS;
    let mut texts = vec![
        (fields.tags, Tag::Sku.text(&variant.sku)),
        (fields.tags, Tag::Status.text(&variant.status)),
        (
            fields.tags,
            Tag::OnSale.text(&variant.is_on_sale.to_string()),
        ),
        (
            fields.description,
            analyzer.body_terms(&variant.description),
        ),
    ];
    for code in variant.barcode.iter().chain([&variant.sku]) {
        texts.push((fields.tags, Tag::Code.text(&whole(code))));
        texts.push((fields.name, analyzer.code_terms(code)));
    }
    add_attributes(&mut texts, analyzer, shared, &variant.attributes);
    for (market, own) in &variant.own_prices {
        texts.push((fields.own_prices, own.encode(market)));
    }
    texts
}

fn add_attributes(
    texts: &mut Texts,
    analyzer: &Analyzer,
    shared: &SharedTexts,
    attributes: &[Attribute],
) {
    for attribute in attributes {
        let Attribute { name, value, .. } = attribute;
        texts.push((FIELDS.values, format!("{name}:{value}")));
        texts.push((FIELDS.tags, Tag::value(name, value)));
        if !attribute.is_text {
            continue;
        }
        add_value_terms(texts, analyzer, name, value);
        if let Some(labels) = &shared.value_labels {
            let key = value_key(name, value);
            texts.push((FIELDS.tags, Tag::Stamp.text(&shared.stamp(&key))));
            if let Some(label) = labels.get(&key) {
                add_value_terms(texts, analyzer, name, label);
            }
        }
    }
}

fn add_value_terms(texts: &mut Texts, analyzer: &Analyzer, name: &str, value: &str) {
    if MARKETING_TAGS
        .iter()
        .any(|tags| tags.eq_ignore_ascii_case(name))
    {
        texts.push((FIELDS.labels, analyzer.tag_terms(value)));
        texts.push((FIELDS.head, analyzer.label_head_terms(value).join(" ")));
    } else {
        add_trusted_label(texts, analyzer, value);
    }
}

fn add_trusted_label(texts: &mut Texts, analyzer: &Analyzer, label: &str) {
    let terms = analyzer.body_terms(label);
    let head = analyzer.label_head_terms(label).join(" ");
    let both = format!("{terms} {head}");
    texts.push((FIELDS.labels, terms));
    texts.push((FIELDS.head, head));
    texts.push((FIELDS.trusted_labels, both));
}

fn market_numbers(variant: &Variant) -> [u64; MARKET_NUMBERS.len()] {
    [
        variant.regular_price.cast_unsigned(),
        variant.is_disabled.into(),
        variant.has_image.into(),
    ]
}

fn numbers(product: &Product, variant: &Variant, is_first: bool) -> [u64; NUMBERS.len()] {
    let (id_high, id_low) = product.id.as_u64_pair();
    [
        id_high,
        id_low,
        if variant.is_always_available {
            ALWAYS_AVAILABLE
        } else {
            hash(&variant.sku)
        },
        variant.price.cast_unsigned(),
        is_first.into(),
        product.name.chars().count() as u64,
        product
            .categories
            .first()
            .map_or(0, |key| category_hash(key).into()),
    ]
}
