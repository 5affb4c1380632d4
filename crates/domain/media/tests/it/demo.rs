//! Generated images for demonstrations.

use stanchion_media::{Encoding, Extent, Pipeline, demo};

#[test]
fn every_demo_image_is_small_and_valid() {
    let pipeline = Pipeline::default();
    for seed in 0..20 {
        let image = demo::product_image(seed, "tents").unwrap();
        assert!(image.len() < 60_000, "{}", image.len());
        let probed = pipeline.probe(&image, Extent::Whole).unwrap();
        assert_eq!(probed.stored(), demo::SIZE);
        assert_eq!(pipeline.render(&image, Encoding::Jpeg).unwrap().len(), 3);
    }
}

#[test]
fn the_seed_and_the_category_decide_the_image() {
    let image = |seed, category| demo::product_image(seed, category).unwrap();
    assert_eq!(image(1, "tents"), image(1, "tents"));
    assert_ne!(image(1, "tents"), image(2, "tents"));
    assert_ne!(image(1, "tents"), image(1, "stoves"));
}
