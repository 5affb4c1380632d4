use sqlx::{Connection as _, PgConnection};
use stanchion_testkit::{PgBouncer, Postgres};

#[tokio::test]
#[ignore = "needs PostgreSQL and PgBouncer"]
async fn a_pgbouncer_forwards_to_its_server() {
    let server = Postgres::shared().await;
    let pooler = PgBouncer::start(server, 1).await;
    let url = pooler.url(&server.url());
    assert_ne!(url, server.url());
    let options: sqlx::postgres::PgConnectOptions = url.parse().expect("a URL");
    let options = options.extra_float_digits(None);
    let mut connection = PgConnection::connect_with(&options)
        .await
        .expect("connected");
    connection.ping().await.expect("a response");
}
