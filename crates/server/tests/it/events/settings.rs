//! Settings that cannot work.

use stanchion_testkit::{TempDir, assert_contains, free_address};

use super::shop::{SECRET, Webhook, configured};
use crate::process::{fail, succeed};

#[tokio::test]
async fn a_wrong_setting_is_reported_with_its_section_and_without_secrets() {
    let directory = TempDir::new().expect("a directory");
    let hook = format!(
        "[subscriptions.shop]\nurl = 'http://{}/secret-path'\n",
        free_address()
    );
    let signed = format!("{hook}secrets = ['{SECRET}']\n");
    let cases = [
        (
            "media.inbox = 'file:typo'".to_owned(),
            "the directory typo does not exist",
        ),
        (
            "[sources]\nurl = 'amqp://host'".to_owned(),
            "write [sources.NAME]",
        ),
        (
            "[sources.a]\nurll = 'amqp://host'".to_owned(),
            "unknown key `sources.a.urll`",
        ),
        (
            "[sources.a]\nformat = 'xml'".to_owned(),
            "`sources.a.format` is \"xml\"",
        ),
        (
            "[sources.a]\nformat = 's3'".to_owned(),
            "`sources.a.url`: this key is required",
        ),
        #[cfg(not(feature = "amqp"))]
        (
            "[sources.a]\nurl = 'amqp://u:secret-path@host?queue=q'".to_owned(),
            "`sources.a.url`: this build lacks the feature `amqp`",
        ),
        (
            hook.clone(),
            "`subscriptions.shop.secrets`: a webhook needs a secret",
        ),
        (
            format!("{hook}secrets = ['secret-path']"),
            "`subscriptions.shop.secrets` is ***",
        ),
        (
            format!("{signed}types = ['products.*']"),
            "`subscriptions.shop.types`: [\"products.*\"] matches no event; list one or more of product.created",
        ),
        (signed, "`subscriptions.shop`: error sending request"),
    ];
    for (config, expected) in cases {
        let error = fail(configured(&directory, &config).args(["serve", "--check"])).await;
        assert!(
            error.contains(expected) && !error.contains("secret-path"),
            "{config}\n{error}"
        );
    }
}

#[tokio::test]
async fn a_subscription_can_come_from_the_environment() {
    let (directory, hook) = (TempDir::new().expect("a directory"), Webhook::start().await);
    let check = configured(&directory, "")
        .env("STANCHION_SUBSCRIPTIONS__MY_SHOP__URL", &hook.url)
        .env("STANCHION_SUBSCRIPTIONS__MY_SHOP__SECRETS", SECRET);
    let shown = succeed(check.args(["serve", "--check"])).await;
    assert_contains(&shown, "# subscriptions.my_shop: http://127.0.0.1:");
    assert!(
        !shown.contains("secret-path") && !shown.contains(SECRET),
        "{shown}"
    );
}
