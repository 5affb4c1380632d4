//! Receivers that use the official libraries of Standard Webhooks.

use std::time::Duration;

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{
    Clock, Direction, Fetch as _, MongoDb, Process, Proxy, Running, eventually, free_port, hold,
    http_client,
};

use super::node;
use crate::deployment::Deployment;
use crate::process::{DEADLINE, succeed};
use crate::server::{product_lines, status};
use crate::webhook::SECRET;

const NEW_SECRET: &str = "whsec_dGhlLXNlY3JldC1hZnRlci10aGUtcm90YXRpb24rLz8/Pw==";
const WRONG_SECRET: &str = "whsec_YS1zZWNyZXQtdGhhdC1zaWducy1ub3RoaW5n";

/// Returns a webhook in the middle of a rotation of its secrets.
fn webhook(port: u16) -> String {
    let url = format!("url = 'http://127.0.0.1:{port}'");
    let secrets = format!("secrets = ['{SECRET}', '{NEW_SECRET}']");
    format!("[webhooks.mirror]\n{url}\ntypes = ['product.*']\n{secrets}")
}

/// Receives one request, and prints the result for each secret.
const VERIFY: &str = "
import http.server, sys
from standardwebhooks import Webhook, WebhookVerificationError
class Verify(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers['content-length']))
        for secret in sys.argv[2:]:
            try: print(Webhook(secret).verify(body, dict(self.headers))['subject'])
            except WebhookVerificationError: print('refused')
http.server.HTTPServer(('127.0.0.1', int(sys.argv[1])), Verify).handle_request()
";

#[tokio::test]
#[ignore = "needs Python"]
async fn the_official_library_verifies_a_webhook_with_either_secret() {
    let port = free_port();
    let shop = Deployment::on_sqlite(&webhook(port)).await;
    let id = shop.product("A-1").await;
    let python = Process::new("python3").args(["-c", VERIFY, &port.to_string()]);
    let results = succeed(python.args([SECRET, NEW_SECRET, WRONG_SECRET])).await;
    assert_eq!(results, format!("{id}\n{id}\nrefused\n"));
}

/// Prints the collection in the form of an export.
const DUMP: &str = "
const client = new (require('mongodb').MongoClient)(process.argv[1]);
const products = client.db().collection('products').find().sort('_id').project({ _id: 0, _copy: 0 });
products.forEach((product) => console.log(JSON.stringify(product))).then(() => client.close());
";

/// The example `mongodb_mirror.mjs` with its surroundings. It reaches the server through the proxy.
struct Mirror {
    shop: Deployment,
    mongodb: MongoDb,
    proxy: Proxy,
    port: u16,
}

impl Mirror {
    async fn start(&self, secret: &str) -> Running {
        let running = node(self.shop.site.path(), "mongodb_mirror.mjs")
            .env("STANCHION_URL", format!("http://{}", self.proxy.addr()))
            .env("STANCHION_KEY", &self.shop.server.key)
            .env("WEBHOOK_SECRET", secret)
            .env("MONGODB_URL", self.mongodb.url("shop"))
            .env("PORT", self.port.to_string())
            .start();
        running.wait_for_line("listening", DEADLINE).await;
        running
    }

    async fn equals_the_catalog(&self, when: &str) {
        let parse = |lines: &str| -> Vec<Value> {
            let products = lines.lines().map(serde_json::from_str);
            products.collect::<Result<_, _>>().expect("JSON")
        };
        let server = &self.shop.server;
        let path = "/v1/catalog/export?complete=true";
        let catalog = parse(&server.request(Method::GET, path).read_text().await);
        eventually(when, DEADLINE, || async {
            let dump = Process::new("node").args(["-e", DUMP, &self.mongodb.url("shop")]);
            parse(&succeed(dump.cwd(self.shop.site.path())).await) == catalog
        })
        .await;
    }

    /// Renames a product, or deletes it.
    async fn change(&self, id: &str, name: Option<&str>) {
        let (method, body) = match name {
            Some(name) => (Method::PATCH, json!({"name": name})),
            None => (Method::DELETE, Value::Null),
        };
        let path = format!("/v1/products/{id}");
        self.shop.ok(method, &path, body).await;
    }

