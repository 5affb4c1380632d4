//! The content that a storefront shows: descriptions, old slugs, featured products and categories.

use reqwest::{Method, StatusCode};
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use crate::shop::Shop;
use crate::world::{merged, product};

on_both_databases! {
    html_is_sanitized_on_each_write_and_follows_the_text
    html_is_bounded
    html_that_the_parser_would_multiply_is_refused_on_each_route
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

/// Creates an active product in `Home/Lamps` whose slug is its SKU, with further fields. Returns
/// its path.
async fn create(shop: &Shop, sku: &str, fields: Value) -> String {
    let mut new = product(sku, "active");
    new["slug"] = sku.into();
    new["categories"] = json!(["Home/Lamps"]);
    new.as_object_mut()
        .unwrap()
        .extend(fields.as_object().unwrap().clone());
    format!(
        "/v1/products/{}",
        id_of(&shop.post("/v1/products", new).await)
    )
}

async fn rename(shop: &Shop, slug: &str, new: &str) {
    shop.patch(&format!("/v1/products/{slug}"), json!({"slug": new}))
        .await;
}

/// Reads the newest state without a key.
async fn read_public(shop: &Shop, path: &str) -> (u16, Value) {
    let response = shop
        .visit(path)
        .header("cache-control", "no-cache, stale-if-error=0")
        .fetch()
        .await;
    (response.status().as_u16(), response.json().await.unwrap())
}

async fn find_slugs(shop: &Shop, query: &str) -> String {
    slugs_in(&read_public(shop, &format!("/v1/search?{query}")).await.1)
}

async fn import(shop: &Shop, query: &str, file: &str) -> String {
    let path = format!("/v1/catalog/import?{query}");
    shop.request(Method::POST, &path)
        .body(file.to_owned())
        .read_text()
        .await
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
    let path = create(
        &shop,
        "a",
        json!({"description": "", "description_html": hostile}),
    )
    .await;
    let texts = async || {
        let (_, product) = read_public(&shop, &path).await;
        json!([product["description"], product["description_html"]])
    };
    assert_eq!(texts().await, formatted);
    shop.patch(&path, json!({"name": "Scarf"})).await;
    assert_eq!(texts().await, formatted);
    let mut whole = product("a", "active");
    whole["slug"] = "a".into();
    whole["description"] = "".into();
    whole["description_html"] = hostile.into();
    for way in ["patch", "put", "ndjson", "sheet", "shopify"] {
        shop.patch(&path, json!({"description": "1 < 2"})).await;
        assert_eq!(texts().await, json!(["1 < 2", null]));
        let patch = json!({"description_html": hostile});
        match way {
            "patch" => drop(shop.patch(&path, patch).await),
            "put" => drop(shop.put(&path, whole.clone()).await),
            "ndjson" => drop(
                import(
                    &shop,
                    "",
                    &json!({"sku": "a", "description_html": hostile}).to_string(),
                )
                .await,
            ),
            "sheet" => drop(import(&shop, "", &format!("sku,description_html\na,{hostile}")).await),
            _ => drop(
                import(
                    &shop,
                    "currency=EUR",
                    &format!("Handle,Title,Body (HTML),Variant SKU\na,A,{hostile},a"),
                )
                .await,
            ),
        }
        assert_eq!(texts().await, formatted, "{way}");
    }
    shop.patch(&path, json!({"description_html": null})).await;
    assert_eq!(texts().await, json!(["Warm & soft\nWool", null]));
}

async fn html_is_bounded(shop: Shop) {
    let path = create(&shop, "a", json!({})).await;
    for (html, status) in [
        ("<p>long</p>".repeat(4_000), 200),
        ("x".repeat(100_001), 422),
        ("<b>".repeat(10_001), 422),
    ] {
        assert_eq!(
            shop.call(Method::PATCH, &path, &json!({"description_html": html}))
                .await
                .0,
            status
        );
    }
}

async fn html_that_the_parser_would_multiply_is_refused_on_each_route(shop: Shop) {
    let path = create(&shop, "a", json!({})).await;
    // Each paragraph reopens all the fonts. The sanitizer removes them, so its result is small.
    let fonts: String = (0..150).map(|n| format!("<font a{n}>")).collect();
    let html = format!("<p>{fonts}{}", "<p>x".repeat(400));
    let patch = json!({"description_html": html});
    let (status, problem) = shop.call(Method::PATCH, &path, &patch).await;
    assert_eq!(status, 422);
    assert_eq!(problem["errors"][0]["pointer"], "/description_html");

    let line = json!({"sku": "a", "description_html": html}).to_string();
    let sheet = format!("sku,description_html\na,{html}");
    let shopify = format!("Handle,Title,Body (HTML),Variant SKU\na,A,{html},a");
    for query in ["currency=EUR&dry_run=true", "currency=EUR"] {
        for (file, expected) in [
            (&line, r#""failed":1"#),
            (&sheet, r#""failed":1"#),
            (&shopify, r#""shortened""#),
        ] {
            let report = import(&shop, query, file).await;
            assert!(report.contains(expected), "{report}");
        }
    }
    let sheet = format!("sku,description_html\na,{}", "x".repeat((1 << 20) + 1));
    let report = import(&shop, "currency=EUR", &sheet).await;
    assert!(report.contains("has more than 1 MiB"), "{report}");
    let (_, page) = read_public(&shop, &path).await;
    assert_eq!(page["description"], ["x"; 400].join("\n"));
    assert_eq!(page["description_html"], Value::Null);
}

async fn a_page_has_its_texts_once_and_related_products(shop: Shop) {
    let variant = |sku: &str, text: &str| json!({"sku": sku, "options": {"Size": sku}, "regular_price": 900, "description": text});
    let tee = json!({"name": "Tee", "status": "active", "categories": ["Home/Lamps"], "currency": "EUR", "seo_title": "Tee",
        "description_html": "<p>Shared</p>", "variants": [variant("T0", ""), variant("T1", ""), variant("T2", "Own")]});
    shop.post("/v1/products", tee).await;
    create(&shop, "other", json!({})).await;
    create(&shop, "newest", json!({})).await;
    create(&shop, "secret", json!({"status": "draft"})).await;
    find_slugs(&shop, "").await;
    let (_, page) = read_public(&shop, "/v1/products/tee").await;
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
        let (_, related) = read_public(&shop, &format!("/v1/products/{path}")).await;
        assert_eq!(slugs_in(&related), expected, "{path}");
    }
    for (path, status) in [
        ("secret/related", 404),
        ("nothing/related", 404),
        ("tee/related?limit=25", 400),
    ] {
        assert_eq!(
            read_public(&shop, &format!("/v1/products/{path}")).await.0,
            status,
            "{path}"
        );
    }
    let of_draft = shop.request(Method::GET, "/v1/products/secret/related");
    assert_eq!(slugs_in(&of_draft.read_json().await), "newest other tee");
    shop.patch("/v1/categories/Home", json!({"name": "Living"}))
        .await;
    assert_eq!(
        read_public(&shop, "/v1/products/tee").await.1["breadcrumbs"][0]["name"],
        "Living"
    );
    let (_, cart) = read_public(&shop, "/v1/availability?sku=T1&details=true").await;
    assert_eq!(cart["items"][0]["product"]["slug"], "tee");
    assert_eq!(cart["items"][0]["options"], json!({"Size": "T1"}));
}

async fn an_old_slug_leads_to_its_product_until_another_takes_it(shop: Shop) {
    let found = async |slug: &str| {
        let request = shop.visit(&format!("/v1/products/{slug}"));
        let response = request.header("cache-control", "no-cache").fetch().await;
        let path = match response.status() {
            StatusCode::MOVED_PERMANENTLY => response
                .url()
                .join(response.headers()["location"].to_str().unwrap())
                .unwrap(),
            _ => response.url().clone(),
        };
        read_public(&shop, path.path()).await.1["slug"].clone()
    };
    let path = create(&shop, "s0", json!({})).await;
    assert_eq!(found("s0").await, "s0");
    for number in 0..8 {
        rename(&shop, &format!("s{number}"), &format!("s{}", number + 1)).await;
    }
    import(&shop, "", r#"{"sku": "s0", "slug": "лампа"}"#).await;
    assert_eq!([found("s0").await, found("s8").await], ["лампа"; 2]);
    let other = create(&shop, "s1", json!({"status": "draft"})).await;
    assert_eq!(found("s1").await, Value::Null, "a draft has the slug");
    shop.patch(&other, json!({"status": "active"})).await;
    assert_eq!([found("s0").await, found("s1").await], ["лампа", "s1"]);
    shop.patch(&path, json!({"slug": "s0"})).await;
    assert_eq!([found("s0").await, found("лампа").await], ["s0"; 2]);
    for slug in ["between", "again"] {
        shop.patch(&path, json!({"slug": slug})).await;
    }
    assert_eq!(found("s0").await, "again");
    shop.patch(&path, json!({"slug": "secret", "status": "draft"}))
        .await;
    assert_eq!(read_public(&shop, "/v1/products/s0").await.0, 404);
    let moved = shop
        .request(Method::GET, "/v1/products/s0?details=true")
        .fetch()
        .await;
    assert_eq!(moved.headers()["location"], "secret?details=true");
    shop.ok(Method::DELETE, &path, Value::Null).await;
    assert_eq!(
        shop.request(Method::GET, "/v1/products/s0").status().await,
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
            create(
                &shop,
                slug,
                json!({"status": status, "attributes": {"even": slug == "b" || slug == "d"}}),
            )
            .await,
        );
    }
    let [a, b, secret] = [0, 1, 4].map(|at| id_in(&paths[at]));
    let feature = async |ids: Value| {
        let patch = json!({"featured": ids});
        shop.call(Method::PATCH, "/v1/categories/Home", &patch)
            .await
    };
    assert_eq!(find_slugs(&shop, "category=home").await, "d c b a");
    assert_eq!(
        feature(json!([b, secret, a])).await.1["featured"],
        json!([b, secret, a])
    );
    assert_eq!(find_slugs(&shop, "category=home").await, "b a d c");
    assert_eq!(
        find_slugs(&shop, "category=home&attribute=even:false").await,
        "a c"
    );
    assert_eq!(
        find_slugs(&shop, "category=home&sort=newest").await,
        "d c b a"
    );

    rename(&shop, "b", "bee").await;
    create(&shop, "new", json!({"slug": "b"})).await;
    assert_eq!(find_slugs(&shop, "category=home").await, "bee a b d c");
    assert_eq!(
        read_public(&shop, "/v1/categories").await.1["items"][0]["featured"],
        json!([b, a])
    );
    shop.ok(Method::DELETE, &paths[0], Value::Null).await;
    let saved = shop
        .patch("/v1/categories/Home", json!({"name": "Start"}))
        .await;
    assert_eq!(saved["featured"], json!([b, secret]));
    assert_eq!(
        read_public(&shop, "/v1/categories/home").await.1["featured"],
        json!([b])
    );
    feature(Value::Null).await;
    assert_eq!(find_slugs(&shop, "category=home").await, "b d c bee");
    assert_eq!(read_public(&shop, "/v1/search?sort=featured").await.0, 400);
}

async fn featured_products_survive_swapped_slugs(shop: Shop) {
    let x = create(&shop, "x", json!({})).await;
    let y = create(&shop, "y", json!({})).await;
    create(&shop, "newest", json!({})).await;
    let featured = json!([id_in(&x), id_in(&y)]);
    let patch = json!({"featured": featured});
    shop.patch("/v1/categories/Home", patch).await;
    for (slug, new) in [("x", "z"), ("y", "x"), ("z", "y")] {
        rename(&shop, slug, new).await;
    }
    let (_, category) = read_public(&shop, "/v1/categories/home").await;
    assert_eq!(category["featured"], featured);
    assert_eq!(find_slugs(&shop, "category=home").await, "y x newest");

    // Without a variant that is for sale, a product is as private as a draft.
    shop.patch(&x, json!({"enabled": false})).await;
    let (_, category) = read_public(&shop, "/v1/categories/home").await;
    assert_eq!(category["featured"], json!([id_in(&y)]));
    assert_eq!(find_slugs(&shop, "category=home").await, "x newest");
}

async fn only_known_products_can_be_featured(shop: Shop) {
    let path = create(&shop, "a", json!({})).await;
    let id = id_in(&path);
    let feature = async |ids: Value| {
        let patch = json!({"featured": ids});
        shop.call(Method::PATCH, "/v1/categories/Home", &patch)
            .await
    };
    let unknown = "00000000-0000-7000-8000-000000000000";
    let (status, problem) = feature(json!([id, unknown, id])).await;
    assert_eq!(
        (status, problem["errors"].as_array().map(Vec::len)),
        (422, Some(2)),
        "{problem}"
    );
    assert_eq!(feature(json!(["a"])).await.0, 422);
    assert_eq!(feature(json!(vec![id; 501])).await.0, 422);
}

async fn a_category_is_found_by_its_slug_and_a_hidden_one_is_unknown(shop: Shop) {
    create(&shop, "a", json!({})).await;
    create(
        &shop,
        "b",
        json!({"categories": ["Spring"], "status": "draft"}),
    )
    .await;
    let (_, page) = read_public(&shop, "/v1/search?category=home-lamps").await;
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
            read_public(&shop, &path("home")).await.1["items"][0]["variant"]["sku"],
            "a",
            "{route}"
        );
        let (status, hidden) = read_public(&shop, &path("spring")).await;
        let (_, unknown) = read_public(&shop, &path("autumn")).await;
        assert_eq!(
            (status, hidden.to_string().replace("spring", "autumn")),
            (200, unknown.to_string()),
            "{route}"
        );
    }
    assert_eq!(
        read_public(&shop, "/v1/search?category=home&q=nothing")
            .await
            .1["total"],
        0
    );
    assert_eq!(
        read_public(&shop, "/v1/products?category=home&sku=nothing")
            .await
            .0,
        200
    );
}

async fn an_old_slug_leads_to_its_category_until_another_takes_it(shop: Shop) {
    create(&shop, "lamp", json!({"categories": ["Desk"]})).await;
    create(&shop, "rug", json!({"categories": ["Floor"]})).await;
    let set_slug = async |key: &str, slug: &str| {
        let path = format!("/v1/categories/{key}");
        shop.patch(&path, json!({"slug": slug})).await;
    };
    let assert_leads_to = async |slug: &str, current_slug: &str, sku: &str| {
        let (_, category) = read_public(&shop, &format!("/v1/categories/{slug}")).await;
        assert_eq!(category["slug"], current_slug, "{slug}");
        for route in ["search?", "products?", "search?q=lamp&"] {
            let (_, page) = read_public(&shop, &format!("/v1/{route}category={slug}")).await;
            assert_eq!(page["items"][0]["variant"]["sku"], sku, "{route}{slug}");
            assert_eq!(page["items"][1], Value::Null, "{route}{slug}");
            assert_eq!(page["unmatched_filters"], json!([]), "{route}{slug}");
        }
        let (_, page) = read_public(&shop, &format!("/v1/search?category={slug}")).await;
        assert_eq!(page["category"]["slug"], current_slug, "{slug}");
    };
    set_slug("Desk", "office").await;
    set_slug("Desk", "study").await;
    for slug in ["desk", "office", "study"] {
        assert_leads_to(slug, "study", "lamp").await;
    }

    // Only a slug that an editor chooses takes the place of an old one.
    let derived = shop.put("/v1/categories/Office", json!({})).await;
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
    create(&shop, "a", json!({})).await;
    let (_, plain) = read_public(&shop, HOME).await;
    assert_eq!(plain["in_menu"], true);
    assert_eq!(plain.get("seo_title"), None);
    assert_eq!(plain.get("seo_description"), None);

    let fields = json!({"seo_title": "Lamps for your home", "seo_description": "Desk and floor lamps.", "in_menu": false});
    let expected = merged(plain.clone(), &fields);
    assert_eq!(shop.patch(HOME, fields).await, expected);
    assert_eq!(read_public(&shop, HOME).await.1, expected);
    assert_eq!(
        read_public(&shop, "/v1/categories").await.1["items"][0],
        expected
    );
    let (_, page) = read_public(&shop, "/v1/search?category=home&facet=category").await;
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
        let (status, problem) = shop.call(Method::PATCH, HOME, &patch).await;
        assert_eq!(status, 422, "{field} {length}");
        assert_eq!(problem["errors"][0]["pointer"], format!("/{field}"));
    }
    let cleared = json!({"seo_title": null, "seo_description": null, "in_menu": null});
    assert_eq!(shop.patch(HOME, cleared).await, plain);
}

