//! Decides what happens next: the queue of future events, the order of simultaneous ones, and the random values.

pub mod chacha;
pub mod entropy;
pub mod queue;
pub mod scheduler;
pub mod work;
