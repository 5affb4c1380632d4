//! Timeouts of dependencies must be shorter than the timeout of a request. Otherwise the request
//! ends first, without the cause.

use super::{Config, Finding};

impl Config {
    /// Shortens the timeouts that do not fit into `server.request_timeout_ms`, and adds a warning
    /// for each of them.
    pub fn fit_timeouts(&mut self) {
        let request_ms = self.server.request_timeout_ms;
        let database = &mut self.database;
        // A statement follows the wait for a connection. A change of stock has its deadline twice.
        for (name, timeout_ms, percent) in [
            (
                "database.acquire_timeout_ms",
                &mut database.acquire_timeout_ms,
                35,
            ),
            (
                "database.statement_timeout_ms",
                &mut database.statement_timeout_ms,
                55,
            ),
            ("stock.deadline_ms", &mut self.stock.deadline_ms, 45),
            (
                "limiter.redis_timeout_ms",
                &mut self.limiter.redis_timeout_ms,
                70,
            ),
            (
                "cache.redis_timeout_ms",
                &mut self.cache.redis_timeout_ms,
                10,
            ),
            (
                "media.store_timeout_ms",
                &mut self.media.store_timeout_ms,
                70,
            ),
        ] {
            let most_ms = request_ms * percent / 100;
            if *timeout_ms > most_ms {
                *timeout_ms = most_ms;
                self.warnings.push(Finding {
                    origin: "configuration".to_owned(),
                    message: format!(
                        "`{name}` is reduced to {most_ms}, which is {percent} % of `server.request_timeout_ms`"
                    ),
                });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_default_timeouts_fit_and_a_short_request_shortens_them() {
        let mut config = Config::default();
        config.fit_timeouts();
        assert_eq!(config, Config::default());
        config.server.request_timeout_ms = 400;
        config.fit_timeouts();
        let database = &config.database;
        assert!(database.acquire_timeout_ms + database.statement_timeout_ms < 400);
        assert!(config.limiter.redis_timeout_ms < 400 && config.media.store_timeout_ms < 400);
        assert_eq!(config.warnings.len(), 6);
    }
}
