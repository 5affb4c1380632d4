use serde_json::json;
use stanchion_kernel::Uuid;

use super::{Subject, active, first_sku, product, product_in_sizes, product_with};
use crate::{
    AttributeValue, Audience, CatalogError, ListQuery, MAX_LIST_BYTES, Scalar, Sort, Status,
};

fn sorted(sort: Sort, limit: u32) -> ListQuery {
    ListQuery {
        sort: Some(sort),
        limit: Some(limit),
        ..active()
    }
}

pub(super) async fn pages_contain_every_product_once_in_order(subject: Subject) {
    let names = ["delta", "Álpha", "charlie", "Bravo", "echo"];
    for (n, name) in names.iter().enumerate() {
        // A page counts products, however many variants they have.
        let skus = [format!("S-{n}"), format!("M-{n}"), format!("L-{n}")];
        let skus = skus.each_ref().map(String::as_str);
        subject.create(product_in_sizes(name, &skus)).await;
    }
    for (sort, expected) in [
        (Sort::Name, ["S-1", "S-3", "S-2", "S-0", "S-4"]),
        (Sort::NameDescending, ["S-4", "S-0", "S-2", "S-3", "S-1"]),
        (Sort::Newest, ["S-4", "S-3", "S-2", "S-1", "S-0"]),
    ] {
        for limit in [1, 2, 5, 200] {
            assert_eq!(
                subject.skus(&sorted(sort, limit)).await,
                expected,
                "{sort:?} by {limit}"
            );
        }
    }
}

pub(super) async fn equal_sort_keys_lose_no_product_between_pages(subject: Subject) {
    for n in 0..20 {
        subject.add(&format!("S-{n:02}"), "The same name").await;
    }
    let mut expected: Vec<String> = (0..20).map(|n| format!("S-{n:02}")).collect();
    assert_eq!(subject.skus(&sorted(Sort::Name, 3)).await, expected);
    expected.reverse();
    assert_eq!(subject.skus(&sorted(Sort::Popular, 7)).await, expected);
    assert_eq!(
        subject.skus(&sorted(Sort::NameDescending, 3)).await,
        expected
    );
}

pub(super) async fn concurrent_inserts_do_not_disturb_pages(subject: Subject) {
    for n in 0..10 {
        subject.add(&format!("OLD-{n}"), &format!("name {n}")).await;
    }
    for sort in Sort::ALL {
        let mut query = sorted(sort, 3);
        let mut seen = Vec::new();
        for round in 0.. {
            let page = subject.page(&query).await;
            seen.extend(page.items.iter().map(first_sku));
            let between = format!("NEW-{sort:?}-{round}");
            let made = subject.add(&between, &format!("name {round}")).await;
            if round % 2 == 0 {
                subject.delete(made.id).await;
            }
            query.cursor = page.next_cursor;
            if query.cursor.is_none() {
                break;
            }
        }
        let old: Vec<_> = seen.iter().filter(|sku| sku.starts_with("OLD")).collect();
        let mut once = old.clone();
        once.sort();
        once.dedup();
        assert_eq!((old.len(), once.len()), (10, 10), "{sort:?}: {seen:?}");
    }
}

pub(super) async fn filters_are_exact(subject: Subject) {
    for n in 0..7 {
        let category = if n % 2 == 0 { "even" } else { "odd one" };
        let new = product_with(
            &format!("S-{n}"),
            "Thing",
            json!({"categories": [category]}),
        );
        subject.create(new).await;
    }
    let cases: [(_, &[&str]); 3] = [
        ("even", &["S-0", "S-2", "S-4", "S-6"]),
        ("odd one", &["S-1", "S-3", "S-5"]),
        ("odd", &[]),
    ];
    for (category, expected) in cases {
        for sort in [Sort::Name, Sort::Newest] {
            let query = ListQuery {
                categories: vec![category.to_owned()],
                ..sorted(sort, 2)
            };
            let mut skus = subject.skus(&query).await;
            if sort == Sort::Newest {
                skus.reverse();
            }
            assert_eq!(skus, expected, "{category:?} {sort:?}");
        }
    }
}

pub(super) async fn a_sku_selects_one_product_in_any_list(subject: Subject) {
    for sku in ["A-1", "a-1", "A-10"] {
        subject.add(sku, "Lamp").await;
    }
    for sort in Sort::ALL {
        for (sku, expected) in [("A-1", &["A-1"][..]), ("A", &[])] {
            let query = ListQuery {
                skus: vec![sku.to_owned()],
                ..sorted(sort, 2)
            };
            assert_eq!(subject.skus(&query).await, expected, "{query:?}");
        }
    }
}

pub(super) async fn lists_contain_only_the_requested_statuses(subject: Subject) {
    for (n, status) in Status::ALL.into_iter().cycle().take(9).enumerate() {
        let new = product_with(
            &format!("S-{n}"),
            &format!("word {n}"),
            json!({"status": status}),
        );
        subject.create(new).await;
    }
    for sort in [Sort::Name, Sort::Newest] {
        let query = |statuses: &[Status]| ListQuery {
            statuses: statuses.to_vec(),
            ..sorted(sort, 2)
        };
        let mut drafts = subject.skus(&query(&[Status::Draft])).await;
        drafts.sort();
        assert_eq!(drafts, ["S-0", "S-3", "S-6"]);
        let two = subject
            .skus(&query(&[Status::Archived, Status::Active]))
            .await;
        assert_eq!(two.len(), 6);
        let all = subject.skus(&query(&[])).await;
        let mut expected: Vec<String> = (0..9).map(|n| format!("S-{n}")).collect();
        if sort == Sort::Newest {
            expected.reverse();
        }
        assert_eq!(all, expected, "{sort:?}");
    }
}

