//! The content that a storefront shows: descriptions, old slugs, featured products and categories.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_web::auth::Scope;

use crate::world::{Fetch as _, FromWorld, Pending as _, World, id_of, merged, product};

on_both_databases! {
    html_is_sanitized_on_each_write_and_follows_the_text
    html_is_bounded
    a_page_has_its_texts_once_and_related_products
    an_old_slug_leads_to_its_product_until_another_takes_it
    featured_products_keep_their_place_and_reveal_no_draft
    featured_products_survive_swapped_slugs
    only_known_products_can_be_featured
    a_category_is_found_by_its_slug_and_a_hidden_one_is_unknown
    an_old_slug_leads_to_its_category_until_another_takes_it
    a_category_has_seo_texts_and_can_leave_the_menu
    a_product_needs_no_category
    a_sheet_keeps_and_clears_categories
    invalid_categories_of_a_product_are_rejected
    changes_of_categories_reach_only_editors
    an_exported_sheet_changes_nothing_and_an_old_row_is_rejected
    a_dry_run_lists_the_fields_that_would_change
    a_dry_run_lists_the_first_products_by_sku
}

struct Shop {
    world: World,
    key: String,
}

impl FromWorld for Shop {
    async fn from_world(world: World) -> Self {
        let key = world.key(&Scope::ALL).await;
        Self { world, key }
    }
}

impl Shop {
    async fn send(&self, method: Method, path: &str, body: Value) -> (StatusCode, Value) {
        let request = if path.starts_with("/v1/categories") || method == Method::POST {
            self.world.request(method, path)
        } else {
            self.world.overwrite(method, path)
        };
        let response = request.bearer_auth(&self.key).json(&body).fetch().await;
        (response.status(), response.json().await.unwrap_or_default())
    }

    async fn write(&self, method: Method, path: &str, body: Value) -> Value {
        let (status, body) = self.send(method, path, body).await;
        assert!(status.is_success(), "{path}: {body}");
        body
    }

    /// Creates an active product in `Home/Lamps` whose slug is its SKU, with further fields. Returns its path.
    async fn create(&self, sku: &str, fields: Value) -> String {
        let mut new = product(sku, "active");
        new["slug"] = sku.into();
        new["categories"] = json!(["Home/Lamps"]);
        new.as_object_mut()
            .unwrap()
            .extend(fields.as_object().unwrap().clone());
        format!(
            "/v1/products/{}",
            id_of(&self.write(Method::POST, "/v1/products", new).await)
        )
    }

    async fn rename(&self, slug: &str, new: &str) {
        self.write(
            Method::PATCH,
            &format!("/v1/products/{slug}"),
            json!({"slug": new}),
        )
        .await;
    }

    /// Reads the newest state without a key.
    async fn public(&self, path: &str) -> (u16, Value) {
        let response = self
            .world
            .get(path)
            .header("cache-control", "no-cache, stale-if-error=0")
            .fetch()
            .await;
        (response.status().as_u16(), response.json().await.unwrap())
    }

    async fn slugs(&self, query: &str) -> String {
        slugs_in(&self.public(&format!("/v1/search?{query}")).await.1)
    }

    async fn import(&self, query: &str, file: &str) -> String {
        let path = format!("/v1/catalog/import?{query}");
        self.world
            .post_as(&self.key, &path)
            .body(file.to_owned())
            .read_text()
            .await
    }
}

fn slugs_in(page: &Value) -> String {
    let items = page["items"].as_array().unwrap_or_else(|| panic!("{page}"));
    items
        .iter()
        .map(|product| product["slug"].as_str().unwrap())
        .collect::<Vec<_>>()
        .join(" ")
}

/// Returns the id in the path of a product.
fn id_in(path: &str) -> &str {
    path.trim_start_matches("/v1/products/")
}

