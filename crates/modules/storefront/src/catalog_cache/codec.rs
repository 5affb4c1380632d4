//! Encoding of product pages, slugs and lists in Redis.

use std::sync::Arc;

use bytes::Bytes;
use stanchion_cache::Codec;
use stanchion_catalog::Revision;
use stanchion_kernel::{Timestamp, Uuid};
use stanchion_web::CompressOnce;

use super::{CachedList, CachedProduct, EncodedInputs, ListKey, PageKey, body_hash};

pub(super) const PRODUCTS: Codec<PageKey, Option<Arc<CachedProduct>>> = Codec {
    key: |key| format!("{key:?}"),
    write: write_product,
    read: read_product,
};

/// A slug without a product has an empty value.
pub(super) const SLUGS: Codec<String, Option<Uuid>> = Codec {
    key: String::clone,
    write: |id| id.map_or_else(Vec::new, |id| id.as_bytes().to_vec()),
    read: |bytes| Some(Uuid::from_slice(bytes).ok()),
};

pub(super) const LISTS: Codec<ListKey, Arc<CachedList>> = Codec {
    // The text contains all fields, also those that are added later.
    key: |key| format!("{key:?}"),
    write: |list| list.json.to_vec(),
    read: |json| Some(CachedList::new(json.clone())),
};

/// Size of the two flags, the id, the version, the time, and the lengths of the slug, the category
/// and the views' inputs.
const HEADER: usize = 2 + 16 + 8 + 8 + 3 * 8;

/// Writes the flags and numbers, the slug, the main category, the views' inputs and the JSON. A
/// missing product is empty.
fn write_product(product: &Option<Arc<CachedProduct>>) -> Vec<u8> {
    let Some(product) = product else {
        return Vec::new();
    };
    let category = product.main_category.as_deref().unwrap_or_default();
    let parts = [
        product.slug.as_bytes(),
        category.as_bytes(),
        &product.view_inputs.json[..],
    ];
    let length: usize = parts.iter().map(|part| part.len()).sum();
    let mut bytes = Vec::with_capacity(HEADER + length + product.json.len());
    bytes.push(product.is_public.into());
    bytes.push(product.has_private_parts.into());
    bytes.extend_from_slice(product.id.as_bytes());
    bytes.extend_from_slice(&product.revision.version.to_le_bytes());
    bytes.extend_from_slice(&product.revision.updated_at.as_micros().to_le_bytes());
    for part in parts {
        bytes.extend_from_slice(&(part.len() as u64).to_le_bytes());
        bytes.extend_from_slice(part);
    }
    bytes.extend_from_slice(&product.json);
    bytes
}

fn read_product(bytes: &Bytes) -> Option<Option<Arc<CachedProduct>>> {
    let Some((public, rest)) = bytes.split_first() else {
        return Some(None);
    };
    let (private, rest) = rest.split_first()?;
    let (id, rest) = rest.split_first_chunk()?;
    let (version, rest) = rest.split_first_chunk()?;
    let (updated_at, rest) = rest.split_first_chunk()?;
    let (slug, rest) = read_text(rest)?;
    let (category, rest) = read_text(rest)?;
    let (inputs, json) = read_part(rest)?;
    let product = CachedProduct {
        json: bytes.slice_ref(json),
        hash: body_hash(json),
        view_inputs: EncodedInputs::from_json(bytes.slice_ref(inputs)),
        id: Uuid::from_bytes(*id),
        slug,
        main_category: Some(category).filter(|key| !key.is_empty()),
        revision: Revision {
            version: i64::from_le_bytes(*version),
            updated_at: Timestamp::from_micros(i64::from_le_bytes(*updated_at)),
        },
        is_public: *public != 0,
        has_private_parts: *private != 0,
        compressed: CompressOnce::default(),
    };
    Some(Some(Arc::new(product)))
}

/// Reads a part after its length, and returns the bytes that follow.
fn read_part(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let (length, rest) = bytes.split_first_chunk()?;
    let length = usize::try_from(u64::from_le_bytes(*length)).ok()?;
    rest.split_at_checked(length)
}

fn read_text(bytes: &[u8]) -> Option<(String, &[u8])> {
    let (text, rest) = read_part(bytes)?;
    Some((str::from_utf8(text).ok()?.to_owned(), rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_product_is_read_as_it_was_written() {
        for is_public in [true, false] {
            let product = CachedProduct {
                json: Bytes::from_static(b"{}"),
                hash: body_hash(b"{}"),
                view_inputs: EncodedInputs::from_json(Bytes::from_static(b"[{},{}]")),
                id: Uuid::from_u128(6),
                slug: "größe".to_owned(),
                main_category: is_public.then(|| "Men/Tops".to_owned()),
                revision: Revision {
                    version: 7,
                    updated_at: Timestamp::from_micros(8),
                },
                is_public,
                has_private_parts: !is_public,
                compressed: CompressOnce::default(),
            };
            let written = write_product(&Some(Arc::new(product.clone())));
            let read = read_product(&written.into()).flatten().unwrap();
            assert_eq!(format!("{read:?}"), format!("{product:?}"));
        }
        assert!(
            read_product(&write_product(&None).into())
                .unwrap()
                .is_none()
        );
        assert!(read_product(&Bytes::from_static(&[0; HEADER - 1])).is_none());
    }

    #[test]
    fn a_slug_is_read_as_it_was_written() {
        for id in [Some(Uuid::from_u128(6)), None] {
            assert_eq!((SLUGS.read)(&(SLUGS.write)(&id).into()), Some(id));
        }
    }
}
