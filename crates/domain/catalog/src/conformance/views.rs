use serde_json::json;
use stanchion_kernel::Uuid;
use tokio::task::JoinSet;

use super::{Subject, active, product, product_with};
use crate::{Audience, CatalogError, ListQuery, Product, Sort, View};

/// A day in the future, so that its counts are recent.
const LATER: i64 = 1_000_000;

impl Subject {
    async fn view(&self, product: Uuid, can_read_inactive: bool) -> Result<(), CatalogError> {
        let view = View {
            product,
            can_read_inactive,
        };
        self.catalog.count_view(view).await
    }

    async fn count(&self, day: i64, product: &Product, times: usize) {
        let view = View {
            product: product.id,
            can_read_inactive: false,
        };
        let counted = self.catalog.count_views(day, &vec![view; times]).await;
        assert_eq!(counted.expect("counted"), vec![true; times]);
    }

    /// All counts from a day on.
    async fn views(&self, since: i64) -> Vec<(Uuid, i64)> {
        let views = self.catalog.recent_views(since, Uuid::nil(), 100).await;
        views.expect("counts")
    }
}

pub(super) async fn the_most_viewed_products_come_first(subject: Subject) {
    let views = [0, 3, 0, 250, 3, 259, 1];
    let mut expected: Vec<(usize, usize)> = Vec::new();
    for (n, times) in views.into_iter().enumerate() {
        let category = ["odd", "even"][n % 2];
        let fields = json!({"categories": [category]});
        let new = product_with(&format!("S-{n}"), &format!("Lamp {n}"), fields);
        let created = subject.create(new).await;
        if times > 0 {
            subject.count(LATER, &created, times).await;
        }
        // The last digits of large numbers do not count. The newest of equal products comes first.
        expected.push((if times > 100 { 250 } else { times }, n));
    }
    assert_eq!(
        subject.catalog.update_popularity().await.expect("updated"),
        5
    );
    assert_eq!(subject.catalog.update_popularity().await.expect("equal"), 0);
    expected.sort_unstable();
    expected.reverse();
    let expected: Vec<String> = expected.iter().map(|(_, n)| format!("S-{n}")).collect();
    let list = |limit| ListQuery {
        sort: Some(Sort::Popular),
        limit: Some(limit),
        ..active()
    };
    let even = |limit| ListQuery {
        categories: vec!["even".to_owned()],
        ..list(limit)
    };
    for limit in [1, 2, 200] {
        assert_eq!(subject.skus(&list(limit)).await, expected);
        assert_eq!(subject.skus(&even(limit)).await, ["S-5", "S-3", "S-1"]);
    }
}

pub(super) async fn concurrent_views_sum_up(subject: Subject) {
    const CALLERS: i64 = 20;
    const VIEWS: i64 = 25;
    let mut products = Vec::new();
    for n in 0..3 {
        let new = product(&format!("S-{n}"), "Lamp");
        products.push(subject.create(new).await.id);
    }
    let mut callers = JoinSet::new();
    for n in 0..CALLERS {
        let subject = subject.clone();
        let mut products = products.clone();
        // Each caller has another order.
        products.rotate_left(usize::try_from(n % 3).unwrap_or_default());
        callers.spawn(async move {
            for _ in 0..VIEWS {
                for product in &products {
                    subject.view(*product, false).await.expect("counted");
                }
            }
        });
    }
    callers.join_all().await;
    let expected = products.into_iter().map(|id| (id, CALLERS * VIEWS));
    assert_eq!(subject.views(0).await, expected.collect::<Vec<_>>());
}

pub(super) async fn views_are_counted_for_visible_products_only(subject: Subject) {
    let draft = product_with("DRAFT", "Lamp", json!({"status": "draft"}));
    let draft = subject.create(draft).await.id;
    let disabled = product_with("DISABLED", "Lamp", json!({"enabled": false}));
    let disabled = subject.create(disabled).await.id;
    let deleted = subject.add("DELETED", "Lamp").await.id;
    subject.delete(deleted).await;
    for (product, can_read_inactive) in [
        (Uuid::from_u128(7), true),
        (deleted, true),
        (draft, false),
        (disabled, false),
    ] {
        let refused = subject.view(product, can_read_inactive).await;
        assert!(
            matches!(refused, Err(CatalogError::NotFound)),
            "{refused:?}"
        );
    }
    assert_eq!(subject.views(0).await, []);
    subject.view(draft, true).await.expect("counted");
    assert_eq!(subject.views(0).await, [(draft, 1)]);
}

pub(super) async fn views_expire(subject: Subject) {
    let lamp = subject.add("LAMP", "Lamp").await;
    let tent = subject.add("TENT", "Tent").await;
    let gone = subject.add("GONE", "Gone").await;
    for product in [&lamp, &tent, &gone] {
        subject.count(1, product, 2).await;
    }
    subject.count(LATER, &tent, 3).await;
    subject.delete(gone.id).await;
    let popularity = async |product: &Product| {
        let found = subject.catalog.product(product.id).await;
        found.expect("read").expect("a product").popularity
    };
    let set = [(lamp.id, 2), (tent.id, 5), (gone.id, 2)];
    let set = subject.catalog.set_popularity(1, &set).await;
    assert_eq!(set.expect("set"), 2);
    assert_eq!([popularity(&lamp).await, popularity(&tent).await], [2, 5]);

    let updated = subject.catalog.update_popularity().await;
    assert_eq!(updated.expect("updated"), 2);
    assert_eq!([popularity(&lamp).await, popularity(&tent).await], [0, 3]);
    assert_eq!(subject.views(0).await, [(tent.id, 3)]);
}

pub(super) async fn views_change_neither_versions_nor_the_feed(subject: Subject) {
    let created = subject.add("LAMP", "Lamp").await;
    let mut tail = subject.tail().await;
    subject.view(created.id, false).await.expect("counted");
    let updated = subject.catalog.update_popularity().await;
    assert_eq!(updated.expect("updated"), 1);
    let read = subject.catalog.product(created.id).await;
    let read = read.expect("read").expect("a product");
    assert_eq!(read.revision, created.revision);
    let view = |product: &Product| json!(product.shown_to(Audience::Editor).view());
    assert_eq!(view(&read), view(&created));
    // Announced after all earlier changes.
    subject.add("TENT", "Tent").await;
    let mut announced = Vec::new();
    while announced.is_empty() {
        let polled = tail.poll().await.expect("polled");
        announced.extend(polled.entries.into_iter().map(|entry| entry.change.key));
    }
    assert!(
        !announced.contains(&created.id.to_string()),
        "{announced:?}"
    );
}
