//! Whatever clients read and write, no original is replaced with a translation, and no translation
//! changes unless a write names it.

#![expect(clippy::print_stdout, reason = "a failed run shows its steps")]

use std::collections::{BTreeMap, BTreeSet};

use reqwest::Method;
use serde_json::{Value, json};
use stanchion_kernel::Entropy;
use stanchion_testkit::{Fetch as _, Pending as _, on_both_databases};

use super::editing::{delete, details, put};
use super::put_locale;
use crate::shop::Shop;

on_both_databases! {
    random_edits_change_only_the_texts_that_they_name
    #[ignore = "slow"]
    slow_many_random_edits_change_only_the_texts_that_they_name
}

const PRODUCT: &str = "/v1/products/lamp";
const CATEGORY: &str = "/v1/categories/lamps";
const TAGS: [&str; 3] = ["de", "fr", "fr-CH"];
const FIELDS: [&str; 4] = ["name", "description", "seo_title", "seo_description"];
/// Number of branches in [`Run::step`].
const KINDS_OF_STEPS: usize = 14;

async fn random_edits_change_only_the_texts_that_they_name(shop: Shop) {
    Run::start(shop, 1).await.finish(3).await;
}

async fn slow_many_random_edits_change_only_the_texts_that_they_name(shop: Shop) {
    Run::start(shop, 2).await.finish(20).await;
}

/// The place of a translated text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Slot {
    path: &'static str,
    tag: &'static str,
    field: &'static str,
}

#[derive(Clone, PartialEq)]
struct Translated {
    text: String,
    /// The original from which it was translated.
    source: String,
}

/// What the shop should contain.
#[derive(Clone, Default, PartialEq)]
struct Model {
    /// By path and field.
    originals: BTreeMap<(&'static str, &'static str), String>,
    translations: BTreeMap<Slot, Translated>,
}

impl Model {
    fn translate(&mut self, slot: Slot, text: String) {
        let source = self.originals[&(slot.path, slot.field)].clone();
        self.translations.insert(slot, Translated { text, source });
    }

    fn remove_locale(&mut self, path: &str, tag: &str) {
        self.translations
            .retain(|slot, _| slot.path != path || slot.tag != tag);
    }

    fn is_outdated(&self, slot: Slot) -> bool {
        self.translations
            .get(&slot)
            .is_some_and(|translated| translated.source != self.originals[&(slot.path, slot.field)])
    }

    /// Returns the `translations` of a response.
    fn shown(&self, path: &str) -> Value {
        let mut shown = Value::Null;
        for (slot, translated) in &self.translations {
            if slot.path == path {
                shown[slot.tag][slot.field] = json!(translated.text);
                shown[slot.tag]["outdated"] = FIELDS
                    .into_iter()
                    .filter(|&field| self.is_outdated(Slot { field, ..*slot }))
                    .collect();
            }
        }
        shown
    }
}

/// Reverts the values that are still as an action left them.
fn revert<K: Copy + Ord, V: Clone + PartialEq>(
    now: &mut BTreeMap<K, V>,
    before: &BTreeMap<K, V>,
    after: &BTreeMap<K, V>,
) {
    let keys: BTreeSet<&K> = before.keys().chain(after.keys()).collect();
    for key in keys {
        if now.get(key) == after.get(key) {
            match before.get(key) {
                Some(value) => now.insert(*key, value.clone()),
                None => now.remove(key),
            };
        }
    }
}

struct Run {
    shop: Shop,
    dice: Entropy,
    model: Model,
    /// Each action with the models before and after it.
    actions: Vec<(Value, Model, Model)>,
}