async fn html_is_sanitized_on_each_write_and_follows_the_text(shop: Shop) {
    let hostile =
        "<ul><li onclick=steal()>Warm &amp; soft</li><li>Wool</li></ul><script>steal()</script>";
    let formatted = json!([
        "Warm & soft\nWool",
        "<ul><li>Warm &amp; soft</li><li>Wool</li></ul>"
    ]);
    let path = shop
        .create("a", json!({"description": "", "description_html": hostile}))
        .await;
    let texts = async || {
        let (_, product) = shop.public(&path).await;
        json!([product["description"], product["description_html"]])
    };
    assert_eq!(texts().await, formatted);
    shop.write(Method::PATCH, &path, json!({"name": "Scarf"}))
        .await;
    assert_eq!(texts().await, formatted);
    let mut whole = product("a", "active");
    whole["slug"] = "a".into();
    whole["description"] = "".into();
    whole["description_html"] = hostile.into();
    for way in ["patch", "put", "ndjson", "sheet", "shopify"] {
        shop.write(Method::PATCH, &path, json!({"description": "1 < 2"}))
            .await;
        assert_eq!(texts().await, json!(["1 < 2", null]));
        let patch = json!({"description_html": hostile});
        match way {
            "patch" => drop(shop.write(Method::PATCH, &path, patch).await),
            "put" => drop(shop.write(Method::PUT, &path, whole.clone()).await),
            "ndjson" => drop(
                shop.import(
                    "",
                    &json!({"sku": "a", "description_html": hostile}).to_string(),
                )
                .await,
            ),
            "sheet" => drop(
                shop.import("", &format!("sku,description_html\na,{hostile}"))
                    .await,
            ),
            _ => drop(
                shop.import(
                    "currency=EUR",
                    &format!("Handle,Title,Body (HTML),Variant SKU\na,A,{hostile},a"),
                )
                .await,
            ),
        }
        assert_eq!(texts().await, formatted, "{way}");
    }
    shop.write(Method::PATCH, &path, json!({"description_html": null}))
        .await;
    assert_eq!(texts().await, json!(["Warm & soft\nWool", null]));
}

async fn html_is_bounded(shop: Shop) {
    let path = shop.create("a", json!({})).await;
    for (html, status) in [
        ("<p>long</p>".repeat(4_000), 200),
        ("x".repeat(100_001), 422),
        ("<b>".repeat(10_001), 422),
    ] {
        assert_eq!(
            shop.send(Method::PATCH, &path, json!({"description_html": html}))
                .await
                .0,
            status
        );
    }
}

async fn a_page_has_its_texts_once_and_related_products(shop: Shop) {
    let variant = |sku: &str, text: &str| json!({"sku": sku, "options": {"Size": sku}, "regular_price": 900, "description": text});
    let tee = json!({"name": "Tee", "status": "active", "categories": ["Home/Lamps"], "currency": "EUR", "seo_title": "Tee",
        "description_html": "<p>Shared</p>", "variants": [variant("T0", ""), variant("T1", ""), variant("T2", "Own")]});
    shop.write(Method::POST, "/v1/products", tee).await;
    shop.create("other", json!({})).await;
    shop.create("newest", json!({})).await;
    shop.create("secret", json!({"status": "draft"})).await;
    shop.slugs("").await;
    let (_, page) = shop.public("/v1/products/tee").await;
    assert_eq!(page.to_string().matches("Shared").count(), 2, "{page}");
    assert_eq!(
        [
            &page["description"],
            &page["description_html"],
            &page["seo_title"]
        ],
        ["Shared", "<p>Shared</p>", "Tee"]
    );
    assert_eq!(page["variants"][2]["description"], "Own");
    let path = json!([{"key": "Home", "name": "Home", "slug": "home"}, {"key": "Home/Lamps", "name": "Lamps", "slug": "home-lamps"}]);
    assert_eq!(page["breadcrumbs"], path);
    assert_eq!(page["categories"], json!(["Home/Lamps"]));
    for (path, expected) in [
        ("tee/related", "newest other"),
        ("newest/related?limit=1", "other"),
        (&format!("{}/related?limit=1", id_of(&page)), "newest"),
    ] {
        let (_, related) = shop.public(&format!("/v1/products/{path}")).await;
        assert_eq!(slugs_in(&related), expected, "{path}");
    }
    for (path, status) in [
        ("secret/related", 404),
        ("nothing/related", 404),
        ("tee/related?limit=25", 400),
    ] {
        assert_eq!(
            shop.public(&format!("/v1/products/{path}")).await.0,
            status,
            "{path}"
        );
    }
    let of_draft = shop.world.get_as(&shop.key, "/v1/products/secret/related");
    assert_eq!(slugs_in(&of_draft.read_json().await), "newest other tee");
    shop.write(
        Method::PATCH,
        "/v1/categories/Home",
        json!({"name": "Living"}),
    )
    .await;
    assert_eq!(
        shop.public("/v1/products/tee").await.1["breadcrumbs"][0]["name"],
        "Living"
    );
    let (_, cart) = shop.public("/v1/availability?sku=T1&details=true").await;
    assert_eq!(cart["items"][0]["product"]["slug"], "tee");
    assert_eq!(cart["items"][0]["options"], json!({"Size": "T1"}));
}

