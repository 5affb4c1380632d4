//! Tables that must not grow forever.

use std::time::Duration;

use stanchion_testkit::patiently;

use crate::server::Server;
use crate::site::Site;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_backlog_of_idempotency_keys_is_deleted_without_waiting_for_the_next_minute() {
    let site = Site::on_sqlite().await;
    let fill = "
        WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 11000)
        INSERT INTO stanchion_store_idempotency (caller, route, key, fingerprint, expires_at_us)
        SELECT 'shop', 'route', n, zeroblob(32), 0 FROM numbers;
        INSERT INTO stanchion_stock_requests (caller, route, key, fingerprint, expires_at_us, outcome)
        SELECT caller, route, key, fingerprint, expires_at_us, '' FROM stanchion_store_idempotency";
    site.connect().execute_batch(fill).unwrap();

    let server = Server::start(site.serve()).await;
    for table in ["stanchion_store_idempotency", "stanchion_stock_requests"] {
        let sql = format!("SELECT count(*) = 0 FROM {table} WHERE caller = 'shop'");
        let is_empty = || async {
            let is_empty = site
                .connect()
                .query_row(&sql, [], |row| row.get::<_, bool>(0));
            is_empty.unwrap()
        };
        patiently(table, Duration::from_secs(50), is_empty).await;
    }
    server.stop().await;
}
