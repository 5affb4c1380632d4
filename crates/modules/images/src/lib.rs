#![doc = include_str!("../README.md")]

mod images;
mod module;
mod problems;
mod routes;
mod tasks;

pub use images::{
    ImageLists, ImageSettings, Images, NewList, QUEUE, RenderArgs, RenderImage, Rendered,
    TrustedImage, Upload, delete_images, is_same_file, job_kinds, restore_images, sandbox,
    source_of,
};
