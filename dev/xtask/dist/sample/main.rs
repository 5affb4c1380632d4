//! A program for the test of BOLT. It divides by its argument, in functions whose symbols contain
//! `..warm` and `..cold`.

use std::hint::black_box;

trait Divide {
    fn divide(&self, divisor: u32) -> u32;
}

mod cold {
    pub struct Divider;

    impl super::Divide for Divider {
        #[inline(never)]
        fn divide(&self, divisor: u32) -> u32 {
            100 / divisor
        }
    }
}

mod warm {
    pub struct Divider;

    impl super::Divide for Divider {
        #[inline(never)]
        fn divide(&self, divisor: u32) -> u32 {
            // Without `black_box`, this would be a tail call, which leaves no frame.
            super::black_box(super::cold::Divider.divide(divisor))
        }
    }
}

struct Guard;

impl Drop for Guard {
    fn drop(&mut self) {
        println!("dropped");
    }
}

fn main() {
    let _guard = Guard;
    let argument = std::env::args().nth(1).expect("a divisor");
    let divisor = argument.parse().expect("a number");
    println!("{}", warm::Divider.divide(divisor));
}