impl Run {
    async fn start(shop: Shop, seed: u64) -> Self {
        for tag in TAGS {
            put_locale(&shop, tag, json!({})).await;
        }
        shop.create("lamp", json!({})).await;
        let mut model = Model::default();
        for path in [PRODUCT, CATEGORY] {
            let mut body = json!({});
            for field in FIELDS {
                body[field] = json!("Original");
                model.originals.insert((path, field), "Original".to_owned());
                for tag in TAGS {
                    body["translations"][tag][field] = json!(tag);
                    model.translate(Slot { path, tag, field }, tag.to_owned());
                }
            }
            shop.patch(path, body).await;
        }
        Self {
            shop,
            dice: Entropy::seeded(seed),
            model,
            actions: Vec::new(),
        }
    }

    /// Takes each kind of step `rounds` times, in random order.
    async fn finish(mut self, rounds: usize) {
        let mut kinds: Vec<usize> = (0..KINDS_OF_STEPS)
            .cycle()
            .take(KINDS_OF_STEPS * rounds)
            .collect();
        kinds.sort_by_cached_key(|_| self.dice.below(1 << 32));
        for (number, kind) in kinds.into_iter().enumerate() {
            let slot = Slot {
                path: self.pick(&[PRODUCT, PRODUCT, CATEGORY]),
                tag: self.pick(&TAGS),
                field: self.pick(&FIELDS),
            };
            println!("step {number}: kind {kind}, {slot:?}");
            let before = self.model.clone();
            Box::pin(self.step(kind, slot, format!("Text {number}"))).await;
            if self.model != before {
                let action = self.shop.last_action().await;
                self.actions.push((action, before, self.model.clone()));
            }
            for path in [PRODUCT, CATEGORY] {
                let stored = details(&self.shop, path).await;
                assert_eq!(stored["translations"], self.model.shown(path), "{path}");
                for field in FIELDS {
                    assert_eq!(
                        stored[field],
                        self.model.originals[&(path, field)],
                        "{path}"
                    );
                }
            }
        }
    }

    fn pick<T: Clone>(&self, choices: &[T]) -> T {
        choices[usize::try_from(self.dice.below(choices.len() as u64)).unwrap()].clone()
    }

    async fn step(&mut self, kind: usize, slot: Slot, text: String) {
        let Slot { path, tag, field } = slot;
        match kind {
            0 => {
                self.patch_entry(slot, json!({field: text})).await;
                self.model.translate(slot, text);
            }
            1 if self.pick(&[true, true, false]) => {
                self.patch_entry(slot, json!({field: null})).await;
                self.model.translations.remove(&slot);
            }
            1 => {
                self.patch_entry(slot, Value::Null).await;
                self.model.remove_locale(path, tag);
            }
            2 => {
                put(
                    &self.shop,
                    path,
                    &json!({"translations": {tag: {field: text}}}),
                )
                .ok()
                .await;
                if path == PRODUCT {
                    self.model.remove_locale(path, tag);
                }
                self.model.translate(slot, text);
            }
            3 => {
                let query = self.pick(&["", "?details=true"]);
                let mut page = self.shop.get(&format!("{path}{query}")).await;
                page[field] = json!(text);
                put(&self.shop, path, &page).ok().await;
                self.model.originals.insert((path, field), text);
            }
            4 => {
                let mut page = details(&self.shop, path).await;
                page["translations"][tag][field] = json!(text);
                put(&self.shop, path, &page).ok().await;
                self.model.translate(slot, text);
            }
            5 => {
                let line = json!({"slug": "lamp", "translations": {tag: {field: text}}});
                self.shop.import(&line.to_string()).await;
                self.model.translate(
                    Slot {
                        path: PRODUCT,
                        ..slot
                    },
                    text,
                );
            }
            6 => {
                let shopify = format!(
                    "Handle,Title,Option1 Name,Option1 Value,Variant SKU,Variant Price\nlamp,{text},Title,Default Title,lamp,49.99\n"
                );
                self.shop.import(&shopify).await;
                self.model.originals.insert((PRODUCT, "name"), text);
            }
            7 => {
                self.shop
                    .import(&format!("sku,{field}\nlamp,{text}\n"))
                    .await;
                self.model.originals.insert((PRODUCT, field), text);
            }
            8 => {
                delete(&self.shop, PRODUCT).await;
                self.shop.undo(&self.shop.last_action().await).await;
            }
            9 => self.confirm().await,
            10 => self.try_to_save_view(slot).await,
            11 => self.import_exports().await,
            12 => self.upload_translation(slot, text).await,
            _ => self.undo().await,
        }
    }

