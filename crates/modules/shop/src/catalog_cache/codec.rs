//! Encoding of products and lists in Redis.

use std::sync::Arc;

use bytes::Bytes;
use stanchion_cache::Codec;
use stanchion_catalog::{Revision, Status};
use stanchion_kernel::{Timestamp, Uuid};

use super::{CachedList, CachedProduct, ListKey, body_hash};

pub(super) const PRODUCTS: Codec<Uuid, Option<Arc<CachedProduct>>> = Codec {
    key: |id| id.to_string(),
    write: write_product,
    read: read_product,
};

pub(super) const LISTS: Codec<ListKey, Arc<CachedList>> = Codec {
    // The text contains all fields, also those that are added later.
    key: |key| format!("{key:?}"),
    write: |list| list.json.to_vec(),
    read: |json| Some(CachedList::new(json.clone())),
};

/// Size of the status, the flag for private attributes, the version and the time.
const HEADER: usize = 2 + 8 + 8;

/// Writes the header and the JSON. A missing product is empty.
fn write_product(product: &Option<Arc<CachedProduct>>) -> Vec<u8> {
    let Some(product) = product else {
        return Vec::new();
    };
    let status = Status::ALL
        .iter()
        .position(|status| *status == product.status);
    let status = status.and_then(|at| u8::try_from(at).ok());
    let mut bytes = Vec::with_capacity(HEADER + product.json.len());
    bytes.push(status.unwrap_or(u8::MAX));
    bytes.push(product.has_private_fields.into());
    bytes.extend_from_slice(&product.revision.version.to_le_bytes());
    bytes.extend_from_slice(&product.revision.updated_at.as_micros().to_le_bytes());
    bytes.extend_from_slice(&product.json);
    bytes
}

fn read_product(bytes: &Bytes) -> Option<Option<Arc<CachedProduct>>> {
    let Some((status, rest)) = bytes.split_first() else {
        return Some(None);
    };
    let (private, rest) = rest.split_first()?;
    let (version, rest) = rest.split_first_chunk()?;
    let updated_at = rest.first_chunk()?;
    let product = CachedProduct {
        revision: Revision {
            version: i64::from_le_bytes(*version),
            updated_at: Timestamp::from_micros(i64::from_le_bytes(*updated_at)),
        },
        status: *Status::ALL.get(usize::from(*status))?,
        has_private_fields: *private != 0,
        json: bytes.slice(HEADER..),
        hash: body_hash(&bytes[HEADER..]),
    };
    Some(Some(Arc::new(product)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_product_is_read_as_it_was_written() {
        for status in Status::ALL {
            let product = CachedProduct {
                json: Bytes::from_static(b"{}"),
                hash: body_hash(b"{}"),
                revision: Revision {
                    version: 7,
                    updated_at: Timestamp::from_micros(8),
                },
                status,
                has_private_fields: status == Status::Active,
            };
            let written = write_product(&Some(Arc::new(product.clone())));
            let read = read_product(&written.into()).flatten().unwrap();
            assert_eq!(*read, product);
        }
        assert!(
            read_product(&write_product(&None).into())
                .unwrap()
                .is_none()
        );
        assert!(read_product(&Bytes::from_static(&[0; HEADER - 1])).is_none());
    }
}
