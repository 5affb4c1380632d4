//! Two servers with concurrent clients, and the check of their history.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures_util::future::join_all;
use reqwest::{Method, RequestBuilder};
use serde_json::{Value, json};
use stanchion_testkit::{Process, assert_contains, id_of, small_or_large};
use tokio::sync::{RwLock, mpsc};

use crate::process::DEADLINE;
use crate::server::{Server, product};

const UNITS: i64 = 100_000;
const CLIENTS: usize = 8;

/// Two servers with the same database. One of them can be down.
pub(super) struct ServerPair {
    pub(super) servers: [RwLock<Server>; 2],
    pub(super) key: String,
    attempted: Mutex<BTreeSet<String>>,
}

/// Acknowledged reservations: idempotency key and id.
pub(super) type Acknowledged = Vec<(String, String)>;

/// Stored reservations: id and idempotency key.
pub(super) type Stored = Vec<(String, String)>;

impl ServerPair {
    /// Starts the servers and adds stock.
    pub(super) async fn open(first: Process, second: Process) -> Arc<Self> {
        let first = Server::with_key(first).await;
        let pair = Self {
            key: first.key.clone(),
            servers: [first, Server::start(second).await].map(RwLock::new),
            attempted: Mutex::default(),
        };
        let mut hot = product("HOT");
        hot["stock"] = json!({"on_hand": UNITS});
        // The servers have short timeouts, so this request can need another attempt too.
        let create = (Method::POST, "/v1/products");
        pair.send(create, "stock", hot, 0).await;
        Arc::new(pair)
    }

    /// Reserves a unit and then amends the reservation to two.
    async fn reserve(&self, key: &str, first: usize) -> String {
        let body = |quantity| json!({"lines": [{"sku": "HOT", "quantity": quantity}], "ttl_seconds": 3600});
        let create = (Method::POST, "/v1/reservations");
        let id = self.send(create, key, body(1), first).await;
        let amend = (Method::PATCH, &*format!("/v1/reservations/{id}"));
        self.send(amend, &format!("{key}-2"), body(2), first).await
    }

    /// Sends a request that must succeed, and returns the id in its response.
    async fn send(&self, route: (Method, &str), key: &str, body: Value, first: usize) -> String {
        let (status, body) = self.decided(route, key, &body, first).await;
        assert!(status < 300, "{key}: {status} {body}");
        id_of(&body).to_owned()
    }

    /// Sends a request to both servers in turn, until one of them accepts or refuses it.
    pub(super) async fn decided(
        &self,
        (method, path): (Method, &str),
        key: &str,
        body: &Value,
        first: usize,
    ) -> (u16, Value) {
        let is_temporary = |body: &Value| {
            let types = [
                "/problems/idempotency-in-progress",
                "/problems/stock-contended",
            ];
            types
                .iter()
                .any(|problem_type| body["type"] == *problem_type)
        };
        for attempt in first.. {
            let complete =
                |request: RequestBuilder| request.header("idempotency-key", key).json(body);
            if let Some((status @ ..500, body)) = self
                .attempt(attempt, (method.clone(), path), complete)
                .await
                && !is_temporary(&body)
            {
                return (status, body);
            }
        }
        unreachable!("the number of attempts is unlimited")
    }

    /// Sends a request once, and returns the status and the last line of its response, if there is
    /// one.
    pub(super) async fn attempt(
        &self,
        server: usize,
        (method, path): (Method, &str),
        complete: impl FnOnce(RequestBuilder) -> RequestBuilder,
    ) -> Option<(u16, Value)> {
        // The lock is released before the request is sent, so that a crash can interrupt it.
        let request = self.servers[server % 2]
            .read()
            .await
            .request_as(&self.key, method, path);
        let response = complete(request)
            .timeout(Duration::from_secs(5))
            .send()
            .await
            .ok()?;
        let status = response.status().as_u16();
        let text = response.text().await.ok()?;
        Some((status, serde_json::from_str(text.lines().last()?).ok()?))
    }

    async fn client(
        self: Arc<Self>,
        number: usize,
        acknowledgements: mpsc::UnboundedSender<(String, String)>,
    ) {
        for n in 0.. {
            let key = format!("client-{number}-{n}");
            self.attempted.lock().expect("no panic").insert(key.clone());
            let id = self.reserve(&key, number + n).await;
            if acknowledgements.send((key, id)).is_err() {
                return;
            }
        }
    }

