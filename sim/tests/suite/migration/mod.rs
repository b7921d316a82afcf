//! Tests that the files of older releases keep their meaning.

pub mod file_formats;
