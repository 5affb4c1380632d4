//! Undoing actions and restoring products.

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_testkit::{Fetch as _, Pending as _, id_of, on_both_databases};
use stanchion_web::auth::Scope;

use super::decisions::delete_as_action;
use super::undoing;
use crate::product_saves::PHOTO;
use crate::shop::Shop;
use crate::world::{each, merged};

on_both_databases! {
    an_undo_keeps_later_changes_and_can_be_undone
    an_import_is_one_action_and_its_undo_touches_no_quantity
    an_undo_puts_withdrawn_products_back_on_sale
    an_undo_waits_for_carts_and_unshipped_orders
    deleted_products_are_restored_unless_their_skus_are_in_use
    changes_of_variants_and_categories_are_undone
    a_deleted_image_is_restored_once_with_its_caption_and_its_variants
    no_removal_of_a_disabled_variant_publishes_its_image
    a_save_deletes_its_images_only_if_it_succeeds
    no_undo_publishes_the_image_of_a_disabled_variant
    an_undo_unlinks_a_public_image_unless_its_variant_was_disabled_since
    an_undo_respects_names_that_have_a_new_meaning
    an_undo_ignores_the_intermediate_values_of_its_action
    an_action_is_marked_as_far_as_its_undo_has_reached
    an_edit_names_its_fields_and_is_not_undone_while_its_quantity_stays
}

/// Returns whether an action is completely undone, and the same for its entries in the histories of
/// `a` and `b`.
async fn marks(shop: &Shop, action: &Value) -> Value {
    let mut marks = Vec::new();
    for (path, id) in [
        ("/v1/actions", "id"),
        ("/v1/products/a/history", "action_id"),
        ("/v1/products/b/history", "action_id"),
    ] {
        let page = shop.get(path).await;
        let mut items = page["items"].as_array().unwrap().iter();
        let item = items.find(|item| item[id] == action["id"]).unwrap();
        marks.push(item["undone"]["completely"].clone());
    }
    marks.into()
}

async fn an_action_is_marked_as_far_as_its_undo_has_reached(shop: Shop) {
    let a = shop.create("a", json!({})).await;
    let b = shop.create("b", json!({})).await;
    let mistake = json!({"operation": {"type": "set_price", "amount": 1}, "product_ids": [a, b]});
    let mistake = shop.run(mistake).await;
    assert_eq!(marks(&shop, &mistake).await, json!([null, null, null]));

    let undo = shop.undo(&mistake).await;
    assert_eq!(marks(&shop, &mistake).await, json!([true, true, true]));
    let read = shop.get(&format!("/v1/actions/{}", id_of(&mistake))).await;
    assert_eq!(read["undone"]["action_id"], undo["id"]);

    // The repetition changes nothing, so it does not keep the mark.
    shop.undo(&mistake).await;
    shop.undo(&undo).await;
    assert_eq!(marks(&shop, &mistake).await, json!([null, null, null]));

    let mut only_a = undoing(&mistake);
    only_a["product_ids"] = json!([a]);
    shop.run(only_a).await;
    assert_eq!(marks(&shop, &mistake).await, json!([false, true, null]));
}

async fn an_edit_names_its_fields_and_is_not_undone_while_its_quantity_stays(shop: Shop) {
    shop.create("a", json!({"stock": {"on_hand": 1}})).await;
    let path = "/v1/products/a";
    let wrong =
        json!({"name": "Wrong", "regular_price": 1, "stock": {"on_hand": 5, "expected": 1}});
    shop.patch(path, wrong).await;
    let edit = shop.last_action().await;
    assert_eq!(edit["example_fields"], json!(["name", "regular_price"]));
    let is_undone = async |action: &Value| {
        let read = shop.get(&format!("/v1/actions/{}", id_of(action))).await;
        read["undone"]["completely"].clone()
    };
    shop.undo(&edit).await;
    assert_eq!(is_undone(&edit).await, false);
    let mut with_stock = undoing(&edit);
    with_stock["operation"]["stock"] = json!(true);
    shop.run(with_stock).await;
    assert_eq!(is_undone(&edit).await, true);

    shop.patch(path, json!({"name": "Wrong", "regular_price": 1}))
        .await;
    let edit = shop.last_action().await;
    shop.patch(path, json!({"regular_price": 2})).await;
    shop.undo(&edit).await;
    assert_eq!(is_undone(&edit).await, false, "the price was skipped");
    let history = shop.get(&format!("{path}/history")).await;
    assert_eq!(history["items"][2]["undone"]["completely"], false);
}

