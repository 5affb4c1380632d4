//! Illustrations of the demo products.

use stanchion_media::{Extent, Pipeline, demo};

#[test]
fn every_demo_image_is_small_and_valid() {
    // There are 24 drawings.
    for seed in 0..24 {
        let image = demo::product_image(seed).unwrap();
        assert!(image.len() < 80_000, "{}", image.len());
        let probed = Pipeline::default().probe(&image, Extent::Whole).unwrap();
        assert_eq!(probed.stored(), demo::SIZE);
    }
}

#[test]
fn the_product_has_its_color_on_a_light_background() {
    let color = [200, 40, 90];
    let image = demo::illustration("mug", color).unwrap();
    let pixels = jpeg_decoder::Decoder::new(&image[..]).decode().unwrap();
    let at = |x: usize, y: usize| &pixels[3 * (y * 800 + x)..][..3];
    let is_near = |(one, other): (&u8, u8)| one.abs_diff(other) < 4;
    assert!(at(380, 360).iter().zip(color).all(is_near));
    assert!(at(10, 10).iter().all(|value| *value > 210));
    assert_eq!(image, demo::illustration("mug", color).unwrap());
    assert!(demo::illustration("unicorn", color).is_err());
}
