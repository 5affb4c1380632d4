//! A quota on two servers that are killed in turn: it never allows too much, and it frees again.

use futures_util::future::join_all;
use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{eventually, small_or_large, time_zone_at_noon, within};
use tokio::sync::watch;

use crate::process::DEADLINE;
use crate::server::Server;
use crate::site::Site;

const CLIENTS: usize = 8;

/// Lets midnight pass. The last eight bytes of a row are the end of its period.
const END_PERIOD_ON_SQLITE: &str = "UPDATE stanchion_limiter.buckets SET state = CAST(substr(state, 1, 32) || zeroblob(8) AS BLOB)";
const END_PERIOD_ON_POSTGRES: &str =
    "UPDATE stanchion_limiter.buckets SET state = substr(state, 1, 32) || int8send(0)";

struct Storm {
    /// The URLs of the servers that are running.
    urls: watch::Sender<[Option<String>; 2]>,
    key: String,
    client: reqwest::Client,
    tally: watch::Sender<Tally>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Tally {
    /// Allowed checks whose tokens were not returned.
    kept: u64,
    /// Checks without a decision, which may have taken a token.
    unknown: u64,
}

impl Storm {
    /// Returns the body of a successful response, or `None` if the server was down or busy.
    async fn post(&self, server: usize, path: &str, body: &Value) -> Option<Value> {
        let url = format!(
            "{}/v1/limits/{path}",
            self.urls.borrow()[server % 2].as_ref()?
        );
        let request = self.client.post(url).bearer_auth(&self.key).json(body);
        let response = match request.send().await {
            Ok(response) if response.status() != 503 => response,
            _ => return self.lose(path),
        };
        assert!(response.status().is_success(), "{path}: {response:?}");
        match response.bytes().await {
            Ok(body) => Some(serde_json::from_slice(&body).unwrap_or_default()),
            Err(_) => self.lose(path),
        }
    }

    fn lose(&self, path: &str) -> Option<Value> {
        self.tally
            .send_modify(|tally| tally.unknown += u64::from(path == "check"));
        None
    }

    /// Checks until the quota is exhausted. Every third token is returned twice, through both
    /// servers.
    async fn use_up(&self, mut server: usize) {
        let check = json!({"limit": "plan", "key": "ada", "receipt": true});
        for attempt in 0.. {
            let Some(decision) = self.post(server, "check", &check).await else {
                server += 1;
                continue;
            };
            if decision["allowed"] == false {
                return;
            }
            if attempt % 3 > 0 {
                self.tally.send_modify(|tally| tally.kept += 1);
                continue;
            }
            let receipt = json!({"key": "ada", "receipt": decision["receipt"]});
            let mut returned = 0;
            while returned < 2 {
                server += 1;
                returned += u32::from(self.post(server, "plan/return", &receipt).await.is_some());
            }
        }
    }
}

async fn survive_kills(site: Site) {
    let first = Server::with_key(site.serve()).await;
    let second = Server::start(site.serve()).await.using(&first.key);
    let mut servers = [first, second];
    let storm = Storm {
        urls: watch::Sender::new([0, 1].map(|n| Some(servers[n].base.clone()))),
        key: servers[0].key.clone(),
        client: stanchion_testkit::http_client(),
        tally: watch::Sender::default(),
    };
    let quota = json!({"period": "day", "time_zone": time_zone_at_noon()});
    let bucket = "/v1/limits/plan/bucket?key=ada";

    let rounds: u64 = small_or_large(2, 4);
    // The quota grows by this number of tokens in each round. A server is killed when half of them
    // are gone.
    let step = small_or_large(50, 100);
    for round in 1..=rounds {
        let allowance = round * step;
        servers[0]
            .put(
                "/v1/limits/plan",
                json!({"burst": allowance, "quota": quota}),
            )
            .await;
        eventually("both servers know the quota", DEADLINE, || async {
            servers[1].call(Method::GET, bucket, &Value::Null).await.1["burst"] == allowance
        })
        .await;
        let crash = async {
            let mut tally = storm.tally.subscribe();
            let halfway =
                tally.wait_for(|tally| tally.kept + tally.unknown >= allowance - step / 2);
            drop(within("half of the new tokens are gone", DEADLINE, halfway).await);
            let victim = usize::from(round % 2 == 0);
            storm.urls.send_modify(|urls| urls[victim] = None);
            servers[victim].running.sigkill();
            servers[victim] = Server::start(site.serve()).await.using(&storm.key);
            storm
                .urls
                .send_modify(|urls| urls[victim] = Some(servers[victim].base.clone()));
        };
        tokio::join!(
            join_all((0..CLIENTS).map(|client| storm.use_up(client))),
            crash
        );

        // Tokens that were returned after the last denial are still there.
        let remaining = servers[0].get(bucket).await["remaining"].as_u64();
        let Tally { kept, unknown } = *storm.tally.borrow();
        let accounted = kept + remaining.expect("a number");
        assert!(accounted <= allowance, "{accounted} of {allowance}");
        assert!(
            accounted + unknown >= allowance,
            "{accounted} and {unknown} unknown of {allowance}"
        );
    }

    site.execute(if site.is_sqlite() {
        END_PERIOD_ON_SQLITE
    } else {
        END_PERIOD_ON_POSTGRES
    })
    .await;
    let everything = json!({"limit": "plan", "key": "ada", "cost": rounds * step});
    eventually("the next day has all tokens", DEADLINE, || async {
        storm
            .post(0, "check", &everything)
            .await
            .is_some_and(|decision| decision["allowed"] == true)
    })
    .await;
    assert_eq!(servers[1].get(bucket).await["remaining"], 0);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_quota_stays_exact_while_servers_are_killed_on_sqlite() {
    survive_kills(Site::on_sqlite().await).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs PostgreSQL"]
async fn a_quota_stays_exact_while_servers_are_killed_on_postgres() {
    survive_kills(Site::on_postgres().await).await;
}
