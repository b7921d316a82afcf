//! This library is empty. `cargo package --workspace` needs a target whose source is inside each package.
