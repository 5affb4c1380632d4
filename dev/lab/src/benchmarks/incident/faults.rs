//! Servers and faults of the drills.

use std::future::{pending, ready};
use std::process::Command;
use std::time::Duration;

use futures_util::future::try_join_all;
use sqlx::{Connection as _, PgConnection};
use stanchion_testkit::{
    PgBouncer, Postgres, PostgresOptions, Process, Proxy, Redis, RedisOptions, free_port,
};
use tokio::time::sleep;

use super::drills::{Drill, Found, observe};
use super::shop::{Shop, arrive};
use crate::connection::Connection;
use crate::server::{Binary, get};
use crate::tool;

const NO_FAULT: &str = "no-fault";
const DELAY: Duration = Duration::from_millis(20);
const AGENT: &str = "io.opentelemetry.javaagent:opentelemetry-javaagent:2.20.1";

pub(super) async fn run(drill: Drill, binary: &Binary) -> Found {
    match drill {
        Drill::SlowStatement | Drill::QueueBacklog | Drill::HotSku | Drill::GreedyClient => {
            let shop = Shop::start(binary, None, &[]).await?;
            observe(&shop, &drill.name(), ready(Ok(()))).await
        }
        Drill::LockPileUp | Drill::ColdCache | Drill::NetworkDelay => {
            on_postgres(drill, binary).await
        }
        Drill::PoolExhaustion => exhausted_pooler(binary).await,
        Drill::SlowDependency => slow_redis(binary).await,
        Drill::PoisonJobs => poison_images(binary).await,
        Drill::CpuLoad => {
            let shop = Shop::start(binary, None, &[]).await?;
            observe(&shop, NO_FAULT, busy_processes()).await
        }
        Drill::ExpensiveFeature => enabled_search(binary).await,
        Drill::MemoryPressure | Drill::LogStorm | Drill::GarbageCollection => {
            storefront(drill, binary).await
        }
    }
}

/// Runs a drill together with an endless load.
async fn beside<T>(
    load: impl Future<Output = anyhow::Result<T>>,
    drill: impl Future<Output = Found>,
) -> Found {
    tokio::select! {
        Err(error) = load => Err(error),
        found = drill => found,
    }
}

async fn delay(proxy: &Proxy) -> anyhow::Result<()> {
    proxy.delay(DELAY);
    Ok(())
}

async fn on_postgres(drill: Drill, binary: &Binary) -> Found {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let database = postgres.empty_database().await;
    let proxy = Proxy::start(("127.0.0.1", postgres.port()));
    let url = database.url().replace(
        &format!(":{}/", postgres.port()),
        &format!(":{}/", proxy.addr().port()),
    );
    let variables = [("STANCHION_DATABASE__MAX_CONNECTIONS", "24")];
    let shop = Shop::start(binary, Some(&url), &variables).await?;
    match drill {
        Drill::NetworkDelay => observe(&shop, NO_FAULT, delay(&proxy)).await,
        Drill::ColdCache => {
            // The database is always remote, so that misses are slow.
            proxy.delay(DELAY);
            observe(&shop, NO_FAULT, invalidate(&shop)).await
        }
        _ => observe(&shop, &drill.name(), ready(Ok(()))).await,
    }
}

/// Changes the popular products continuously.
async fn invalidate(shop: &Shop) -> anyhow::Result<()> {
    for number in 0.. {
        let lines: String = shop
            .products
            .iter()
            .map(|(_, sku)| format!("{{\"sku\":\"{sku}\",\"description\":\"Edition {number}\"}}\n"))
            .collect();
        let import = shop.post(
            "/v1/catalog/import",
            "application/x-ndjson",
            lines.as_bytes(),
        );
        shop.server.send(import).await?;
    }
    Ok(())
}

/// Another application occupies the connections of a shared PgBouncer.
async fn exhausted_pooler(binary: &Binary) -> Found {
    let postgres = Postgres::start(PostgresOptions::default()).await;
    let database = postgres.empty_database().await;
    let pooler = PgBouncer::start(&postgres, 4).await;
    let url = pooler.url(database.url());
    let variables = [
        ("STANCHION_DATABASE__POOLER", "transaction"),
        ("STANCHION_DATABASE__DIRECT_URL", database.url()),
    ];
    let shop = Shop::start(binary, Some(&url), &variables).await?;
    let occupy = async |_| -> anyhow::Result<()> {
        let options = url
            .parse::<sqlx::postgres::PgConnectOptions>()?
            .extra_float_digits(None);
        let mut connection = PgConnection::connect_with(&options).await?;
        loop {
            sqlx::raw_sql("SELECT pg_sleep(0.1)")
                .execute(&mut connection)
                .await?;
        }
    };
    observe(&shop, NO_FAULT, async {
        try_join_all((0..6).map(occupy)).await.map(drop)
    })
    .await
}

async fn slow_redis(binary: &Binary) -> Found {
    let redis = Redis::start(RedisOptions::default()).await;
    let proxy = Proxy::start(("127.0.0.1", redis.port()));
    let url = format!("redis://{}", proxy.addr());
    let variables = [
        ("STANCHION_LIMITER__BACKEND", "redis"),
        ("STANCHION_LIMITER__REDIS_URLS", &url),
    ];
    let shop = Shop::start(binary, None, &variables).await?;
    observe(&shop, NO_FAULT, delay(&proxy)).await
}

