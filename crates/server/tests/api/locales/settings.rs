//! Creating, changing and listing locales.

use futures_util::future::join_all;
use reqwest::{Method, RequestBuilder};
use serde_json::{Map, Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases};
use stanchion_web::auth::Scope;

use super::put_locale;
use crate::world::{World, each, header};

on_both_databases! {
    a_change_needs_the_version_and_keeps_the_labels_that_it_omits
    an_invalid_locale_changes_nothing
    only_editors_see_drafts_and_labels
    concurrent_writers_neither_overwrite_a_locale_nor_exceed_the_limits
}

const PATH: &str = "/v1/locales/fr-CH";

fn french() -> Value {
    json!({"status": "public", "labels": {
        "Color": {"label": "Couleur", "values": {"Red": "Rogue", "Blue": "Bleu", "Teal": "Sarcelle"}},
        "Size": {"label": "Taille"},
    }})
}

fn put(world: &World, key: &str, tag: &str, body: &Value) -> RequestBuilder {
    world
        .request(Method::PUT, &format!("/v1/locales/{tag}"))
        .bearer_auth(key)
        .json(body)
}

/// Creates the locale `fr-CH`, and returns an editor's API key.
async fn open(world: &World) -> String {
    let key = world.key(&[Scope::CatalogWrite, Scope::ChangesRead]).await;
    put(world, &key, "fr-CH", &french()).fetch().created().await;
    key
}

async fn a_change_needs_the_version_and_keeps_the_labels_that_it_omits(world: World) {
    let key = open(&world).await;
    let feed = world
        .get_as(&key, "/v1/changes?after=now")
        .fetch()
        .ok()
        .await;
    let repeated = put(&world, &key, "FR-ch", &french()).fetch().ok().await;
    assert_eq!(repeated["version"], 1);

    let etag = header(&world.get_as(&key, PATH).fetch().await, "etag");
    let edit =
        json!({"labels": {"color": {"values": {"RED": "Rouge", "teal": null}}, "size": null}});
    let change = || put(&world, &key, "fr-CH", &edit);
    change().fetch().refused(428, "precondition-required").await;
    let changed = change().header("if-match", &etag).fetch().ok().await;
    let labels = json!({"Color": {"label": "Couleur", "values": {"Red": "Rouge", "Blue": "Bleu"}}});
    assert_eq!(
        changed,
        json!({"tag": "fr-CH", "status": "public", "labels": labels, "version": 2})
    );
    assert_eq!(world.get_as(&key, PATH).fetch().ok().await, changed);
    change()
        .header("if-match", &etag)
        .fetch()
        .refused(412, "precondition-failed")
        .await;

    let cursor = feed["next_cursor"].as_str().unwrap();
    let feed = world
        .get_as(&key, &format!("/v1/changes?topic=locale&after={cursor}"))
        .fetch()
        .ok()
        .await;
    assert_eq!(each(&feed["items"], "/version"), json!([2]));
}

async fn an_invalid_locale_changes_nothing(world: World) {
    let key = open(&world).await;
    let before = world.get_as(&key, PATH).fetch().ok().await;
    let too_many: Map<String, Value> = (0..19_996)
        .map(|number| (number.to_string(), json!("x")))
        .collect();
    let values = |values: Value| json!({"labels": {"Size": {"values": values}}});
    for (tag, body, pointer) in [
        ("fr_CH", french(), "/tag"),
        ("und", french(), "/tag"),
        ("fr-CH", json!({"tag": "de"}), "/tag"),
        ("fr-CH", json!({"status": "private"}), "/status"),
        ("fr-CH", json!({"labels": null}), "/labels"),
        (
            "fr-CH",
            json!({"labels": {"Size": "Taille"}}),
            "/labels/Size",
        ),
        (
            "fr-CH",
            values(json!({"S": " ", "L": "G"})),
            "/labels/Size/values/S",
        ),
        (
            "fr-CH",
            values(json!({"L": "G", "l": "litre"})),
            "/labels/Size/values/l",
        ),
        ("fr-CH", values(too_many.into()), "/labels"),
    ] {
        let mut request = put(&world, &key, tag, &body);
        if tag == "fr-CH" {
            request = request.header("if-match", "*");
        }
        let problem = request.fetch().refused(422, "validation").await;
        assert_eq!(each(&problem["errors"], "/pointer"), json!([pointer]));
    }
    assert_eq!(world.get_as(&key, PATH).fetch().ok().await, before);
}

async fn only_editors_see_drafts_and_labels(world: World) {
    let editor = open(&world).await;
    put_locale(&world.with_key(&editor), "ja", json!({})).await;
    let public = world.json("/v1/locales").await;
    assert_eq!(public["items"], json!([{"tag": "fr-CH"}]));
    let all = world.get_as(&editor, "/v1/locales").fetch().ok().await;
    assert_eq!(each(&all["items"], "/status"), json!(["public", "draft"]));

    let reader = world.key(&[Scope::CatalogRead, Scope::ChangesRead]).await;
    for path in [PATH, "/v1/changes?topic=locale&after=now"] {
        assert_eq!(world.get_as(&reader, path).fetch().await.status(), 403);
    }
}

async fn concurrent_writers_neither_overwrite_a_locale_nor_exceed_the_limits(world: World) {
    let statuses = async |requests: Vec<RequestBuilder>| {
        let responses = join_all(requests.into_iter().map(RequestBuilder::send)).await;
        let mut statuses: Vec<_> = responses
            .into_iter()
            .map(|response| response.unwrap().status())
            .collect();
        statuses.sort_unstable();
        statuses
    };
    let key = open(&world).await;
    let etag = header(&world.get_as(&key, PATH).fetch().await, "etag");
    let changes = ["a", "b", "c"].map(|label| {
        put(
            &world,
            &key,
            "fr-CH",
            &json!({"labels": {"Size": {"label": label}}}),
        )
        .header("if-match", &etag)
    });
    assert_eq!(statuses(changes.into()).await, [200, 412, 412]);

    for (language, status, room) in [("es", "public", 15), ("pt", "draft", 16)] {
        let create = |region: u8| {
            put(
                &world,
                &key,
                &format!("{language}-{region:03}"),
                &json!({"status": status}),
            )
        };
        for region in 1..room {
            create(region).fetch().created().await;
        }
        assert_eq!(
            statuses((room..room + 3).map(create).collect()).await,
            [201, 422, 422]
        );
    }
}
