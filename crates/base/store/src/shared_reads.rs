use std::fmt;
use std::sync::Arc;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use stanchion_kernel::calls::{self, CallKind};

use crate::{Batcher, StoreError};

/// Number of keys from which no further caller joins a query.
const MAX_KEYS: usize = 100;

/// Lets concurrent lookups share a query.
///
/// A caller shares only a query that starts after its call, so the result contains every write that
/// was acknowledged before. If one unreadable row fails the shared query, each caller repeats the
/// query with only its own keys, so only the caller that asked for that row gets the error.
pub struct SharedReads<K, V, E> {
    name: &'static str,
    read: Read<K, V, E>,
    batcher: Batcher<K, Result<V, StoreError>>,
}

type Read<K, V, E> = Arc<dyn Fn(Vec<K>) -> BoxFuture<'static, Result<Vec<V>, E>> + Send + Sync>;

impl<K, V, E> SharedReads<K, V, E>
where
    K: Clone + Send + 'static,
    V: Send + 'static,
    E: From<StoreError> + 'static,
{
    /// Wraps `read`, which must return one value for each key, in the same order. `name` labels the
    /// query in the callers' traces.
    ///
    /// `store_error` extracts the database error from an `E`, if it has one. If that error is
    /// [transient](StoreError::is_transient), as in an outage, all callers get it at once instead
    /// of each repeating the query.
    pub fn new<F>(
        name: &'static str,
        read: impl Fn(Vec<K>) -> F + Send + Sync + 'static,
        store_error: fn(&E) -> Option<&StoreError>,
    ) -> Self
    where
        F: Future<Output = Result<Vec<V>, E>> + Send + 'static,
    {
        let read: Read<K, V, E> = Arc::new(move |keys| read(keys).boxed());
        let shared = Arc::clone(&read);
        let batcher = Batcher::new(MAX_KEYS, move |keys: Vec<K>| {
            let count = keys.len();
            shared(keys).map(move |result| match result {
                Ok(values) => values.into_iter().map(Ok).collect(),
                Err(error) => match store_error(&error).filter(|error| error.is_transient()) {
                    Some(error) => (0..count).map(|_| Err(error.clone())).collect(),
                    None => Vec::new(),
                },
            })
        });
        Self {
            name,
            read,
            batcher,
        }
    }

    /// Returns the value of each key, in the same order.
    pub async fn read(&self, keys: Vec<K>) -> Result<Vec<V>, E> {
        let _call = calls::begin(CallKind::Statement, self.name);
        match self.batcher.call(keys.clone()).await {
            Some(results) => Ok(results.into_iter().collect::<Result<_, _>>()?),
            None => (self.read)(keys).await,
        }
    }
}

impl<K, V, E> fmt::Debug for SharedReads<K, V, E> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "shared reads of {}", self.name)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use futures_util::future::join_all;

    use super::*;

    /// Looks up 1, 2 and 3 at once, while any query for 2 fails with `error`. Returns the results
    /// and the queries.
    async fn look_up(error: Option<StoreError>) -> (Vec<Option<u32>>, Vec<Vec<u32>>) {
        let queries = Arc::new(Mutex::new(Vec::new()));
        let record = Arc::clone(&queries);
        let read = move |keys: Vec<u32>| {
            record.lock().unwrap().push(keys.clone());
            let error = error.clone().filter(|_| keys.contains(&2));
            async move { error.map_or(Ok(keys), Err) }
        };
        let reads = SharedReads::new("test", read, |error| Some(error));
        let results = join_all([1, 2, 3].map(|key| reads.read(vec![key]))).await;
        let results = results.into_iter().map(|result| Some(result.ok()?[0]));
        (results.collect(), queries.lock().unwrap().clone())
    }

    #[tokio::test]
    async fn concurrent_lookups_share_a_query() {
        let (results, queries) = look_up(None).await;
        assert_eq!(results, [Some(1), Some(2), Some(3)]);
        assert_eq!(queries, [[1, 2, 3]]);
    }

    #[tokio::test]
    async fn an_unreadable_row_fails_only_its_own_lookup() {
        let (results, _) = look_up(Some(StoreError::Corrupt("a row".to_owned()))).await;
        assert_eq!(results, [Some(1), None, Some(3)]);
    }

    #[tokio::test]
    async fn an_outage_is_not_waited_for_twice() {
        let (results, queries) = look_up(Some(StoreError::Busy("no connection"))).await;
        assert_eq!((results, queries.len()), (vec![None; 3], 1));
    }
}