async fn an_undo_keeps_later_changes_and_can_be_undone(shop: Shop) {
    shop.create("a", json!({})).await;
    let path = "/v1/products/a";
    shop.patch(
        path,
        json!({"name": "Wrong", "regular_price": 1, "attributes": {"color": "red"}}),
    )
    .await;
    let mistake = shop.last_action().await;
    shop.patch(path, json!({"attributes": {"watts": 9}})).await;
    // Like a change through SQL, this leaves no history.
    shop.execute("UPDATE stanchion_catalog.variants SET regular_price = 2")
        .await;

    let preview = shop.preview(&undoing(&mistake)).await;
    let undo = shop.undo(&mistake).await;
    assert_eq!(undo["skips"], preview["skips"]);
    assert_eq!(each(&undo["skips"], "/field"), json!(["regular_price"]));
    let changes = shop
        .get(&format!("/v1/actions/{}/changes", id_of(&undo)))
        .await;
    assert_eq!(
        each(&changes["items"], "/fields"),
        each(&preview["changes"], "/fields")
    );
    let page = shop.get(path).await;
    assert_eq!(page["name"], "Lamp a");
    assert_eq!(page["attributes"], json!({"color": "moss", "watts": 9}));
    assert_eq!(page["variants"][0]["regular_price"], 2);

    assert_eq!(shop.undo(&mistake).await["change_count"], 0);
    shop.undo(&undo).await;
    assert_eq!(shop.get(path).await["name"], "Wrong");
}

async fn an_import_is_one_action_and_its_undo_touches_no_quantity(shop: Shop) {
    shop.create("a", json!({})).await;
    let file = "sku,name,price,status\na,Lamp,1.00,active\nb,Stocked,2.00,active\nc,Edited,3.00,active\nd,Untouched,4.00,active";
    shop.import(file).await;
    let import = shop.last_action().await;
    assert_eq!(import["kind"], "import");
    assert_eq!(import["change_count"], 4);
    shop.import(file).await;
    assert_eq!(shop.last_action().await, import);

    shop.send(Method::POST, "/v1/stock/b/adjustments", json!({"delta": 5}))
        .ok()
        .await;
    shop.patch("/v1/products/edited", json!({"cost": 1})).await;
    let undo = shop.undo(&import).await;
    assert_eq!(
        each(&undo["skips"], "/reason"),
        json!(["has_stock", "changed"])
    );
    assert_eq!(
        shop.variants("/regular_price").await,
        json!([4999, 200, 300])
    );
    for slug in ["stocked", "edited"] {
        assert_eq!(
            shop.get(&format!("/v1/products/{slug}")).await["status"],
            "draft"
        );
    }
    assert_eq!(shop.get("/v1/stock/b").await["on_hand"], 5);
}

async fn an_undo_puts_withdrawn_products_back_on_sale(shop: Shop) {
    let file =
        "Handle,Title,Option1 Name,Option1 Value,SKU,Price,Status\ntee,Tee,Size,S,S,9,active";
    shop.import(&format!("{file}\ntee,,,M,M,9,\nmug,Mug,,,MUG,9,active"))
        .await;
    let creation = shop.last_action().await;
    let path = "/v1/catalog/import?complete=true&withdraw=true";
    let report = shop
        .request(Method::POST, path)
        .body(file)
        .read_text()
        .await;
    assert_eq!(shop.last_action().await["change_count"], 2, "{report}");
    assert_eq!(shop.visit("/v1/products/mug").status().await, 404);

    shop.undo(&shop.last_action().await).await;
    assert_eq!(shop.visit("/v1/products/mug").status().await, 200);
    assert_eq!(shop.variants("/enabled").await, json!([true, true, true]));
    assert_eq!(shop.undo(&creation).await["skips"], json!([]));
    assert_eq!(shop.variants("/sku").await, json!([]));
}

