use std::time::Duration;

use stanchion_kernel::settings::{ServerUrl, millis};
use stanchion_stock::StockConfig;

stanchion_kernel::section! {
    /// `[stock]`: stock and reservations.
    [stock] StockSection {
        /// Time allowed for a stock change to wait in the queue, and then for its locks and
        /// retries. After that, the client gets 503 with `Retry-After`.
        deadline_ms: u64 = millis(StockConfig::default().deadline), Integer(10..=60_000);
        /// Days after which movements are folded into opening balances, and finished reservations
        /// are deleted. Without it, the ledger is kept forever.
        retention_days: Option<u64> = None, Integer(45..=36_500);
        /// Days after which a cart that was never confirmed is deleted with its movements. Until
        /// then, a late payment can still confirm it. Without it, carts are kept as long as orders.
        cart_retention_days: Option<u64> = None, Integer(45..=36_500);
        /// Address of an order's page in your own system, with `{reference}` or `{id}` in place of
        /// its reservation's, for example `https://shop.example/admin/orders/{reference}`. The
        /// console links to it, and `GET /v1/stock-settings` publishes it.
        order_url: Option<ServerUrl> = None, Url(&["https://", "http://"]);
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

    /// Checks `order_url`.
    ///
    /// # Errors
    /// If it would be the same for all orders, or may have a password.
    pub(crate) fn check_order_url(&self) -> anyhow::Result<()> {
        let url = self.order_url.as_ref().map(ServerUrl::reveal);
        let names_order = |url: &str| url.contains("{reference}") || url.contains("{id}");
        anyhow::ensure!(
            url.is_none_or(|url| names_order(url) && !url.contains('@')),
            "`stock.order_url` must contain `{{reference}}` or `{{id}}`, and no credentials"
        );
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_order_url_names_the_order_and_has_no_password() {
        for (url, is_valid) in [
            ("https://shop.example/orders/{reference}", true),
            ("https://shop.example/orders?reservation={id}", true),
            ("https://shop.example/orders/{number}", false),
            ("https://staff:secret@shop.example/{id}", false),
        ] {
            let section = StockSection {
                order_url: Some(ServerUrl::new(url)),
                ..StockSection::default()
            };
            assert_eq!(section.check_order_url().is_ok(), is_valid, "{url}");
        }
    }
}
