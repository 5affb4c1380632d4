//! Settings that cannot work.

use stanchion_testkit::{assert_contains, assert_lacks, free_address};

use crate::process::{fail, succeed};
use crate::site::Site;
use crate::webhook::{SECRET, Webhook};

/// Checks that each configuration is refused with its message, and that no message has a secret.
async fn assert_refused(cases: &[(&str, &str)]) {
    let site = Site::new();
    for (config, expected) in cases {
        let error = fail(site.configured(config).args(["serve", "--check"])).await;
        assert_contains(&error, expected);
        assert_lacks(&error, "secret-path");
    }
}

#[tokio::test]
async fn a_wrong_setting_is_reported_with_its_section_and_without_secrets() {
    let cases = [
        (
            "incident.console_url = 'https://a:secret-path@host'",
            "`incident.console_url`: it must not contain credentials",
        ),
        (
            "media.inbox = 'file:typo'",
            "the directory typo does not exist",
        ),
        ("[sources]\nurl = 'amqp://host'", "write [sources.NAME]"),
        (
            "[sources.a]\nurll = 'amqp://host'",
            "unknown key `sources.a.urll`",
        ),
        (
            "[sources.a]\nformat = 'xml'",
            "`sources.a.format` is \"xml\"",
        ),
        (
            "[sources.a]\nformat = 's3'",
            "`sources.a.url`: this setting is required",
        ),
        #[cfg(not(feature = "amqp"))]
        (
            "[sources.a]\nurl = 'amqp://u:secret-path@host?queue=q'",
            "`sources.a.url`: this build lacks the feature `amqp`",
        ),
    ];
    assert_refused(&cases).await;
}

#[cfg(feature = "kafka")]
#[tokio::test]
async fn a_kafka_source_must_say_where_it_starts() {
    assert_refused(&[(
        "[sources.a]\nurl = 'kafka://host:1/topic'",
        "`sources.a.url`: invalid Kafka URL: add `start=earliest`",
    )])
    .await;
}

#[tokio::test]
async fn a_wrong_webhook_is_reported_without_its_secrets() {
    let hook = format!(
        "[webhooks.shop]\nurl = 'http://{}/secret-path'\n",
        free_address()
    );
    let signed = format!("{hook}secrets = ['{SECRET}']\n");
    let short = format!("{hook}secrets = ['secret-path']");
    let mistyped = format!("{signed}types = ['products.*']");
    let slack = format!("{signed}format = 'slack'");
    let dropping = format!("{signed}drop_unroutable = true");
    let cases: [(&str, &str); _] = [
        (
            &hook,
            "`webhooks.shop.secrets`: an HTTP endpoint needs a secret",
        ),
        (
            &slack,
            "`slack` needs an HTTP URL, and does not accept `secrets`",
        ),
        (&dropping, "it needs the URL of a RabbitMQ exchange"),
        (&short, "`webhooks.shop.secrets` is ***"),
        (
            &mistyped,
            "`webhooks.shop.types`: [\"products.*\"] matches no event; list one or more of product.created",
        ),
        (&signed, "`webhooks.shop`: error sending request"),
    ];
    assert_refused(&cases).await;
}

#[tokio::test]
async fn a_webhook_can_come_from_the_environment() {
    let site = Site::new();
    let hook = Webhook::start().await;
    let check = site
        .configured("")
        .env("STANCHION_WEBHOOKS__MY_SHOP__URL", &hook.url)
        .env("STANCHION_WEBHOOKS__MY_SHOP__SECRETS", SECRET);
    let shown = succeed(check.args(["serve", "--check"])).await;
    assert_contains(&shown, "# webhooks.my_shop: http://127.0.0.1:");
    assert_lacks(&shown, "secret-path");
    assert_lacks(&shown, SECRET);
}
