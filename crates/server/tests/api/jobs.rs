//! Jobs over HTTP, on both databases.

mod bad_input;
mod batch;
mod bulk;
mod client;
mod concurrency;
mod dead_letters;
mod ends;
mod next;
mod problems;
mod producers;
mod rates;
mod sql;
mod suspected;
mod teams;
mod work;
