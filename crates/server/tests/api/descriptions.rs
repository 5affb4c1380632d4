//! The text and the HTML of a description stay in step when a client edits one and sends both back.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases};
use stanchion_web::auth::Scope;

use crate::world::{World, header, merged, product};

const LAMP: &str = "/v1/products/lamp";

on_both_databases! {
    the_edited_form_replaces_the_other_and_a_repeat_undoes_nothing
}

fn forms(product: &Value) -> Value {
    json!([product["description"], product["description_html"]])
}

async fn the_edited_form_replaces_the_other_and_a_repeat_undoes_nothing(world: World) {
    let key = world.key(&[Scope::CatalogWrite]).await;
    let bright =
        json!({"slug": "lamp", "description": "Bright", "description_html": "<b>Bright</b>"});
    let lamp = merged(product("A", "active"), &bright);
    world
        .post_as(&key, "/v1/products")
        .json(&lamp)
        .fetch()
        .created()
        .await;
    let put = |tag: &str, body: &Value| {
        let request = world.request(Method::PUT, LAMP).bearer_auth(&key);
        request.header("if-match", tag).json(body).fetch()
    };
    let both = json!({"description": "Short", "description_html": "<i>Long</i>"});
    for (edit, expected, status_of_repeat) in [
        (json!({"description": "Dim"}), json!(["Dim", null]), 422),
        (
            json!({"description_html": "<i>Warm</i>"}),
            json!(["Warm", "<i>Warm</i>"]),
            422,
        ),
        (
            json!({"description_html": "<i>Bright</i>"}),
            json!(["Bright", "<i>Bright</i>"]),
            200,
        ),
        (both, json!(["Short", "<i>Long</i>"]), 200),
    ] {
        for has_version in [true, false] {
            let response = put("*", &bright).await;
            let tag = header(&response, "etag");
            let (tag, read) = if has_version {
                ("*", response.json().await.unwrap())
            } else {
                (&*tag, bright.clone())
            };
            let edited = merged(read, &edit);
            assert_eq!(forms(&put(tag, &edited).ok().await), expected);
            assert_eq!(put("*", &edited).await.status(), status_of_repeat, "{edit}");
            assert_eq!(forms(&world.get_as(&key, LAMP).read_json().await), expected);
        }
    }
    let without_text = json!({"description": ""});
    let read = put("*", &bright).ok().await;
    let emptied = put("*", &merged(read, &without_text)).ok().await;
    assert_eq!(forms(&emptied), json!(["", null]));
    // Such a document comes from a client that always sends both fields.
    let only_html = merged(bright.clone(), &without_text);
    for _ in 0..2 {
        assert_eq!(forms(&put("*", &only_html).ok().await), forms(&bright));
    }
}
