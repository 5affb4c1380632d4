use std::time::Duration;

use stanchion_kernel::settings::millis;
use stanchion_stock::StockConfig;

stanchion_kernel::section! {
    /// `[stock]`: stock and reservations.
    [stock] StockSection {
        /// Time allowed for a stock change to wait in the queue, and then for its locks and retries. After that, the client gets 503 with
        /// `Retry-After`.
        deadline_ms: u64 = millis(StockConfig::default().deadline), Integer(10..=60_000);
        /// Days after which movements are folded into opening balances, and finished reservations are deleted. Without it, the
        /// ledger is kept forever.
        retention_days: Option<u64> = None, Integer(45..=36_500);
    }
}

impl StockSection {
    /// Returns the settings of the ledger.
    pub fn config(&self) -> StockConfig {
        StockConfig {
            deadline: Duration::from_millis(self.deadline_ms),
            notes_changed_skus: true,
            ..StockConfig::default()
        }
    }
}
