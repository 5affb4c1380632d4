//! A shop's own synonyms.

use stanchion_search::{Analyzer, Location, Synonyms, Writer};

use crate::index::{found, items, product, query};

fn group(text: &str) -> Vec<String> {
    text.split(',').map(str::to_owned).collect()
}

#[test]
fn synonyms_match_in_both_directions_and_need_no_commit() {
    let mut writer = Writer::create(&Location::memory(), Analyzer::default()).unwrap();
    let names = [
        "Sofa",
        "Couch",
        "Red hoodie",
        "Red hooded sweatshirts",
        "Red sweatshirt",
    ];
    for (id, name) in names.iter().enumerate() {
        writer
            .add(&product(id, &format!("S{id}"), name, ""))
            .unwrap();
    }
    writer.commit("").unwrap();
    let mut synonyms = Synonyms::default();
    for text in ["sofa,couch", "hoodie,Hooded sweatshirt", "couch,divan"] {
        synonyms.add(&group(text)).unwrap();
    }
    writer.set_synonyms(synonyms);
    let index = writer.snapshot();
    assert_eq!(found(&index, "couches"), ["S0", "S1"]);
    assert_eq!(found(&index, "sofa"), ["S0", "S1"]);
    assert_eq!(found(&index, "divan"), ["S1"]);
    assert_eq!(found(&index, "red hoodie"), ["S2", "S3"]);
    assert_eq!(found(&index, "hooded sweatshirts red"), ["S3", "S2"]);
    assert_eq!(found(&index, "sweatshirt"), ["S4", "S3"]);
    writer.set_synonyms(Synonyms::default());
    assert_eq!(found(&writer.snapshot(), "sofa"), ["S0"]);
}

#[test]
fn an_invalid_group_is_told_its_rule() {
    let mut synonyms = Synonyms::default();
    for number in 0..10 {
        synonyms.add(&group(&format!("lamp,{number}"))).unwrap();
    }
    for (text, rule) in [
        ("sofa", "2 to 20"),
        (&["a"; 21].join(","), "2 to 20"),
        ("sofa,cou\0ch", "control characters"),
        ("sofa, ", "a letter or digit"),
        (&format!("sofa,{}", "a".repeat(51)), "50 characters"),
        ("light,Lamp", "contain `Lamp`"),
    ] {
        let error = synonyms.add(&group(text)).unwrap_err();
        assert!(error.contains(rule), "{text}: {error}");
    }
}

#[test]
fn a_rare_word_with_a_synonym_is_not_corrected() {
    let mut writer = Writer::create(&Location::memory(), Analyzer::default()).unwrap();
    for (id, name) in ["Sieve"].into_iter().chain(["Trainer"; 5]).enumerate() {
        writer
            .add(&product(id, &format!("S{id}"), name, ""))
            .unwrap();
    }
    writer.commit("").unwrap();
    let mut synonyms = Synonyms::default();
    synonyms.add(&group("strainer,sieve")).unwrap();
    writer.set_synonyms(synonyms);
    assert_eq!(found(&writer.snapshot(), "strainer"), ["S0"]);
}

#[test]
fn a_synonym_that_finds_products_can_be_misspelled_or_unfinished() {
    let mut writer = Writer::create(&Location::memory(), Analyzer::default()).unwrap();
    writer.add(&product(0, "S0", "Sofa", "")).unwrap();
    writer.commit("").unwrap();
    let mut synonyms = Synonyms::default();
    for text in ["sofa,couch,davenport", "secret,unreleased"] {
        synonyms.add(&group(text)).unwrap();
    }
    writer.set_synonyms(synonyms);
    let search = |text| writer.snapshot().search(&query(text)).unwrap();
    for text in ["couc", "coutch", "daven"] {
        assert_eq!(items(&search(text)), ["S0"], "{text}");
    }
    assert!(search("secre").corrected.is_empty());
}
