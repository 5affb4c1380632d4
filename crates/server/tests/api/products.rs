//! Products over HTTP, on both databases.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_storefront::CatalogCache;
use stanchion_testkit::{Fetch as _, Pending as _, eventually, id_of, on_both_databases, problem};
use stanchion_web::auth::Scope;

use crate::world::{SOON, World, assert_problems, each, header, merged, product, product_of_page};

on_both_databases! {
    a_product_is_created_updated_and_deleted
    a_retry_with_its_key_returns_the_first_response
    concurrent_requests_with_one_key_create_one_product
    pages_filters_and_sorting_work_together
    views_have_the_access_of_their_product_and_keep_its_etag
}

/// A product that a test changes.
struct Subject<'a> {
    world: &'a World,
    writer: String,
    place: String,
}

impl Subject<'_> {
    async fn change(&self, method: Method, tag: &str, body: Option<&Value>) -> reqwest::Response {
        let request = self
            .world
            .request(method, &self.place)
            .bearer_auth(&self.writer);
        let request = request.header("if-match", tag);
        let request = match body {
            Some(body) => request.json(body),
            None => request,
        };
        request.fetch().await
    }
}

async fn a_product_is_created_updated_and_deleted(world: World) {
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let made = world.post_as(&writer, "/v1/products");
    let made = made.json(&product("LAMP-1", "active")).fetch().await;
    assert_eq!(made.status(), StatusCode::CREATED);
    let place = made.headers()["location"].to_str().unwrap().to_owned();
    let first = header(&made, "etag");
    let body: Value = made.json().await.unwrap();
    assert_eq!(
        place,
        format!("/v1/products/{}", body["id"].as_str().unwrap())
    );
    let got = world.visit(&place).fetch().await;
    let page_tag = header(&got, "etag");
    assert_eq!(
        got.headers()["cache-control"],
        "public, max-age=0, stale-if-error=300"
    );
    assert_eq!(product_of_page(got.json().await.unwrap()), body);
    let subject = Subject {
        world: &world,
        writer,
        place,
    };
    let unchanged = subject.change(Method::PUT, &page_tag, Some(&body)).await;
    assert_eq!(header(&unchanged, "etag"), first);
    change_and_delete(&subject, &first).await;
}

async fn change_and_delete(subject: &Subject<'_>, first: &str) {
    let replacement = product("LAMP-2", "active");
    let replaced = subject.change(Method::PUT, first, Some(&replacement)).await;
    assert_eq!(replaced.status(), StatusCode::OK);
    let second = header(&replaced, "etag");
    assert_ne!(first, second);
    let lost = subject.change(Method::PUT, first, Some(&replacement)).await;
    assert_eq!(
        problem(lost, "precondition-failed").await["current_version"],
        2
    );

    let patch = json!({"attributes": {"color": null, "watts": 9}, "regular_price": 1});
    let patched = subject.change(Method::PATCH, &second, Some(&patch)).await;
    assert_eq!(patched.status(), StatusCode::OK);
    let third = header(&patched, "etag");
    let patched: Value = patched.json().await.unwrap();
    assert_eq!(patched["attributes"], json!({"watts": 9}));
    let price = json!({"amount": 1, "decimal": "0.01", "currency": "EUR"});
    assert_eq!(patched["variants"][0]["price"], price);
    assert_eq!(patched["version"], 3);

    let deleted = subject.change(Method::DELETE, &third, None).await;
    assert_eq!(deleted.status(), StatusCode::NO_CONTENT);
    problem(
        subject.world.visit(&subject.place).fetch().await,
        "not-found",
    )
    .await;
    problem(subject.change(Method::DELETE, "*", None).await, "not-found").await;
}