async fn a_product_needs_no_category(shop: Shop) {
    let new = json!({"sku": "a", "slug": "a", "name": "Lamp", "status": "active", "regular_price": 900, "currency": "EUR"});
    let created = shop.post("/v1/products", new).await;
    assert_eq!(created["categories"], json!([]));
    assert!(shop.world.catalog.categories().await.unwrap().is_empty());
    let other = create(&shop, "b", json!({})).await;
    assert_eq!(find_slugs(&shop, "category=home").await, "b");

    let (_, page) = read_public(&shop, "/v1/search?sku=a&facet=category").await;
    assert_eq!(page["items"][0]["categories"], json!([]));
    assert_eq!(page["facets"][0]["values"], json!([]));
    let (status, page) = read_public(&shop, "/v1/products/a").await;
    assert_eq!(status, 200, "{page}");
    assert_eq!(page["categories"], json!([]));
    assert_eq!(page["breadcrumbs"], json!([]));
    let related = read_public(&shop, "/v1/products/a/related").await;
    assert_eq!(related, (200, json!({"items": []})));

    let cleared = shop.patch(&other, json!({"categories": null})).await;
    assert_eq!(cleared["categories"], json!([]));
    assert_eq!(find_slugs(&shop, "category=home").await, "");
    assert_eq!(find_slugs(&shop, "sort=newest").await, "b a");
}

