//! Positions in lists, which cursors contain.

use serde::{Deserialize, Serialize};
use stanchion_kernel::Uuid;

/// Position of a row in a sort order.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Position {
    /// Value that the list is sorted by.
    pub key: SortKey,
    /// Row, to order products with equal keys.
    pub row: RowKey,
}

/// Value that a list is sorted by.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum SortKey {
    /// Sort key of the name.
    Name(String),
    /// The amount that a shopper pays.
    Price(i64),
    /// None: the row gives the order.
    Newest,
    /// Popularity of the product.
    Popularity(i64),
}

/// Key of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum RowKey {
    /// Number that increases with each commit, in SQLite.
    Number(i64),
    /// Id, in PostgreSQL.
    Id(Uuid),
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::query::{ListQuery, Sort};
    use stanchion_store::Cursors;

    fn cursors() -> Cursors {
        Cursors::new([7; 32])
    }

    fn position(key: SortKey, row: RowKey) -> Position {
        Position { key, row }
    }

    #[test]
    fn a_cursor_is_read_as_it_was_written() {
        for position in [
            position(SortKey::Name("lamp ☀".into()), RowKey::Number(-4)),
            position(SortKey::Price(12), RowKey::Id(Uuid::from_u128(9))),
            position(SortKey::Newest, RowKey::Number(i64::MAX)),
            position(SortKey::Popularity(1_200), RowKey::Number(5)),
        ] {
            let text = cursors().write(&[1; 16], &position);
            assert_eq!(cursors().read(&[1; 16], &text), Some(position));
        }
    }

    /// If this fails, an upgrade makes all cursors of clients invalid.
    #[test]
    fn a_cursor_stays_valid_after_an_upgrade() {
        let query = ListQuery {
            statuses: vec![crate::Status::Active],
            ..ListQuery::default()
        };
        let text = "WySY09DQ1EBjoFAOZ7kZH3sia2V5Ijp7IlByaWNlIjoxMn0sInJvdyI6eyJOdW1iZXIiOjN9fQ";
        let expected = position(SortKey::Price(12), RowKey::Number(3));
        let fingerprint = query.fingerprint(Sort::Price);
        assert_eq!(cursors().write(&fingerprint, &expected), text);
        assert_eq!(cursors().read(&fingerprint, text), Some(expected));
    }
}
