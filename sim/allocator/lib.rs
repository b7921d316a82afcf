//! Makes mimalloc the allocator of each program that names this crate, as in `use allocator as _;`.
//!
//! A simulation allocates and frees a message for every event, and mimalloc saves a tenth of its time. Rust compiles
//! the functions that call the allocator into the crate that declares it. The package `trial` is not optimized, so
//! the declaration has its own package.
//!
//! This package is a part of the `trial` command, and is not covered by its compatibility promise.

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