async fn an_undo_waits_for_carts_and_unshipped_orders(shop: Shop) {
    shop.create("card", json!({"track_stock": false})).await;
    let creation = shop.last_action().await;
    shop.create("a", json!({"stock": {"on_hand": 3}})).await;
    shop.patch("/v1/products/a", json!({"sku": "b"})).await;
    let renaming = shop.last_action().await;
    let lines = json!({"lines": [{"sku": "b", "quantity": 1}, {"sku": "card", "quantity": 1}]});
    let cart = shop
        .request(Method::POST, "/v1/reservations")
        .json(&lines)
        .fetch()
        .created()
        .await;
    assert_eq!(
        shop.undo(&renaming).await["skips"][0]["detail"],
        "b is in a customer's cart. Try again later."
    );

    let confirm = format!("/v1/reservations/{}/confirm", id_of(&cart));
    shop.send(Method::POST, &confirm, json!({})).ok().await;
    assert_eq!(
        shop.undo(&creation).await["skips"][0]["detail"],
        "An order of card has not been shipped yet. It is hidden instead of deleted."
    );
    assert_eq!(shop.visit("/v1/products/card").status().await, 404);
    assert_eq!(shop.undo(&renaming).await["skips"], json!([]));
    assert_eq!(shop.get("/v1/stock/a").await["confirmed"], 1);
}

async fn deleted_products_are_restored_unless_their_skus_are_in_use(shop: Shop) {
    // The component comes first, so it can be deleted only in the second pass.
    let ids = [
        shop.create("a", json!({"stock": {"on_hand": 3}})).await,
        shop.create("kit", json!({"components": [{"sku": "a", "quantity": 2}]}))
            .await,
        shop.create("taken", json!({})).await,
    ];
    let mut body = json!({"operation": {"type": "delete"}, "product_ids": [ids[0]]});
    let editor = shop.world.key(&[Scope::CatalogWrite]).await;
    let preview = shop
        .post_as(&editor, "/v1/actions/preview")
        .json(&body)
        .fetch()
        .ok()
        .await;
    assert_eq!(each(&preview["skips"], "/reason"), json!(["has_stock"]));
    body["product_ids"] = json!(ids);
    let deletion = shop.run(body).await;
    assert_eq!(deletion["progress"]["skipped"], 0);
    assert_eq!(shop.variants("/sku").await, json!([]));
    assert_eq!(shop.visit("/v1/products/kit").status().await, 404);
    shop.create("taken", json!({})).await;
    shop.patch("/v1/products/taken", json!({"slug": "a"})).await;

    let restore = shop.undo(&deletion).await;
    assert_eq!(each(&restore["skips"], "/reason"), json!(["sku_taken"]));
    assert_eq!(shop.get("/v1/products/lamp-a").await["id"], ids[0]);
    assert_eq!(shop.json("/v1/products/kit").await["id"], ids[1]);
    assert_eq!(shop.get("/v1/stock/a").await["on_hand"], 0);
    let removal = shop.undo(&restore).await;
    assert_eq!(shop.variants("/sku").await, json!(["taken"]));
    // The first pass has hidden the component, and the second one has deleted it.
    assert_eq!(shop.undo(&removal).await["skips"], json!([]));
    assert_eq!(shop.get("/v1/products/lamp-a").await["status"], "active");
}

