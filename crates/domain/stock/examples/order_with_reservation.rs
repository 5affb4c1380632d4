//! Writes an order and reserves its units in one transaction.
//!
//! `cargo run -p stanchion-stock --example order_with_reservation`

use rusqlite::Connection;
use stanchion_stock::{
    Adjust, Lines, Reserve, Stock, StockError, Store, StoreError, Transaction as _, Tx, Uuid,
};

const ORDERS: &str = "CREATE TABLE orders (id INTEGER PRIMARY KEY, customer TEXT NOT NULL, reservation BLOB NOT NULL)";

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let directory = tempfile::tempdir()?;
    let url = format!("sqlite:{}", directory.path().join("shop.db").display());
    let store = Store::connect(url).await?;
    let stock = Stock::builder().open(&store).await?;
    stock.adjust(Adjust::new("TENT-1", 3), None).await?;
    let mut tx = store.begin().await?;
    write(&mut tx, |connection| Ok(connection.execute(ORDERS, [])?)).await?;
    tx.commit().await?;

    order(&store, &stock, "Ada", 2).await?;
    let refused = order(&store, &stock, "Ben", 2).await;
    assert!(matches!(refused, Err(StockError::Refused(_))));

    // Only Ada's order exists. The number of deleted rows shows it.
    let mut tx = store.begin().await?;
    let deleted = write(&mut tx, |connection| {
        Ok(connection.execute("DELETE FROM orders", [])?)
    });
    assert_eq!(deleted.await?, 1);
    tx.rollback().await?;
    let row = stock.row("TENT-1").await?.ok_or("no row")?;
    assert_eq!((row.on_hand, row.reserved), (3, 2));
    Ok(())
}

/// Reserves the units and writes the order. An error drops the transaction, which rolls both back.
async fn order(
    store: &Store,
    stock: &Stock,
    customer: &'static str,
    units: i64,
) -> Result<Uuid, StockError> {
    let lines = Lines::one("TENT-1", units).map_err(stanchion_stock::Invalid::from)?;
    let mut tx = store.begin().await?;
    let held = stock.reserve(Reserve::new(lines), Some(&mut tx)).await?;
    let id = held.id;
    write(&mut tx, move |connection| {
        let sql = "INSERT INTO orders (customer, reservation) VALUES (?1, ?2)";
        Ok(connection.execute(sql, (customer, id.as_bytes()))?)
    })
    .await?;
    tx.commit().await?;
    Ok(id)
}

/// Runs a statement of the application in the transaction. On PostgreSQL this would use
/// `stanchion_store::postgres::query`.
async fn write<F>(tx: &mut Tx, step: F) -> Result<usize, StoreError>
where
    F: FnOnce(&Connection) -> Result<usize, StoreError> + Send + 'static,
{
    let (tx, _) = tx.sqlite()?;
    tx.run(step).await
}
