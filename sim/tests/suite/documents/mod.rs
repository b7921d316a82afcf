//! Checks the manual, and generates its reference pages.

pub mod flaws;
#[cfg(unix)]
pub mod guides;
pub mod markdown;
pub mod reference;
pub mod reference_commands;
pub mod reference_pages;
pub mod vocabulary;
