use std::collections::HashSet;
use std::io;

use serde_json::Value;

use super::line::SkuLine;
use crate::shop_file::Variant;

/// Largest number of lines in a batch. Other writers wait for its transaction, and a limit check fails after one second.
/// Smaller batches are slower, because each commit writes most of the same index pages again.
const MAX_LINES: usize = 1_000;
/// Largest size of the lines in a batch, because long descriptions take longer to write.
const MAX_BYTES: usize = 1024 * 1024;
/// Largest memory of a batch. It exceeds the other bounds only because the variants of a product stay together, and each has a copy of
/// the product's fields and images.
const MAX_MEMORY: usize = 48 << 20;
/// Memory of a field or an item of JSON, without its text.
const VALUE_BYTES: usize = 64;

/// Lines with different SKUs that are written together.
#[derive(Default)]
pub(super) struct Batch {
    lines: Vec<SkuLine>,
    /// Lines with the SKU of an earlier line. They are written only if the earlier lines have errors.
    repeated: Vec<SkuLine>,
    /// Variants of a shop file, instead of lines.
    pub(super) variants: Vec<Variant>,
    skus: HashSet<String>,
    bytes: usize,
    /// Approximate memory of the variants.
    memory: usize,
}

impl Batch {
    /// Whether the batch contains this SKU.
    pub(super) fn contains(&self, sku: &str) -> bool {
        self.skus.contains(sku)
    }

    pub(super) fn add(&mut self, line: SkuLine, is_repeated: bool) {
        self.bytes += line.text.len();
        self.skus.insert(line.sku.clone());
        if is_repeated {
            self.repeated.push(line);
        } else {
            self.lines.push(line);
        }
    }

    pub(super) fn add_variant(&mut self, variant: Variant) {
        let images = variant
            .images
            .iter()
            .map(|image| image.url.len() + image.alt.len());
        let images: usize = images.sum();
        let slots = &variant.identity.slots;
        let options: usize = slots
            .iter()
            .map(|slot| slot.name.len() + slot.value.len())
            .sum();
        let texts = images + options + variant.identity.own_sku.len();
        self.bytes += size(&variant.patch, 0) + texts;
        self.memory += size(&variant.patch, VALUE_BYTES) + slots.len() * VALUE_BYTES + texts;
        self.skus.insert(variant.sku.clone());
        self.variants.push(variant);
    }

    pub(super) fn is_full(&self) -> bool {
        self.lines.len() + self.repeated.len() + self.variants.len() >= MAX_LINES
            || self.bytes >= MAX_BYTES
    }

    /// Whether the batch needs so much memory that no other one should be written at the same time.
    pub(super) fn is_large(&self) -> bool {
        self.memory > MAX_MEMORY / 4
    }

    /// Fails if the last product has made the batch too large.
    pub(super) fn check_memory(&self) -> io::Result<()> {
        let Some(last) = self.variants.last().filter(|_| self.memory > MAX_MEMORY) else {
            return Ok(());
        };
        let reason = format!(
            "the variants of the product in row {} need more than 48 MiB in total: split it into several products",
            last.line
        );
        Err(io::Error::new(io::ErrorKind::FileTooLarge, reason))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.skus.is_empty()
    }

    /// Whether both batches contain the same SKU.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        !self.skus.is_disjoint(&other.skus)
    }

    /// Takes the lines and the repeated lines, and keeps their SKUs.
    pub(super) fn take_lines(&mut self) -> [Vec<SkuLine>; 2] {
        [&mut self.lines, &mut self.repeated].map(std::mem::take)
    }
}

/// Approximate size as JSON, which is cheaper than to serialize the value. Each field and item adds `overhead`.
fn size(value: &Value, overhead: usize) -> usize {
    let part = |value| overhead + size(value, overhead);
    match value {
        Value::Array(items) => items.iter().map(part).sum(),
        Value::Object(fields) => fields
            .iter()
            .map(|field| field.0.len() + part(field.1))
            .sum(),
        other => other.as_str().map_or(8, str::len),
    }
}
