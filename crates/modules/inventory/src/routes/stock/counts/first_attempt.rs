//! The idempotency key of a stream of counts.
//!
//! A warehouse reports 12 tents and misses the response. Then 5 tents ship, and the warehouse sends
//! the report again, which must not bring them back. No stored response can prevent that, because a
//! stream is applied in many transactions and may break off between them. Instead, we store the
//! time of the first attempt before any count is applied, and every attempt counts as of that time.
//! The lines that were applied before are then superseded, and the others are applied with the
//! movements since.

use std::time::Duration;

use axum::http::{HeaderMap, StatusCode};
use stanchion_shop::ndjson::input_problem;
use stanchion_shop::problems::to_problem;
use stanchion_stock::Timestamp;
use stanchion_store::{StoreError, Tx};
use stanchion_web::auth::Caller;
use stanchion_web::idempotency::{self, KeyedResponse};
use stanchion_web::problem::Problem;
use tokio::io::{AsyncRead, AsyncReadExt as _};

use crate::Inventory;

/// Length of the start of a body that must be the same in a retry. It is kept in memory, and has
/// room for several thousand counts.
const COMPARED_BYTES: u64 = 256 * 1024;

/// Time at which the first request with an idempotency key arrived, by the database's clock.
#[derive(Clone, Copy)]
pub(super) struct FirstAttempt(Timestamp);

impl FirstAttempt {
    /// Looks up the request's idempotency key, and stores it if it is new. Also returns the bytes
    /// that were read from `body` for this.
    pub(super) async fn find(
        inventory: &Inventory,
        caller: &Caller,
        headers: &HeaderMap,
        body: impl AsyncRead + Unpin,
    ) -> Result<(Option<Self>, Vec<u8>), Problem> {
        let mut start = Vec::new();
        if idempotency::has_key(headers) {
            let read = body.take(COMPARED_BYTES).read_to_end(&mut start).await;
            read.map_err(|error| input_problem(&error.into()))?;
        }
        let route = "POST /v1/stock-counts";
        let Some(key) = idempotency::key(caller, route, None, headers, &start)? else {
            return Ok((None, start));
        };
        let now = inventory.shop.stock().now().await.map_err(to_problem)?;
        let now = now.as_micros().to_be_bytes();
        let host = inventory.shop.host();
        let store = async |tx: &mut Tx| {
            // The first attempt may have come with another API key. No response shows its time.
            let earlier = idempotency::claim_shared(host, &key, tx, &now).await?;
            let time = earlier.as_deref().unwrap_or(&now);
            Ok::<_, Problem>(idempotency::stored(StatusCode::OK, &HeaderMap::new(), time))
        };
        let (KeyedResponse::First(first) | KeyedResponse::Repeated(first)) =
            idempotency::run_once(host, &key, store).await?;
        let micros = first.body.try_into().map(i64::from_be_bytes);
        let micros = micros.map_err(|_| StoreError::Corrupt("the time of a count".to_owned()))?;
        Ok((Some(Self(Timestamp::from_micros(micros))), start))
    }

    /// Returns the time of a line without `counted_at`. Each line has its own, or the first count
    /// of a SKU would supersede the next.
    pub(super) fn time_of_line(self, number: u64) -> Timestamp {
        self.0.saturating_add(Duration::from_micros(number))
    }
}