    /// Runs the clients and injects the faults, each after a number of acknowledged reservations.
    ///
    /// Stops the servers, and returns all acknowledged reservations. Some of them follow the last
    /// fault.
    pub(super) async fn under_faults<Fut>(
        self: &Arc<Self>,
        acknowledged_between: &[usize],
        fault: impl Fn(usize) -> Fut,
    ) -> Acknowledged
    where
        Fut: Future<Output = ()>,
    {
        let (sender, mut acknowledgements) = mpsc::unbounded_channel();
        let clients: Vec<_> = (0..CLIENTS)
            .map(|number| tokio::spawn(Arc::clone(self).client(number, sender.clone())))
            .collect();
        drop(sender);
        let mut history = Acknowledged::new();
        for (round, acknowledged) in acknowledged_between.iter().enumerate() {
            acknowledge(&mut acknowledgements, *acknowledged, &mut history).await;
            fault(round).await;
        }
        let after_last_fault = small_or_large(20, 60);
        acknowledge(&mut acknowledgements, after_last_fault, &mut history).await;
        acknowledgements.close();
        // Clients stop after their next reservation. Those that are already in the channel count
        // too.
        while let Some(one) = acknowledgements.recv().await {
            history.push(one);
        }
        for client in join_all(clients).await {
            client.expect("no client got an unexpected response");
        }
        for server in &self.servers {
            server.read().await.stop().await;
        }
        history
    }

    /// Kills a server and starts it again.
    pub(super) async fn crash(&self, server: usize, serve: Process) {
        let mut server = self.servers[server].write().await;
        server.running.sigkill();
        *server = Server::start(serve).await;
    }

    /// Calls [`check_history`] with the requests of the clients.
    pub(super) fn check_history(&self, history: &Acknowledged, stored: &Stored) {
        let attempted = self.attempted.lock().expect("no panic");
        check_history(&attempted, history, stored).expect("a consistent history");
    }
}

/// Checks that each acknowledged reservation is stored, that no key has two, and that each has a
/// request.
fn check_history(
    attempted: &BTreeSet<String>,
    history: &Acknowledged,
    stored: &Stored,
) -> Result<(), String> {
    let mut of_key = BTreeMap::new();
    for (id, key) in stored {
        if !attempted.contains(key) {
            return Err(format!("{id} of {key:?}: no request"));
        }
        if let Some(first) = of_key.insert(key, id.replace('-', "")) {
            return Err(format!("{key} has {id} and {first}"));
        }
    }
    for (key, id) in history {
        let found = of_key.get(key);
        if found != Some(&id.replace('-', "")) {
            return Err(format!(
                "{key} was acknowledged as {id} but stored as {found:?}"
            ));
        }
    }
    Ok(())
}

#[test]
fn the_check_finds_lost_duplicate_and_unrequested_reservations() {
    let pairs = |pairs: &[(&str, &str)]| -> Vec<(String, String)> {
        let own = pairs.iter().map(|(a, b)| ((*a).into(), (*b).into()));
        own.collect()
    };
    let attempted = BTreeSet::from(["k1".to_owned(), "k2".to_owned()]);
    let history = pairs(&[("k1", "a-1")]);
    let check = |stored: &[(&str, &str)]| check_history(&attempted, &history, &pairs(stored));
    assert_eq!(check(&[("a1", "k1"), ("b1", "k2")]), Ok(()));
    for (wrong, complaint) in [
        (&[("b1", "k2")][..], "k1 was acknowledged as a-1"),
        (&[("c1", "k1")], "k1 was acknowledged as a-1"),
        (&[("a1", "k1"), ("b1", "k1")], "k1 has b1 and a1"),
        (&[("a1", "k1"), ("b1", "")], "no request"),
        (&[("a1", "k1"), ("b1", "k3")], "no request"),
    ] {
        let said = check(wrong).expect_err(complaint);
        assert_contains(&said, complaint);
    }
}

async fn acknowledge(
    acknowledgements: &mut mpsc::UnboundedReceiver<(String, String)>,
    count: usize,
    history: &mut Acknowledged,
) {
    for _ in 0..count {
        let one = tokio::time::timeout(DEADLINE, acknowledgements.recv()).await;
        history.push(
            one.expect("an acknowledgement in time")
                .expect("running clients"),
        );
    }
}