#[tokio::test]
async fn each_catalog_error_has_its_status_and_problem_type() {
    let world = World::start().await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let (lamp, tag) = world.product(&writer, "LAMP", "active").await;
    let path = format!("/v1/products/{}", id_of(&lamp));
    let request = |method: Method, path: &str| world.request(method, path).bearer_auth(&writer);
    let create = |body: Value| request(Method::POST, "/v1/products").json(&body);
    let rename = |name: &str| request(Method::PATCH, &path).json(&json!({"name": name}));
    let slug = json!({"slug": lamp["slug"]});
    let variant = |sku: &str| json!({"sku": sku, "regular_price": 1, "options": {"Size": "M"}});
    let twins = json!({"name": "Tee", "variants": [variant("A"), variant("B")]});
    rename("New").header("if-match", &tag).fetch().ok().await;
    let stale = rename("Newer").header("if-match", &tag);
    let missing = "/v1/products/01973c1e-5a0b-7c3e-9f0e-6d2b8a4c1f57";
    let delete_category = request(Method::DELETE, "/v1/categories/lamps");
    assert_problems(vec![
        (world.visit(missing), 404, "not-found"),
        (world.visit("/v1/products?cursor=x"), 400, "invalid-cursor"),
        (create(product("LAMP", "active")), 409, "sku-taken"),
        (
            create(merged(product("A", "active"), &slug)),
            409,
            "slug-taken",
        ),
        (create(twins), 409, "options-taken"),
        (rename("").header("if-match", "*"), 422, "validation"),
        (rename("Newer"), 428, "precondition-required"),
        (stale, 412, "precondition-failed"),
        (world.visit("/v1/categories/none"), 404, "not-found"),
        (delete_category, 409, "category-in-use"),
        (world.visit("/v1/products/none"), 404, "not-found"),
        (world.visit("/v1/variants?cursor=x"), 400, "invalid-cursor"),
    ])
    .await;
}

async fn a_retry_with_its_key_returns_the_first_response(world: World) {
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let post = |key: &str, body: &Value| {
        let request = world.post_as(&writer, "/v1/products");
        request.header("idempotency-key", key).json(body).fetch()
    };
    let body = product("LAMP-1", "active");
    let first = post("a-1", &body).await;
    let status = first.status();
    let tag = first.headers()["etag"].clone();
    let first: Value = first.json().await.unwrap();
    let retried = post("a-1", &body).await;
    assert_eq!(
        (retried.status(), &retried.headers()["etag"]),
        (status, &tag)
    );
    assert_eq!(retried.headers()["idempotent-replayed"], "true");
    assert_eq!(retried.json::<Value>().await.unwrap(), first);
    problem(
        post("a-1", &product("LAMP-2", "active")).await,
        "idempotency-key-reused",
    )
    .await;
    problem(post("a-2", &body).await, "sku-taken").await;
    problem(post("", &body).await, "bad-request").await;
    problem(post(&"k".repeat(256), &body).await, "bad-request").await;
    let listed: Value = world.visit("/v1/products").read_json().await;
    assert_eq!(each(&listed["items"], "/id"), json!([first["id"]]));
}

async fn concurrent_requests_with_one_key_create_one_product(world: World) {
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let send = || {
        let request = world.post_as(&writer, "/v1/products");
        request
            .header("idempotency-key", "k")
            .json(&product("LAMP-1", "active"))
            .fetch()
    };
    let responses = tokio::join!(send(), send(), send(), send());
    let mut bodies = Vec::new();
    for response in [responses.0, responses.1, responses.2, responses.3] {
        assert_eq!(response.status(), StatusCode::CREATED);
        bodies.push(response.text().await.unwrap());
    }
    assert!(bodies.windows(2).all(|pair| pair[0] == pair[1]));
}