async fn changes_of_variants_and_categories_are_undone(shop: Shop) {
    shop.create("a", json!({"stock": {"on_hand": 3}})).await;
    shop.patch(
        "/v1/products/a",
        json!({"variants": [{"sku": "b", "regular_price": 1}]}),
    )
    .await;
    let ids = shop.variants("/id").await;
    let variants = json!([{"id": ids[0], "sku": "renamed"}, {"sku": "c", "regular_price": 1}]);
    shop.patch(
        "/v1/products/a",
        json!({"variants": variants, "remove_variants": [ids[1]]}),
    )
    .await;
    shop.undo(&shop.last_action().await).await;
    assert_eq!(shop.variants("/id").await, ids);
    assert_eq!(shop.get("/v1/stock/a").await["on_hand"], 3);

    let path = "/v1/categories/tents";
    shop.send(Method::PUT, path, json!({"name": "Tents"}))
        .created()
        .await;
    let creation = shop.last_action().await;
    shop.patch(path, json!({"seo_title": "Camping"})).await;
    let edit = shop.last_action().await;
    assert_eq!(shop.overwrite(Method::DELETE, path).status().await, 204);
    shop.undo(&shop.last_action().await).await;
    assert_eq!(shop.get(path).await["seo_title"], "Camping");
    assert_eq!(
        each(&shop.undo(&creation).await["skips"], "/reason"),
        json!(["changed"])
    );
    shop.undo(&edit).await;
    shop.undo(&creation).await;
    assert_eq!(shop.request(Method::GET, path).status().await, 404);
}

async fn a_deleted_image_is_restored_once_with_its_caption_and_its_variants(shop: Shop) {
    shop.create("a", json!({})).await;
    let variant = shop.get("/v1/products/a").await["variants"][0].clone();
    let path = format!(
        "/v1/products/a/images?alt=Lit&position=3&variant={}",
        id_of(&variant)
    );
    let upload = shop
        .request(Method::POST, &path)
        .header("content-type", "image/jpeg");
    assert_eq!(upload.body(PHOTO).status().await, 202);
    let image_path = async || {
        format!(
            "/v1/images/{}",
            id_of(&shop.get("/v1/products/a").await["images"][0])
        )
    };
    let deletion = delete_as_action(&shop, &image_path().await).await;

    assert_eq!(shop.preview(&undoing(&deletion)).await["changed"], 1);
    assert_eq!(shop.undo(&deletion).await["skips"], json!([]));
    let page = shop.get("/v1/products/a").await;
    assert_eq!(each(&page["images"], "/alt"), json!(["Lit"]));
    assert_eq!(page["images"][0]["position"], 3);
    assert_eq!(
        page["variants"][0]["image_ids"],
        each(&page["images"], "/id")
    );

    // Deleting it again is a later decision.
    let again = delete_as_action(&shop, &image_path().await).await;
    assert_eq!(shop.undo(&deletion).await["change_count"], 0);
    shop.execute("DELETE FROM stanchion_catalog.deleted_images")
        .await;
    let expired = shop.undo(&again).await;
    assert_eq!(each(&expired["skips"], "/reason"), json!(["irreversible"]));
}

async fn no_removal_of_a_disabled_variant_publishes_its_image(shop: Shop) {
    let product = "/v1/products/a";
    shop.create("a", json!({})).await;
    let secret = json!({"sku": "secret", "regular_price": 1, "enabled": false});
    shop.patch(product, json!({"variants": [secret]})).await;
    let addition = shop.last_action().await;
    let id = id_of(&shop.get(product).await["variants"][1]).to_owned();
    let upload = shop
        .request(Method::POST, &format!("{product}/images?variant={id}"))
        .header("content-type", "image/jpeg");
    assert_eq!(upload.body(PHOTO).status().await, 202);
    let image = id_of(&shop.get(product).await["images"][0]).to_owned();

    let variant = format!("/v1/variants/{id}");
    let deletion = shop.overwrite(Method::DELETE, &variant);
    assert_eq!(deletion.status().await, 422);
    let patch = json!({"remove_variants": [id]});
    let (status, problem) = shop.call(Method::PATCH, product, &patch).await;
    assert_eq!(status, 422);
    assert!(problem["errors"].to_string().contains(&image), "{problem}");
    let line = json!({"slug": "a", "remove_variants": [id]});
    for query in ["dry_run=true", ""] {
        let import = shop.request(Method::POST, &format!("/v1/catalog/import?{query}"));
        let report = import.body(line.to_string()).read_text().await;
        assert!(report.contains(&image), "{report}");
    }
    assert_eq!(shop.undo(&addition).await["change_count"], 0);
    let page = shop.visit_latest(product).ok().await;
    assert_eq!(page["images"], json!([]));

    // A client can delete the image first, and then save with the version that it has read.
    let read = shop.request(Method::GET, product).fetch().await;
    delete_as_action(&shop, &format!("/v1/images/{image}")).await;
    let save = shop
        .request(Method::PATCH, product)
        .header("if-match", &read.headers()["etag"]);
    assert_eq!(save.json(&patch).status().await, 200);
}

