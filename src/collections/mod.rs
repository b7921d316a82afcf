//! Maps, sets and sorts that have the results of the standard library's, and compile to a fraction of its code. They do
//! not implement serde's traits, so a map that is read from or written to a file is a `BTreeMap`.
//!
//! The standard library compiles a whole B-tree for each pair of key and value types, and a whole sort for each
//! closure. A cluster has hundreds of both. [`SortedMap`] and [`SortedSet`] keep their entries in short sorted vectors
//! instead. A single vector, as in the crates `sorted_vector_map` and `litemap`, would make each insertion into a map
//! of many partitions or groups move half of that map.

#![allow(missing_docs, reason = "the methods are those of the standard library's collections")]

mod collect;
mod entries;
pub mod map;
mod runs;
mod set;
mod sort;
#[cfg(test)]
mod tests;

pub use collect::Collect;
pub use map::SortedMap;
pub use set::SortedSet;
pub use sort::SharedSort;