#[tokio::test]
async fn callers_without_write_access_see_active_products_only() {
    let world = World::start().await;
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let reader = world.key(&[Scope::CatalogRead]).await;
    let (active, _) = world.product(&writer, "A", "active").await;
    let (draft, _) = world.product(&writer, "D", "draft").await;
    world.product(&writer, "Z", "archived").await;
    let place = |product: &Value| format!("/v1/products/{}", product["id"].as_str().unwrap());
    let count = |request: reqwest::RequestBuilder| async {
        let page: Value = request.read_json().await;
        page["items"].as_array().unwrap().len()
    };
    for credential in [None, Some(&reader)] {
        let get = |path: &str| match credential {
            Some(key) => world.get_as(key, path),
            None => world.visit(path),
        };
        assert_eq!(count(get("/v1/products")).await, 1);
        assert_eq!(
            count(get("/v1/products?status=draft&status=archived")).await,
            0
        );
        assert_eq!(
            count(get("/v1/products?status=draft&status=active")).await,
            1
        );
        assert_eq!(get(&place(&active)).status().await, StatusCode::OK);
        problem(get(&place(&draft)).fetch().await, "not-found").await;
    }
    assert_eq!(count(world.get_as(&writer, "/v1/products")).await, 3);
    let drafts = world.get_as(&writer, "/v1/products?status=draft");
    assert_eq!(count(drafts).await, 1);
    let seen = world.get_as(&writer, &place(&draft)).fetch().await;
    assert_eq!(seen.headers()["cache-control"], "private, no-cache");
}

async fn pages_filters_and_sorting_work_together(world: World) {
    let writer = world.key(&[Scope::CatalogWrite]).await;
    for n in 0..7 {
        world.product(&writer, &format!("LAMP-{n}"), "active").await;
    }
    let path = "/v1/products?limit=3&sort=name&category=lamps&status=active";
    let items = world.items(path).await;
    let skus: Vec<_> = items
        .iter()
        .map(|item| item["variant"]["sku"].clone())
        .collect();
    assert_eq!(
        skus,
        (0..7)
            .map(|n| json!(format!("LAMP-{n}")))
            .collect::<Vec<_>>()
    );
    let none = world.visit("/v1/products?slug=red").fetch().await;
    assert_eq!(
        none.json::<Value>().await.unwrap(),
        json!({"items": [], "next_cursor": null, "unmatched_filters": [{"name": "slug", "value": "red"}]})
    );
}

async fn views_have_the_access_of_their_product_and_keep_its_etag(world: World) {
    let writer = world.key(&[Scope::CatalogWrite]).await;
    let path = |product: &Value| format!("/v1/products/{}", product["id"].as_str().unwrap());
    let view = |path: &str| world.request(Method::POST, &format!("{path}/views"));
    let (lamp, _) = world.product(&writer, "LAMP", "active").await;
    let (draft, _) = world.product(&writer, "DRAFT", "draft").await;
    let lamp = path(&lamp);
    let draft = path(&draft);
    let tag = header(&world.visit(&lamp).fetch().await, "etag");
    assert_eq!(view(&lamp).status().await, StatusCode::NO_CONTENT);
    assert_eq!(header(&world.visit(&lamp).fetch().await, "etag"), tag);
    problem(view(&draft).fetch().await, "not-found").await;
    let by_writer = view(&draft).bearer_auth(&writer);
    assert_eq!(by_writer.status().await, StatusCode::NO_CONTENT);
    let unknown = "/v1/products/01973c1e-5a0b-7c3e-9f0e-6d2b8a4c1f57";
    problem(view(unknown).fetch().await, "not-found").await;

    world.product(&writer, "NEWER", "active").await;
    let popular = async || {
        let request = world.visit("/v1/products?sort=popular");
        let list = request.bearer_auth(&writer).read_json().await;
        let items = list["items"].as_array().unwrap().iter();
        items
            .map(|item| item["variant"]["sku"].clone())
            .collect::<Vec<_>>()
    };
    assert_eq!(popular().await, ["NEWER", "DRAFT", "LAMP"]);
    assert_eq!(world.catalog.update_popularity().await.unwrap(), 2);
    CatalogCache::purge_lists(&world.store).await.unwrap();
    let is_sorted = || async { popular().await == ["DRAFT", "LAMP", "NEWER"] };
    eventually("the list has the new order", SOON, is_sorted).await;
}