/// Creates the product `a` with a second variant, and returns that variant's id.
async fn with_second_variant(shop: &Shop, enabled: bool) -> String {
    shop.create("a", json!({})).await;
    let second = json!({"sku": "b", "regular_price": 1, "enabled": enabled});
    shop.patch("/v1/products/a", json!({"variants": [second]}))
        .await;
    id_of(&shop.get("/v1/products/a").await["variants"][1]).to_owned()
}

/// Uploads the only image of `a`, and returns its id.
async fn upload_photo(shop: &Shop, query: &str) -> String {
    let upload = shop
        .request(Method::POST, &format!("/v1/products/a/images{query}"))
        .header("content-type", "image/jpeg");
    assert_eq!(upload.body(PHOTO).status().await, 202);
    id_of(&shop.get("/v1/products/a").await["images"][0]).to_owned()
}

/// Returns the number of images of `a` that an editor sees, and the number that shoppers see.
async fn count_images(shop: &Shop) -> [usize; 2] {
    let all = shop.get("/v1/products/a").await;
    let public = shop.visit_latest("/v1/products/a").ok().await;
    [all, public].map(|page| page["images"].as_array().unwrap().len())
}

async fn a_save_deletes_its_images_only_if_it_succeeds(shop: Shop) {
    let product = "/v1/products/a";
    let variant = with_second_variant(&shop, false).await;
    let image = upload_photo(&shop, &format!("?variant={variant}")).await;
    shop.create("taken", json!({})).await;
    let removal = json!({"remove_variants": [variant], "remove_images": [image, image]});
    for (mistake, status) in [
        (json!({"name": ""}), 422),
        (json!({"remove_images": [image, variant]}), 422),
        // Only the transaction finds this one, after it has deleted the image.
        (json!({"slug": "taken"}), 409),
    ] {
        let body = merged(removal.clone(), &mistake);
        assert_eq!(shop.call(Method::PATCH, product, &body).await.0, status);
        assert_eq!(count_images(&shop).await, [1, 0]);
    }

    assert_eq!(shop.patch(product, removal).await["images"], json!([]));
    assert_eq!(count_images(&shop).await, [0, 0]);
    let undo = shop.undo(&shop.last_action().await).await;
    assert_eq!(undo["skips"], json!([]));
    assert_eq!(count_images(&shop).await, [1, 0]);

    let restored = each(&shop.get(product).await["images"], "/id");
    let saved = shop.put(product, json!({"remove_images": restored})).await;
    assert_eq!(saved["variants"][1]["image_ids"], json!([]));
    assert_eq!(count_images(&shop).await, [0, 0]);
}

async fn no_undo_publishes_the_image_of_a_disabled_variant(shop: Shop) {
    let variant = with_second_variant(&shop, false).await;
    let image = upload_photo(&shop, &format!("?variant={variant}")).await;
    shop.undo(&shop.last_action().await).await;
    assert_eq!(count_images(&shop).await, [1, 0]);

    let deletion = delete_as_action(&shop, &format!("/v1/images/{image}")).await;
    let removal = delete_as_action(&shop, &format!("/v1/variants/{variant}")).await;
    let undo = shop.undo(&deletion).await;
    assert_eq!(each(&undo["skips"], "/reason"), json!(["missing"]));
    assert_eq!(count_images(&shop).await, [0, 0]);

    shop.undo(&removal).await;
    assert_eq!(shop.undo(&deletion).await["skips"], json!([]));
    assert_eq!(count_images(&shop).await, [1, 0]);
}