pub(super) async fn a_cursor_of_another_query_is_rejected(subject: Subject) {
    for n in 0..3 {
        subject.add(&format!("S-{n}"), "Thing").await;
    }
    let page = subject.page(&sorted(Sort::Name, 1)).await;
    let cursor = page.next_cursor.expect("more");
    for query in [
        sorted(Sort::Newest, 1),
        ListQuery {
            categories: vec!["things".to_owned()],
            ..sorted(Sort::Name, 1)
        },
        ListQuery {
            skus: vec!["S-1".to_owned()],
            ..sorted(Sort::Name, 1)
        },
        ListQuery {
            slugs: vec!["thing".to_owned()],
            ..sorted(Sort::Name, 1)
        },
        ListQuery {
            ids: vec![Uuid::nil()],
            ..sorted(Sort::Name, 1)
        },
        ListQuery {
            statuses: Vec::new(),
            ..sorted(Sort::Name, 1)
        },
    ] {
        let query = ListQuery {
            cursor: Some(cursor.clone()),
            ..query
        };
        let refused = subject.catalog.list(&query).await;
        assert!(
            matches!(refused, Err(CatalogError::InvalidCursor)),
            "{query:?}"
        );
    }
    let query = ListQuery {
        cursor: Some(cursor),
        limit: Some(2),
        ..sorted(Sort::Name, 1)
    };
    assert_eq!(subject.page(&query).await.items.len(), 2);
}

pub(super) async fn pages_of_large_products_end_early(subject: Subject) {
    const PRODUCTS: usize = 40;
    let text = "x".repeat(1_000);
    let values = vec![Scalar::Text(text); 64];
    for n in 0..PRODUCTS {
        let mut new = product(&format!("S-{n:02}"), "The same large thing");
        new.fields.status = [Status::Active, Status::Draft][n % 2];
        let attribute = |n: usize| (format!("a{n}"), AttributeValue::Many(values.clone()));
        new.fields.attributes = (0..2).map(attribute).collect();
        new.variants[0].fields.attributes = (2..4).map(attribute).collect();
        subject.create(new).await;
    }
    for sort in [Sort::Name, Sort::Newest] {
        let mut query = ListQuery {
            statuses: vec![Status::Active, Status::Draft],
            ..sorted(sort, 200)
        };
        let mut skus = Vec::new();
        loop {
            let page = subject.page(&query).await;
            let views = page
                .items
                .iter()
                .map(|item| item.shown_to(Audience::Editor).view());
            let bytes = json!(views.collect::<Vec<_>>()).to_string().len();
            assert!(bytes < MAX_LIST_BYTES + 300_000, "{bytes} bytes, {sort:?}");
            assert!(!page.items.is_empty(), "no page is empty, {sort:?}");
            skus.extend(page.items.iter().map(first_sku));
            query.cursor = page.next_cursor;
            if query.cursor.is_none() {
                break;
            }
        }
        if sort == Sort::Newest {
            skus.reverse();
        }
        let expected: Vec<String> = (0..PRODUCTS).map(|n| format!("S-{n:02}")).collect();
        assert_eq!(skus, expected, "{sort:?}");
    }
}

pub(super) async fn values_of_a_filter_are_alternatives_and_filters_narrow(subject: Subject) {
    let mut ids = Vec::new();
    for (name, skus, categories) in [
        ("a", ["A", "A-2"], ["Men/Tops", "Sale"]),
        ("b", ["B", "B-2"], ["Men", "Men/Tops"]),
        ("c", ["C", "C-2"], ["Women", "Sale"]),
        ("d", ["D", "D-2"], ["Kids", "Toys"]),
    ] {
        let mut new = product_in_sizes(name, &skus);
        new.fields.categories = categories.map(str::to_owned).to_vec();
        ids.push(subject.create(new).await.id);
    }
    let words = |text: &str| text.split_whitespace().map(str::to_owned).collect();
    for (ids, slugs, skus, categories, expected) in [
        (vec![ids[3], ids[0], ids[3], Uuid::nil()], "", "", "", "A D"),
        (vec![], "c a unknown a", "", "", "A C"),
        (vec![], "", "B B-2 D-2 UNKNOWN", "", "B D"),
        (vec![], "", "", "Men Sale Men/Tops", "A B C"),
        (vec![], "", "", "kids Unknown", "D"),
        (vec![], "", "", "Unknown", ""),
        (vec![], "a b c", "B C-2 D", "", "B C"),
        (ids.clone(), "a b c", "B C-2 D", "Sale Toys", "C"),
        (vec![ids[0]], "b", "", "", ""),
    ] {
        for sort in Sort::ALL {
            let query = ListQuery {
                ids: ids.clone(),
                slugs: words(slugs),
                skus: words(skus),
                categories: words(categories),
                ..sorted(sort, 1)
            };
            let mut found = subject.skus(&query).await;
            if sort != Sort::Name {
                found.reverse();
            }
            assert_eq!(found.join(" "), expected, "{query:?}");
        }
    }
    let mut left = ListQuery {
        ids: vec![ids[0], Uuid::nil()],
        slugs: words("b C"),
        skus: words("b C"),
        categories: words("kids Unknown"),
        ..active()
    };
    let removed = subject.catalog.remove_matched(&mut left).await;
    removed.expect("a result");
    assert_eq!(left.ids, [Uuid::nil()]);
    let names = [left.slugs, left.skus, left.categories].concat();
    assert_eq!(names, ["C", "b", "Unknown"]);
    let too_many = ListQuery {
        skus: (0..201).map(|n| n.to_string()).collect(),
        ..active()
    };
    let refused = subject.catalog.list(&too_many).await;
    assert!(matches!(refused, Err(CatalogError::InvalidQuery(_))));
}