async fn an_old_slug_leads_to_its_product_until_another_takes_it(shop: Shop) {
    let found = async |slug: &str| {
        let request = shop.world.get(&format!("/v1/products/{slug}"));
        let response = request.header("cache-control", "no-cache").fetch().await;
        let path = match response.status() {
            StatusCode::MOVED_PERMANENTLY => response
                .url()
                .join(response.headers()["location"].to_str().unwrap())
                .unwrap(),
            _ => response.url().clone(),
        };
        shop.public(path.path()).await.1["slug"].clone()
    };
    let path = shop.create("s0", json!({})).await;
    assert_eq!(found("s0").await, "s0");
    for number in 0..8 {
        shop.rename(&format!("s{number}"), &format!("s{}", number + 1))
            .await;
    }
    shop.import("", r#"{"sku": "s0", "slug": "лампа"}"#).await;
    assert_eq!([found("s0").await, found("s8").await], ["лампа"; 2]);
    let other = shop.create("s1", json!({"status": "draft"})).await;
    assert_eq!(found("s1").await, Value::Null, "a draft has the slug");
    shop.write(Method::PATCH, &other, json!({"status": "active"}))
        .await;
    assert_eq!([found("s0").await, found("s1").await], ["лампа", "s1"]);
    shop.write(Method::PATCH, &path, json!({"slug": "s0"}))
        .await;
    assert_eq!([found("s0").await, found("лампа").await], ["s0"; 2]);
    for slug in ["between", "again"] {
        shop.write(Method::PATCH, &path, json!({"slug": slug}))
            .await;
    }
    assert_eq!(found("s0").await, "again");
    shop.write(
        Method::PATCH,
        &path,
        json!({"slug": "secret", "status": "draft"}),
    )
    .await;
    assert_eq!(shop.public("/v1/products/s0").await.0, 404);
    let moved = shop
        .world
        .get_as(&shop.key, "/v1/products/s0?details=true")
        .fetch()
        .await;
    assert_eq!(moved.headers()["location"], "secret?details=true");
    shop.write(Method::DELETE, &path, Value::Null).await;
    assert_eq!(
        shop.world
            .get_as(&shop.key, "/v1/products/s0")
            .status()
            .await,
        404
    );
}

async fn featured_products_keep_their_place_and_reveal_no_draft(shop: Shop) {
    let mut paths = Vec::new();
    for (slug, status) in [
        ("a", "active"),
        ("b", "active"),
        ("c", "active"),
        ("d", "active"),
        ("secret", "draft"),
    ] {
        paths.push(
            shop.create(
                slug,
                json!({"status": status, "attributes": {"even": slug == "b" || slug == "d"}}),
            )
            .await,
        );
    }
    let [a, b, secret] = [0, 1, 4].map(|at| id_in(&paths[at]));
    let feature = async |ids: Value| {
        let patch = json!({"featured": ids});
        shop.send(Method::PATCH, "/v1/categories/Home", patch).await
    };
    assert_eq!(shop.slugs("category=home").await, "d c b a");
    assert_eq!(
        feature(json!([b, secret, a])).await.1["featured"],
        json!([b, secret, a])
    );
    assert_eq!(shop.slugs("category=home").await, "b a d c");
    assert_eq!(
        shop.slugs("category=home&attribute=even:false").await,
        "a c"
    );
    assert_eq!(shop.slugs("category=home&sort=newest").await, "d c b a");

    shop.rename("b", "bee").await;
    shop.create("new", json!({"slug": "b"})).await;
    assert_eq!(shop.slugs("category=home").await, "bee a b d c");
    assert_eq!(
        shop.public("/v1/categories").await.1["items"][0]["featured"],
        json!([b, a])
    );
    shop.write(Method::DELETE, &paths[0], Value::Null).await;
    let saved = shop
        .write(
            Method::PATCH,
            "/v1/categories/Home",
            json!({"name": "Start"}),
        )
        .await;
    assert_eq!(saved["featured"], json!([b, secret]));
    assert_eq!(
        shop.public("/v1/categories/home").await.1["featured"],
        json!([b])
    );
    feature(Value::Null).await;
    assert_eq!(shop.slugs("category=home").await, "b d c bee");
    assert_eq!(shop.public("/v1/search?sort=featured").await.0, 400);
}

async fn featured_products_survive_swapped_slugs(shop: Shop) {
    let x = shop.create("x", json!({})).await;
    let y = shop.create("y", json!({})).await;
    shop.create("newest", json!({})).await;
    let featured = json!([id_in(&x), id_in(&y)]);
    let patch = json!({"featured": featured});
    shop.write(Method::PATCH, "/v1/categories/Home", patch)
        .await;
    for (slug, new) in [("x", "z"), ("y", "x"), ("z", "y")] {
        shop.rename(slug, new).await;
    }
    let (_, category) = shop.public("/v1/categories/home").await;
    assert_eq!(category["featured"], featured);
    assert_eq!(shop.slugs("category=home").await, "y x newest");

    // Without a variant that is for sale, a product is as private as a draft.
    shop.write(Method::PATCH, &x, json!({"enabled": false}))
        .await;
    let (_, category) = shop.public("/v1/categories/home").await;
    assert_eq!(category["featured"], json!([id_in(&y)]));
    assert_eq!(shop.slugs("category=home").await, "x newest");
}

async fn only_known_products_can_be_featured(shop: Shop) {
    let path = shop.create("a", json!({})).await;
    let id = id_in(&path);
    let feature = async |ids: Value| {
        let patch = json!({"featured": ids});
        shop.send(Method::PATCH, "/v1/categories/Home", patch).await
    };
    let unknown = "00000000-0000-7000-8000-000000000000";
    let (status, problem) = feature(json!([id, unknown, id])).await;
    assert_eq!(
        (status.as_u16(), problem["errors"].as_array().map(Vec::len)),
        (422, Some(2)),
        "{problem}"
    );
    assert_eq!(feature(json!(["a"])).await.0, 422);
    assert_eq!(feature(json!(vec![id; 501])).await.0, 422);
}

async fn a_category_is_found_by_its_slug_and_a_hidden_one_is_unknown(shop: Shop) {
    shop.create("a", json!({})).await;
    shop.create("b", json!({"categories": ["Spring"], "status": "draft"}))
        .await;
    let (_, page) = shop.public("/v1/search?category=home-lamps").await;
    let home = json!({"key": "Home", "name": "Home", "slug": "home"});
    let lamps = json!({"key": "Home/Lamps", "name": "Lamps", "slug": "home-lamps", "description": "", "ancestors": [home]});
    assert_eq!(page["category"], lamps);
    for route in [
        "search?",
        "products?status=active&",
        "search?status=active&q=a&",
    ] {
        let path = |category: &str| format!("/v1/{route}category={category}");
        assert_eq!(
            shop.public(&path("home")).await.1["items"][0]["variant"]["sku"],
            "a",
            "{route}"
        );
        let (status, hidden) = shop.public(&path("spring")).await;
        let (_, unknown) = shop.public(&path("autumn")).await;
        assert_eq!(
            (status, hidden.to_string().replace("spring", "autumn")),
            (200, unknown.to_string()),
            "{route}"
        );
    }
    assert_eq!(
        shop.public("/v1/search?category=home&q=nothing").await.1["total"],
        0
    );
    assert_eq!(
        shop.public("/v1/products?category=home&sku=nothing")
            .await
            .0,
        200
    );
}

async fn an_old_slug_leads_to_its_category_until_another_takes_it(shop: Shop) {
    shop.create("lamp", json!({"categories": ["Desk"]})).await;
    shop.create("rug", json!({"categories": ["Floor"]})).await;
    let set_slug = async |key: &str, slug: &str| {
        let path = format!("/v1/categories/{key}");
        shop.write(Method::PATCH, &path, json!({"slug": slug}))
            .await;
    };
    let assert_leads_to = async |slug: &str, present_slug: &str, sku: &str| {
        let (_, category) = shop.public(&format!("/v1/categories/{slug}")).await;
        assert_eq!(category["slug"], present_slug, "{slug}");
        for route in ["search?", "products?", "search?q=lamp&"] {
            let (_, page) = shop.public(&format!("/v1/{route}category={slug}")).await;
            assert_eq!(page["items"][0]["variant"]["sku"], sku, "{route}{slug}");
            assert_eq!(page["items"][1], Value::Null, "{route}{slug}");
            assert_eq!(page["unmatched_filters"], json!([]), "{route}{slug}");
        }
        let (_, page) = shop.public(&format!("/v1/search?category={slug}")).await;
        assert_eq!(page["category"]["slug"], present_slug, "{slug}");
    };
    set_slug("Desk", "office").await;
    set_slug("Desk", "study").await;
    for slug in ["desk", "office", "study"] {
        assert_leads_to(slug, "study", "lamp").await;
    }

    // Only a slug that an editor chooses takes the place of an old one.
    let derived = shop
        .write(Method::PUT, "/v1/categories/Office", json!({}))
        .await;
    assert_ne!(derived["slug"], "office");
    assert_leads_to("office", "study", "lamp").await;
    set_slug("Floor", "office").await;
    assert_leads_to("office", "office", "rug").await;
    assert_leads_to("desk", "study", "lamp").await;
    set_slug("Floor", "ground").await;
    assert_leads_to("office", "ground", "rug").await;
}

async fn a_category_has_seo_texts_and_can_leave_the_menu(shop: Shop) {
    const HOME: &str = "/v1/categories/Home";
    shop.create("a", json!({})).await;
    let (_, plain) = shop.public(HOME).await;
    assert_eq!(plain["in_menu"], true);
    assert_eq!(plain.get("seo_title"), None);
    assert_eq!(plain.get("seo_description"), None);

    let fields = json!({"seo_title": "Lamps for your home", "seo_description": "Desk and floor lamps.", "in_menu": false});
    let expected = merged(plain.clone(), &fields);
    assert_eq!(shop.write(Method::PATCH, HOME, fields).await, expected);
    assert_eq!(shop.public(HOME).await.1, expected);
    assert_eq!(shop.public("/v1/categories").await.1["items"][0], expected);
    let (_, page) = shop.public("/v1/search?category=home&facet=category").await;
    assert_eq!(page["items"][0]["variant"]["sku"], "a");
    assert_eq!(page["category"]["seo_title"], expected["seo_title"]);
    assert_eq!(
        page["category"]["seo_description"],
        expected["seo_description"]
    );
    let values = page["facets"][0]["values"].as_array().unwrap();
    let home = values.iter().find(|value| value["value"] == "Home");
    assert_eq!(home.unwrap()["in_menu"], false);

    for (field, length) in [
        ("seo_title", 0),
        ("seo_title", 201),
        ("seo_description", 0),
        ("seo_description", 1_001),
    ] {
        let patch = json!({field: "x".repeat(length)});
        let (status, problem) = shop.send(Method::PATCH, HOME, patch).await;
        assert_eq!(status, 422, "{field} {length}");
        assert_eq!(problem["errors"][0]["pointer"], format!("/{field}"));
    }
    let cleared = json!({"seo_title": null, "seo_description": null, "in_menu": null});
    assert_eq!(shop.write(Method::PATCH, HOME, cleared).await, plain);
}

async fn a_product_needs_no_category(shop: Shop) {
    let new = json!({"sku": "a", "slug": "a", "name": "Lamp", "status": "active", "regular_price": 900, "currency": "EUR"});
    let created = shop.write(Method::POST, "/v1/products", new).await;
    assert_eq!(created["categories"], json!([]));
    assert!(shop.world.catalog.categories().await.unwrap().is_empty());
    let other = shop.create("b", json!({})).await;
    assert_eq!(shop.slugs("category=home").await, "b");

    let (_, page) = shop.public("/v1/search?sku=a&facet=category").await;
    assert_eq!(page["items"][0]["categories"], json!([]));
    assert_eq!(page["facets"][0]["values"], json!([]));
    let (status, page) = shop.public("/v1/products/a").await;
    assert_eq!(status, 200, "{page}");
    assert_eq!(page["categories"], json!([]));
    assert_eq!(page["breadcrumbs"], json!([]));
    let related = shop.public("/v1/products/a/related").await;
    assert_eq!(related, (200, json!({"items": []})));

    let cleared = shop
        .write(Method::PATCH, &other, json!({"categories": null}))
        .await;
    assert_eq!(cleared["categories"], json!([]));
    assert_eq!(shop.slugs("category=home").await, "");
    assert_eq!(shop.slugs("sort=newest").await, "b a");
}

async fn a_sheet_keeps_and_clears_categories(shop: Shop) {
    let categories = json!(["Sale", "Home/Lamps"]);
    let with = shop.create("a", json!({"categories": categories})).await;
    let without = shop.create("b", json!({"categories": []})).await;
    let export = shop
        .world
        .get_as(&shop.key, "/v1/catalog/export?format=csv");
    let file = export.read_text().await;
    let header = file.lines().next().unwrap();
    assert!(header.contains(",categories,"), "{header}");
    let report = shop.import("", &file).await;
    assert!(report.contains(r#""unchanged":2,"failed":0"#), "{report}");
    assert_eq!(shop.public(&with).await.1["categories"], categories);
    assert_eq!(shop.public(&without).await.1["categories"], json!([]));

    shop.import("", "sku,categories\na,\nb,Sale | Home/Lamps")
        .await;
    assert_eq!(shop.public(&with).await.1["categories"], json!([]));
    assert_eq!(shop.public(&without).await.1["categories"], categories);
}

async fn invalid_categories_of_a_product_are_rejected(shop: Shop) {
    let too_many: Vec<_> = (0..33).map(|number| format!("C{number}")).collect();
    for (categories, pointer) in [
        (json!(["Sale", ""]), "/categories/1"),
        (json!(["Sale", "Home", "Sale"]), "/categories"),
        (json!(too_many), "/categories"),
    ] {
        let new = merged(product("a", "active"), &json!({"categories": categories}));
        let request = shop.world.post_as(&shop.key, "/v1/products").json(&new);
        request.fetch().invalid_at(pointer).await;
    }
    shop.create("a", json!({"categories": too_many[..32]}))
        .await;
}

async fn changes_of_categories_reach_only_editors(shop: Shop) {
    let start = shop
        .world
        .get_as(&shop.key, "/v1/changes?after=now")
        .read_json()
        .await;
    let path = format!(
        "/v1/changes?wait_seconds=0&after={}",
        start["next_cursor"].as_str().unwrap()
    );
    shop.create("a", json!({})).await;
    shop.write(Method::PUT, "/v1/categories/Empty", json!({}))
        .await;
    shop.write(
        Method::PATCH,
        "/v1/categories/Empty",
        json!({"position": 1}),
    )
    .await;
    shop.write(Method::DELETE, "/v1/categories/Empty", Value::Null)
        .await;
    let only = format!("{path}&topic=category");
    let has_all = async || {
        let page = shop.world.get_as(&shop.key, &only).read_json().await;
        let changes: Vec<_> = page["items"]
            .as_array()
            .unwrap()
            .iter()
            .map(|change| json!([change["key"], change["kind"]]))
            .collect();
        json!(changes)
            == json!([
                ["Home", "created"],
                ["Home/Lamps", "created"],
                ["Empty", "created"],
                ["Empty", "updated"],
                ["Empty", "deleted"]
            ])
    };
    stanchion_testkit::eventually("the feed has the categories", crate::world::SOON, has_all).await;
    let reader = shop.world.key(&[Scope::CatalogRead]).await;
    shop.world
        .get_as(&reader, &only)
        .fetch()
        .refused(403, "forbidden")
        .await;
    assert!(
        !shop
            .world
            .get_as(&reader, &path)
            .read_text()
            .await
            .contains("category")
    );
}

async fn an_exported_sheet_changes_nothing_and_an_old_row_is_rejected(shop: Shop) {
    let attributes = json!({"size": 42, "fit": "42", "ratio": 1.5, "new": true, "tags": ["a | b", "=c"], "note": " two\r\nlines "});
    let fields = json!({"name": "=1+1", "attributes": attributes, "private_attributes": {"margin": 7}, "barcode": "0012345678905",
        "description": "", "description_html": "<p>One, \"two\"</p>", "categories": ["Home/Lamps", "Hats, caps"]});
    let path = shop.create("00123", fields).await;
    shop.create(
        "b",
        json!({"status": "draft", "regular_price": 1299, "sale": {"price": 999}, "cost": 500}),
    )
    .await;
    shop.write(
        Method::POST,
        "/v1/stock/00123/adjustments",
        json!({"delta": 3}),
    )
    .await;
    let export = async |key: &str| {
        shop.world
            .get_as(key, "/v1/catalog/export?format=csv")
            .read_text()
            .await
    };
    let without_time = |file: &str| {
        let (_, rest) = file.split_once(",EUR,3,,'").unwrap();
        let (exported_at, _) = rest.split_once(',').unwrap();
        file.replace(exported_at, "TIME")
    };
    let file = export(&shop.key).await;
    assert!(
        file.contains(",'00123,'=1+1,active,")
            && without_time(&file).contains(",EUR,3,,'TIME,yes,")
            && file.contains("private:margin"),
        "{file}"
    );
    for query in ["", "set_stock=true"] {
        let report = shop.import(query, &file).await;
        assert!(report.contains(r#""unchanged":2,"failed":0"#), "{report}");
    }
    assert_eq!(without_time(&export(&shop.key).await), without_time(&file));
    let public = export(&shop.world.key(&[Scope::CatalogRead]).await).await;
    assert!(
        ["private:", "quantity", "draft"]
            .iter()
            .all(|text| !public.contains(text)),
        "{public}"
    );

    let (_, page) = shop.public(&path).await;
    let id = id_of(&page["variants"][0]);
    assert!(
        shop.import("", &format!("id,version,price\n{id},1,8.5"))
            .await
            .contains(r#""updated":1"#)
    );
    for (file, reason) in [
        (file.clone(), "has changed since"),
        (format!("id,sku,price\n{id},123,1"), "is not the SKU"),
    ] {
        let report = shop.import("", &file).await;
        assert!(
            report.contains(reason) && report.contains(r#""updated":0"#),
            "{report}"
        );
    }
    assert_eq!(
        shop.public(&path).await.1["variants"][0]["price"]["amount"],
        850
    );
}

/// Returns the `changes` in the last line of an import.
fn changes(report: &str) -> Value {
    let end: Value = serde_json::from_str(report.lines().last().unwrap()).unwrap();
    end["changes"].clone()
}

async fn a_dry_run_lists_the_fields_that_would_change(shop: Shop) {
    let euros = |amount: i64| json!({"amount": amount, "decimal": format!("{}.00", amount / 100), "currency": "EUR"});
    let start = "a".repeat(500);
    let end = "z".repeat(500);
    for sku in ["a", "b", "c"] {
        let fields = json!({"name": "Lamp", "regular_price": 1000, "attributes": {"color": "red"},
            "description": format!("{start}1{end}")});
        shop.create(sku, fields).await;
    }
    let file = format!(
        "sku,name,regular_price,sale_price,currency,quantity,attribute:color,description\n\
         a,Lamp,12,8,EUR,0,,{start}2{end}\n\
         b,Lamp,10,,EUR,7,red,{start}1{end}\n\
         c,Lamp,10,,EUR,0,red,{start}1{end}\n\
         d,Shade,5,,EUR,,,\n\
         e,,5,,EUR,,,\n"
    );
    let excerpt = |digit| format!("…{}{digit}{}…", &start[..30], &end[..129]);
    let expected = json!([
        {"sku": "a", "name": "Lamp", "is_new": false, "fields": [
            {"field": "attributes/color", "old": "red", "new": null},
            {"field": "description", "old": excerpt(1), "new": excerpt(2)},
            {"field": "regular_price", "old": euros(1000), "new": euros(1200)},
            {"field": "sale/price", "old": null, "new": euros(800)}]},
        {"sku": "b", "name": "Lamp", "is_new": false, "fields": [{"field": "quantity", "old": 0, "new": 7}]},
        {"sku": "d", "name": "Shade", "is_new": true, "fields": [
            {"field": "regular_price", "old": null, "new": euros(500)},
            {"field": "status", "old": null, "new": "draft"}]},
    ]);
    let dry_run = async || changes(&shop.import("dry_run=true&set_stock=true", &file).await);
    assert_eq!(dry_run().await, expected);
    let report = shop.import("set_stock=true", &file).await;
    assert_eq!(changes(&report), Value::Null);
    assert_eq!(dry_run().await, Value::Null);
}

async fn a_dry_run_lists_the_first_products_by_sku(shop: Shop) {
    let line = |number| product(&format!("S{number:03}"), "active").to_string();
    let file = (0..250).rev().map(line).collect::<Vec<_>>().join("\n");
    let listed = changes(&shop.import("dry_run=true", &file).await);
    assert_eq!(listed.as_array().unwrap().len(), 200);
    assert_eq!([&listed[0]["sku"], &listed[199]["sku"]], ["S000", "S199"]);
}
