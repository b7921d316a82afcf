//! The package that runs the unit tests in `src/`. This library is empty. `cargo package --workspace` needs each
//! package to have a target inside its own folder.