async fn an_undo_unlinks_a_public_image_unless_its_variant_was_disabled_since(shop: Shop) {
    let variant = format!("/v1/variants/{}", with_second_variant(&shop, true).await);
    let image = upload_photo(&shop, "").await;
    let link = async || {
        shop.patch(&variant, json!({"image_ids": [image]})).await;
        shop.last_action().await
    };
    let linking = link().await;
    shop.patch(&variant, json!({"enabled": false})).await;
    let undo = shop.undo(&linking).await;
    assert_eq!(each(&undo["skips"], "/field"), json!(["image_ids"]));
    assert_eq!(count_images(&shop).await, [1, 0]);

    shop.patch(&variant, json!({"image_ids": []})).await;
    assert_eq!(shop.undo(&link().await).await["skips"], json!([]));
    assert_eq!(count_images(&shop).await, [1, 1]);

    // An image that shoppers saw needs no variant to come back.
    shop.patch(&variant, json!({"enabled": true, "image_ids": [image]}))
        .await;
    let deletion = delete_as_action(&shop, &format!("/v1/images/{image}")).await;
    delete_as_action(&shop, &variant).await;
    assert_eq!(shop.undo(&deletion).await["skips"], json!([]));
    assert_eq!(count_images(&shop).await, [1, 1]);
}

async fn an_undo_respects_names_that_have_a_new_meaning(shop: Shop) {
    shop.create("a", json!({})).await;
    shop.create("kit", json!({"components": [{"sku": "a", "quantity": 2}]}))
        .await;
    let renamed = json!({"id": shop.variants("/id").await[0], "sku": "b", "regular_price": 1});
    shop.patch(
        "/v1/products/a",
        json!({"slug": "b", "variants": [renamed]}),
    )
    .await;
    let mistake = shop.last_action().await;
    shop.create("a", json!({})).await;
    let undo = shop.undo(&mistake).await;
    assert_eq!(each(&undo["skips"], "/field"), json!(["slug", "sku", null]));
    assert_eq!(
        shop.variants("/regular_price").await,
        json!([4999, 4999, 4999])
    );
    let kit = shop.get("/v1/products/kit").await;
    assert_eq!(kit["variants"][0]["components"][0]["sku"], "b");

    let sized = |sku: &str| json!({"variants": [{"sku": sku, "regular_price": 1, "options": {"Size": sku}}]});
    shop.patch("/v1/products/a", sized("a")).await;
    let first_size = shop.last_action().await;
    shop.patch("/v1/products/a", sized("c")).await;
    assert_eq!(shop.undo(&first_size).await["change_count"], 0);
}

async fn an_undo_ignores_the_intermediate_values_of_its_action(shop: Shop) {
    shop.create("a", json!({})).await;
    let path = "/v1/products/a";
    for (name, price) in [("Torch", 600), ("Wrong", 10)] {
        shop.patch(path, json!({"name": name, "regular_price": price}))
            .await;
    }
    // Like an import that has the product in two of its batches.
    shop.execute(
        "UPDATE stanchion_catalog.changes SET action_id = (SELECT id FROM stanchion_catalog.actions ORDER BY id DESC LIMIT 1)
        WHERE kind = 'updated'",
    ).await;
    let import = shop.last_action().await;
    shop.patch(path, json!({"regular_price": 600})).await;
    for _ in 0..2 {
        let undo = shop.undo(&import).await;
        assert_eq!(each(&undo["skips"], "/field"), json!(["regular_price"]));
        assert_eq!(shop.get(path).await["name"], "Lamp a");
        assert_eq!(shop.variants("/regular_price").await, json!([600]));
    }
}