async fn a_sheet_keeps_and_clears_categories(shop: Shop) {
    let categories = json!(["Sale", "Home/Lamps"]);
    let with = create(&shop, "a", json!({"categories": categories})).await;
    let without = create(&shop, "b", json!({"categories": []})).await;
    let export = shop.request(Method::GET, "/v1/catalog/export?format=csv");
    let file = export.read_text().await;
    let header = file.lines().next().unwrap();
    assert!(header.contains(",categories,"), "{header}");
    let report = import(&shop, "", &file).await;
    assert!(report.contains(r#""unchanged":2,"failed":0"#), "{report}");
    assert_eq!(read_public(&shop, &with).await.1["categories"], categories);
    assert_eq!(
        read_public(&shop, &without).await.1["categories"],
        json!([])
    );

    import(&shop, "", "sku,categories\na,\nb,Sale | Home/Lamps").await;
    assert_eq!(read_public(&shop, &with).await.1["categories"], json!([]));
    assert_eq!(
        read_public(&shop, &without).await.1["categories"],
        categories
    );
}

async fn invalid_categories_of_a_product_are_rejected(shop: Shop) {
    let too_many: Vec<_> = (0..33).map(|number| format!("C{number}")).collect();
    for (categories, pointer) in [
        (json!(["Sale", ""]), "/categories/1"),
        (json!(["Sale", "Home", "Sale"]), "/categories"),
        (json!(too_many), "/categories"),
    ] {
        let new = merged(product("a", "active"), &json!({"categories": categories}));
        let request = shop.request(Method::POST, "/v1/products").json(&new);
        request.fetch().invalid_at(pointer).await;
    }
    create(&shop, "a", json!({"categories": too_many[..32]})).await;
}

async fn changes_of_categories_reach_only_editors(shop: Shop) {
    let start = shop
        .request(Method::GET, "/v1/changes?after=now")
        .read_json()
        .await;
    let path = format!(
        "/v1/changes?wait_seconds=0&after={}",
        start["next_cursor"].as_str().unwrap()
    );
    create(&shop, "a", json!({})).await;
    shop.put("/v1/categories/Empty", json!({})).await;
    shop.patch("/v1/categories/Empty", json!({"position": 1}))
        .await;
    shop.ok(Method::DELETE, "/v1/categories/Empty", Value::Null)
        .await;
    let only = format!("{path}&topic=category");
    let has_all = async || {
        let page = shop.request(Method::GET, &only).read_json().await;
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
    shop.get_as(&reader, &only)
        .fetch()
        .refused(403, "forbidden")
        .await;
    assert!(
        !shop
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
    let path = create(&shop, "00123", fields).await;
    create(
        &shop,
        "b",
        json!({"status": "draft", "regular_price": 1299, "sale": {"price": 999}, "cost": 500}),
    )
    .await;
    shop.post("/v1/stock/00123/adjustments", json!({"delta": 3}))
        .await;
    let export = async |key: &str| {
        shop.get_as(key, "/v1/catalog/export?format=csv")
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
        let report = import(&shop, query, &file).await;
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

    let (_, page) = read_public(&shop, &path).await;
    let id = id_of(&page["variants"][0]);
    assert!(
        import(&shop, "", &format!("id,version,price\n{id},1,8.5"))
            .await
            .contains(r#""updated":1"#)
    );
    for (file, reason) in [
        (file.clone(), "has changed since"),
        (format!("id,sku,price\n{id},123,1"), "is not the SKU"),
    ] {
        let report = import(&shop, "", &file).await;
        assert!(
            report.contains(reason) && report.contains(r#""updated":0"#),
            "{report}"
        );
    }
    assert_eq!(
        read_public(&shop, &path).await.1["variants"][0]["price"]["amount"],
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
        create(&shop, sku, fields).await;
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
    let dry_run = async || changes(&import(&shop, "dry_run=true&set_stock=true", &file).await);
    assert_eq!(dry_run().await, expected);
    let report = import(&shop, "set_stock=true", &file).await;
    assert_eq!(changes(&report), Value::Null);
    assert_eq!(dry_run().await, Value::Null);
}

async fn a_dry_run_lists_the_first_products_by_sku(shop: Shop) {
    let line = |number| product(&format!("S{number:03}"), "active").to_string();
    let file = (0..250).rev().map(line).collect::<Vec<_>>().join("\n");
    let listed = changes(&import(&shop, "dry_run=true", &file).await);
    assert_eq!(listed.as_array().unwrap().len(), 200);
    assert_eq!([&listed[0]["sku"], &listed[199]["sku"]], ["S000", "S199"]);
}