/// Large images exceed the timeout of the rendering, and delay the small ones.
async fn poison_images(binary: &Binary) -> Found {
    let variables = [
        ("STANCHION_MEDIA__RENDER_TIMEOUT_MS", "250"),
        // Otherwise the upload rejects these images, and no job fails.
        ("STANCHION_MEDIA__DECODE_UPLOADS", "false"),
        ("STANCHION_MEDIA__MAX_PIXELS", "50000000"),
    ];
    let shop = Shop::start(binary, None, &variables).await?;
    let jpeg = |side: u16| {
        let mut file = Vec::new();
        let pixels = vec![128; 3 * usize::from(side).pow(2)];
        let mut encoder = jpeg_encoder::Encoder::new(&mut file, 50);
        encoder.set_progressive(true);
        encoder
            .encode(&pixels, side, side, jpeg_encoder::ColorType::Rgb)
            .map(|()| file)
    };
    let upload = async |file: Vec<u8>, per_second| {
        let request = |number: u32| {
            let path = format!(
                "/v1/products/{}/images",
                shop.products[number as usize % shop.products.len()].0
            );
            shop.post(
                &path,
                "image/jpeg",
                &[&file[..], &number.to_be_bytes()].concat(),
            )
        };
        arrive(shop.server.address(), per_second, request).await
    };
    let poison = upload(jpeg(7_000)?, 4);
    beside(upload(jpeg(64)?, 2), async {
        // The long waits of the demo images must leave the baseline of the queue, which has 60
        // points.
        sleep(Duration::from_secs(80)).await;
        observe(&shop, NO_FAULT, poison).await
    })
    .await
}

async fn busy_processes() -> anyhow::Result<()> {
    let count = 48 * std::thread::available_parallelism()?.get();
    let _busy: Vec<_> = (0..count)
        .map(|_| {
            Process::new("sh")
                .args(["-c", "while :; do :; done"])
                .start()
        })
        .collect();
    pending().await
}

/// Many visitors try to search all the time. The fault enables the switch.
async fn enabled_search(binary: &Binary) -> Found {
    let variables = [("STANCHION_SERVER__TRUSTED_PROXIES", "127.0.0.1/32")];
    let shop = Shop::start(binary, None, &variables).await?;
    let switch = async |enabled: bool| {
        shop.call(
            "PUT",
            "/v1/switches/search",
            &format!(r#"{{"enabled":{enabled}}}"#),
        )
        .await
        .map(drop)
    };
    switch(false).await?;
    let visit = async |visitor: u32| {
        let mut connection = Connection::open(shop.server.address()).await?;
        for number in (visitor..).step_by(200) {
            // The punctuation makes each search different.
            let marks = format!("{number:b}").replace('0', ".").replace('1', ",");
            let search = format!(
                "GET /v1/search?q=s+{marks}&facet=* HTTP/1.1\r\nhost: lab\r\nx-forwarded-for: 198.51.100.{visitor}\r\n\r\n"
            );
            if connection.status(search.as_bytes()).await? != 200 {
                sleep(Duration::from_secs(1)).await;
            }
        }
        anyhow::Ok(())
    };
    beside(
        try_join_all((0..200).map(visit)),
        observe(&shop, NO_FAULT, switch(true)),
    )
    .await
}

/// A Java service calls the catalog, and sends its telemetry with the OpenTelemetry agent.
async fn storefront(drill: Drill, binary: &Binary) -> Found {
    let shop = Shop::start(binary, None, &[]).await?;
    let directory = shop.directory.path();
    let port = free_port().to_string();
    build_storefront(directory)?;
    let java = Process::new("java")
        .cwd(directory)
        .args([
            "-javaagent:opentelemetry-javaagent.jar",
            "-Xms320m",
            "-Xmx320m",
            "-XX:+UseSerialGC",
            "-XX:TieredStopAtLevel=1",
        ])
        .args([
            "Storefront",
            &port,
            &format!("{}/v1/products/{}", shop.server.base, shop.products[0].0),
        ])
        .env(
            "OTEL_EXPORTER_OTLP_ENDPOINT",
            format!("http://{}", shop.otlp),
        )
        .env(
            "OTEL_EXPORTER_OTLP_HEADERS",
            format!("authorization=Bearer%20{}", shop.key),
        )
        .env(
            "OTEL_EXPORTER_OTLP_PROTOCOL",
            if drill == Drill::MemoryPressure {
                "http/protobuf"
            } else {
                "grpc"
            },
        )
        .envs([
            ("OTEL_SERVICE_NAME", "storefront"),
            ("OTEL_EXPORTER_OTLP_COMPRESSION", "gzip"),
        ])
        .envs([
            ("OTEL_METRIC_EXPORT_INTERVAL", "2000"),
            ("OTEL_BSP_SCHEDULE_DELAY", "1000"),
        ])
        .start();
    java.wait_for_line("listening", Duration::from_secs(60))
        .await;
    let address = format!("127.0.0.1:{port}");
    let visitors = arrive(&address, 30, |_| {
        b"GET /page HTTP/1.1\r\nhost: lab\r\n\r\n".to_vec()
    });
    let fault = async {
        get(&address, &format!("/fault?{}", drill.name()))
            .await
            .map(drop)
    };
    beside(visitors, observe(&shop, NO_FAULT, fault)).await
}

fn build_storefront(directory: &std::path::Path) -> anyhow::Result<()> {
    std::fs::write(
        directory.join("Storefront.java"),
        include_str!("Storefront.java"),
    )?;
    let copy = [
        "-q",
        "-B",
        "dependency:copy",
        "-Dmdep.stripVersion",
        &format!("-DoutputDirectory={}", directory.display()),
        &format!("-Dartifact={AGENT}"),
    ];
    let mut mvn = Command::new("mvn");
    tool::text(mvn.args(copy).current_dir(directory), "maven")?;
    let mut javac = Command::new("javac");
    tool::text(javac.arg("Storefront.java").current_dir(directory), "a JDK").map(drop)
}
