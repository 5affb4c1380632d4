//! The fields of the index, and the documents of variants.

use std::sync::LazyLock;

use stanchion_kernel::Uuid;
use tantivy::schema::{
    FAST, Field, IndexRecordOption, STORED, Schema, TextFieldIndexing, TextOptions,
};
use tantivy::{TantivyDocument, Term};
use unicode_normalization::UnicodeNormalization as _;

use crate::model::Variant;
use crate::terms::{Analyzer, whole};

/// Version of the schema and of the terms. Increase it with each change of either, so that servers build a new index.
pub(crate) const FORMAT: u32 = 5;

pub(crate) static FIELDS: LazyLock<Fields> = LazyLock::new(Fields::new);

/// Names of the numeric columns, in the order of [`numbers`].
pub(crate) const NUMBERS: [&str; 7] = [
    "id_high",
    "id_low",
    "group",
    "sku",
    "price",
    "position",
    "name_length",
];
/// Value of the column `sku` for a variant whose availability is not looked up. A column of its own would enlarge every row.
pub(crate) const ALWAYS_AVAILABLE: u64 = 0;
pub(crate) const VALUES: &str = "values";
pub(crate) const NAME_KEY: &str = "name_key";

pub(crate) struct Fields {
    pub(crate) schema: Schema,
    /// Terms of the name, the SKU and the barcode.
    pub(crate) name: Field,
    /// Terms of the description, the categories and the attributes.
    pub(crate) body: Field,
    /// Each [`Tag`].
    pub(crate) tags: Field,
    /// `name:value` for each attribute value, and `:name` for each category.
    values: Field,
    pub(crate) item: Field,
    name_key: Field,
    numbers: [Field; NUMBERS.len()],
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
            body: builder.add_text_field("body", indexed("whitespace")),
            tags: builder.add_text_field("tags", indexed("raw")),
            values: builder.add_text_field(VALUES, FAST),
            // Text is read at once, while tantivy reads a field of bytes one byte at a time.
            item: builder.add_text_field("item", STORED),
            name_key: builder.add_text_field(NAME_KEY, FAST),
            numbers: NUMBERS.map(|name| builder.add_u64_field(name, FAST)),
            schema: builder.build(),
        }
    }
}

/// A property of a variant that is looked up as a whole. The number is the first byte of its term.
#[derive(Clone, Copy)]
pub(crate) enum Tag {
    Id = b'i' as isize,
    Slug = b'g' as isize,
    Sku = b'k' as isize,
    Status = b's' as isize,
    /// `true` or `false`.
    HasImage = b'p' as isize,
    /// The words of the name.
    Name = b'n' as isize,
    /// The words of the SKU or of the barcode.
    Code = b'c' as isize,
    /// The [`value_key`] of an attribute or a category.
    Value = b'v' as isize,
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

/// Returns the folded `name:value` of an attribute, or `:name` of a category. Categories that differ in case are different ones.
pub(crate) fn value_key(name: &str, value: &str) -> String {
    match name {
        "" => format!(":{value}"),
        _ => format!("{}:{}", fold_value(name), fold_value(value)),
    }
}

/// Hashes a SKU or a slug. The result is stored, so the function must not change.
pub(crate) fn hash(text: &str) -> u64 {
    let hash = blake3::hash(text.as_bytes());
    u64::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at]))
}

pub(crate) fn id_text(id: Uuid) -> String {
    id.simple().to_string()
}

/// Creates the documents of the variants of a slug, or of one product without a slug.
pub(crate) fn documents(
    analyzer: &Analyzer,
    slug: Option<&str>,
    variants: &[Variant],
) -> Vec<TantivyDocument> {
    let mut documents = Vec::with_capacity(variants.len());
    // Variants usually share their longest text, so it is analyzed once.
    for similar in variants.chunk_by(|one, other| one.description == other.description) {
        let description = analyzer.body_terms(&similar[0].description);
        for variant in similar {
            let mut document = document(analyzer, slug, variant);
            document.add_text(FIELDS.body, &description);
            documents.push(document);
        }
    }
    documents
}

fn document(analyzer: &Analyzer, slug: Option<&str>, variant: &Variant) -> TantivyDocument {
    let fields = &*FIELDS;
    let id = id_text(variant.id);
    let mut document = TantivyDocument::new();
    let mut tag = |tag: Tag, value: &str| document.add_text(fields.tags, tag.text(value));
    let codes = || variant.barcode.iter().chain([&variant.sku]);
    tag(Tag::Id, &id);
    tag(Tag::Sku, &variant.sku);
    tag(Tag::Status, &variant.status);
    tag(Tag::HasImage, &variant.has_image.to_string());
    tag(Tag::Name, &whole(&variant.name));
    codes().for_each(|code| tag(Tag::Code, &whole(code)));
    slug.into_iter().for_each(|slug| tag(Tag::Slug, slug));
    let [name, weak] = analyzer.name_terms(&variant.name, codes());
    document.add_text(fields.name, name);
    document.add_text(fields.body, weak);
    for category in &variant.categories {
        document.add_text(fields.body, analyzer.body_terms(category));
        document.add_text(fields.values, format!(":{category}"));
        document.add_text(fields.tags, Tag::value("", category));
    }
    for attribute in &variant.attributes {
        if attribute.is_text {
            document.add_text(fields.body, analyzer.body_terms(&attribute.value));
        }
        let value = format!("{}:{}", attribute.name, attribute.value);
        document.add_text(fields.values, value);
        document.add_text(fields.tags, Tag::value(&attribute.name, &attribute.value));
    }
    document.add_text(fields.name_key, &variant.name_key);
    document.add_text(fields.item, &variant.item);
    let group = hash(&slug.map_or_else(|| Tag::Id.text(&id), |slug| Tag::Slug.text(slug)));
    for (field, number) in fields.numbers.into_iter().zip(numbers(variant, group)) {
        document.add_u64(field, number);
    }
    document
}

fn numbers(variant: &Variant, group: u64) -> [u64; NUMBERS.len()] {
    let (id_high, id_low) = variant.id.as_u64_pair();
    [
        id_high,
        id_low,
        group,
        if variant.is_always_available {
            ALWAYS_AVAILABLE
        } else {
            hash(&variant.sku)
        },
        variant.price.cast_unsigned(),
        variant.position.cast_unsigned(),
        variant.name.chars().count() as u64,
    ]
}