    async fn patch_entry(&self, Slot { path, tag, .. }: Slot, entry: Value) {
        self.shop
            .patch(path, json!({"translations": {tag: entry}}))
            .await;
    }

    async fn confirm(&mut self) {
        let outdated: Vec<Slot> = self
            .model
            .translations
            .keys()
            .copied()
            .filter(|slot| self.model.is_outdated(*slot))
            .collect();
        if !outdated.is_empty() {
            let slot = self.pick(&outdated);
            self.patch_entry(slot, json!({"confirm": [slot.field]}))
                .await;
            let text = self.model.translations[&slot].text.clone();
            self.model.translate(slot, text);
        }
    }

    async fn try_to_save_view(&self, Slot { path, tag, .. }: Slot) {
        let view = self.shop.get(&format!("{path}?locale={tag}")).await;
        for method in [Method::PUT, Method::PATCH] {
            self.shop
                .overwrite(method, path)
                .json(&view)
                .fetch()
                .refused(422, "validation")
                .await;
        }
        let report = self.replace(view.to_string()).await;
        assert!(report.contains(r#""failed":1"#), "{report}");
    }

    /// Imports the shop's own exports, and one that lacks the translations.
    async fn import_exports(&self) {
        let csv = self
            .shop
            .request(Method::GET, "/v1/catalog/export?format=csv")
            .read_text()
            .await;
        self.shop.import(&csv).await;
        let path = self.pick(&["/v1/catalog/export", "/v1/catalog/export?complete=true"]);
        let export = self.shop.request(Method::GET, path).read_text().await;
        let mut untranslated: Value = serde_json::from_str(&export).unwrap();
        untranslated.as_object_mut().unwrap().remove("translations");
        for line in [export, untranslated.to_string()] {
            let report = self.replace(line).await;
            assert!(report.contains(r#""failed":0"#), "{report}");
        }
    }

    async fn replace(&self, line: String) -> String {
        self.shop
            .request(Method::POST, "/v1/catalog/import?replace=true")
            .body(line)
            .read_text()
            .await
    }

    /// Fills one row of the translators' file, and uploads all of it. No text in it has a comma.
    async fn upload_translation(&mut self, slot: Slot, text: String) {
        let kind = if slot.path == PRODUCT {
            "product"
        } else {
            "category"
        };
        let path = format!("/v1/translations?locale={}&format=csv", slot.tag);
        let file = self.shop.request(Method::GET, &path).read_text().await;
        let mut rows = Vec::new();
        for row in file.lines() {
            let mut cells: Vec<&str> = row.split(',').collect();
            if cells[0] == kind && cells[2] == slot.field {
                cells[6] = text.as_str();
            }
            rows.push(cells.join(",") + "\n");
        }
        let upload = self
            .shop
            .request(Method::POST, "/v1/translations")
            .header("content-type", "text/csv");
        let report = upload.body(rows.concat()).fetch().ok().await;
        assert_eq!(report["saved"], 1, "{report}");
        self.model.translate(slot, text);
    }

    async fn undo(&mut self) {
        let recent = &self.actions[self.actions.len().saturating_sub(5)..];
        if !recent.is_empty() {
            let (action, before, after) = self.pick(recent);
            self.shop.undo(&action).await;
            revert(
                &mut self.model.originals,
                &before.originals,
                &after.originals,
            );
            revert(
                &mut self.model.translations,
                &before.translations,
                &after.translations,
            );
        }
    }
}
