//! A placeholder for your crate. It does not depend on Trial: only the tests and examples do.
