use std::time::Duration;

use stanchion_store::query::Query;

use super::Subject;
use crate::{CatalogError, LanguageTag, MissCount};

fn languages() -> [Option<LanguageTag>; 3] {
    [None, Some("de"), Some("fr")].map(|tag| tag.map(|tag| tag.parse().expect("a tag")))
}

impl Subject {
    async fn miss(
        &self,
        locale: Option<&LanguageTag>,
        texts: impl IntoIterator<Item = String>,
        count: i64,
    ) {
        let miss = MissCount {
            dropped_words: vec!["grün".to_owned()],
            count,
        };
        let counts = texts.into_iter().map(|text| (text, miss.clone())).collect();
        self.catalog
            .count_search_misses(locale, &counts)
            .await
            .expect("counted");
    }
}

pub(super) async fn one_of_two_concurrent_edits_of_the_synonyms_succeeds(subject: Subject) {
    for locale in languages().iter().map(Option::as_ref) {
        let catalog = &subject.catalog;
        let [first, second] =
            ["couch", "divan"].map(|word| [vec!["sofa".to_owned(), word.to_owned()]]);
        for version in 0..3 {
            let saved = match tokio::join!(
                catalog.put_synonyms(locale, &first, Some(version)),
                catalog.put_synonyms(locale, &second, Some(version)),
            ) {
                (Ok(_), Err(CatalogError::SynonymsChanged)) => &first,
                (Err(CatalogError::SynonymsChanged), Ok(_)) => &second,
                results => panic!("{results:?}"),
            };
            let stored = catalog.synonyms(locale).await.expect("synonyms");
            assert_eq!(stored.version, version + 1);
            assert_eq!(stored.groups, saved);
        }
    }
}

pub(super) async fn misses_are_bounded_and_keep_frequent_and_new_texts(subject: Subject) {
    for locale in languages().iter().map(Option::as_ref) {
        subject.miss(locale, ["frequent".to_owned()], 9).await;
        let flood = || subject.miss(locale, (0..3_000).map(|n| format!("flood {n}")), 2);
        tokio::join!(flood(), flood());
        for _ in 0..5 {
            subject.miss(locale, ["a \"new\" one".to_owned()], 1).await;
        }
        let misses = subject
            .catalog
            .search_misses(locale, 5_000)
            .await
            .expect("a list");
        assert!((1_000..=2_000).contains(&misses.len()), "{}", misses.len());
        assert_eq!((&*misses[0].q, misses[0].count), ("frequent", 9));
        assert_eq!((&*misses[1].q, misses[1].count), ("a \"new\" one", 5));
        assert_eq!(misses[0].dropped_words, ["grün"]);
    }
    for locale in languages().iter().map(Option::as_ref) {
        let misses = subject
            .catalog
            .search_misses(locale, 5_000)
            .await
            .expect("a list");
        assert!(misses.len() >= 1_000, "{locale:?} was displaced");
    }
}

pub(super) async fn misses_expire(subject: Subject) {
    const AGE: &str = "UPDATE stanchion_catalog.search_misses SET last_counted_at = now() - $1";
    for locale in languages().iter().map(Option::as_ref) {
        subject.miss(locale, ["couch".to_owned()], 9).await;
        for (days, remaining) in [(29, 1), (31, 0)] {
            let age = Query::new("age", AGE).bind_duration(Duration::from_hours(24 * days));
            age.execute(&subject.store).await.expect("aged");
            subject.miss(locale, [], 1).await;
            let misses = subject
                .catalog
                .search_misses(locale, 10)
                .await
                .expect("a list");
            assert_eq!(misses.len(), remaining);
        }
    }
}
