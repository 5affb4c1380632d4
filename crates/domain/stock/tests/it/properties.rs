//! Properties of the parts without I/O.

mod batch_queue;
mod decisions;