    /// Makes changes whose events never arrive. The mirror gets `feed.gap` instead.
    async fn skipping(&self, changes: impl Future) {
        self.shop.set_switch("webhook.mirror", false).await;
        hold("the pause takes effect", Duration::from_secs(1)).await;
        changes.await;
        let skip = "/v1/webhooks/mirror/skip";
        self.shop.post(skip, Value::Null).await;
        self.shop.set_switch("webhook.mirror", true).await;
    }

    /// Replaces the server by one on a restored database.
    async fn restore(&mut self, backup: &str) {
        self.shop.server.stop().await;
        succeed(self.shop.on_copy().args(["restore", backup])).await;
        succeed(self.shop.on_copy().args(["events", "resume"])).await;
        self.shop.server = self.shop.serve(self.shop.on_copy()).await;
        let (_, port) = self.shop.server.base.rsplit_once(':').expect("a port");
        self.proxy.redirect(port.parse().expect("a port"));
    }

    /// Waits until the request that `cause` provokes has reached the server, whose response then
    /// takes two seconds.
    async fn delaying(&self, cause: impl Future) {
        let requests = || self.proxy.delivered_bytes(Direction::ToServer);
        let before = requests();
        self.proxy.delay(Duration::from_secs(2));
        cause.await;
        eventually("a request", DEADLINE, || async { requests() > before }).await;
    }
}

#[tokio::test]
#[ignore = "needs MongoDB and Node.js"]
async fn slow_the_mongodb_collection_follows_the_catalog() {
    let port = free_port();
    let (mut shop, mongodb) = tokio::join!(Deployment::on_sqlite(""), MongoDb::start());
    // These products are older than the webhook, and their export has many chunks.
    let import = shop.command().args(["import", "-"]);
    succeed(import.input(&product_lines(500))).await;
    shop.site.write("stanchion.toml", webhook(port));
    shop.crash().await;
    let proxy = Proxy::start(shop.server.base.trim_start_matches("http://"));
    let mut mirror = Mirror {
        shop,
        mongodb,
        proxy,
        port,
    };
    let shop = &mirror.shop;
    let running = mirror.start(SECRET).await;
    mirror.equals_the_catalog("the first start").await;

    let [a, b, c] = [
        shop.product("A").await,
        shop.product("B").await,
        shop.product("C").await,
    ];
    mirror.equals_the_catalog("new products").await;
    mirror
        .delaying(mirror.change(&a, Some("Outdated on its way")))
        .await;
    mirror.change(&a, Some("Lamp")).await;
    mirror.equals_the_catalog("a change during a read").await;

    mirror.delaying(mirror.skipping(shop.product("D"))).await;
    mirror.change(&a, Some("Newer than the export")).await;
    mirror.change(&b, None).await;
    mirror.equals_the_catalog("changes during a copy").await;

    mirror
        .delaying(mirror.skipping(mirror.change(&c, None)))
        .await;
    shop.until("/v1/webhooks", |page| page["items"][0]["backlog"] == 0)
        .await;
    running.sigkill();
    mirror.proxy.delay(Duration::ZERO);
    let _running = mirror.start(NEW_SECRET).await;
    mirror.equals_the_catalog("a crash during a copy").await;

    succeed(shop.command().args(["backup", "monday"])).await;
    mirror.change(&a, Some("Lost in the restore")).await;
    shop.product("E").await;
    mirror.equals_the_catalog("the other secret").await;
    mirror.restore("monday").await;
    mirror.equals_the_catalog("versions go back").await;

    let forged = http_client()
        .post(format!("http://127.0.0.1:{port}"))
        .header("webhook-id", "1")
        .header(
            "webhook-timestamp",
            Clock::system().now().as_micros() / 1_000_000,
        )
        .header("webhook-signature", format!("v1,{}=", "A".repeat(43)));
    assert_eq!(
        status(forged.json(&json!({"type": "feed.gap", "subject": "feed"}))).await,
        401
    );
}
