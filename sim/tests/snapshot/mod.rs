//! Sets up insta for the test binaries that generate their tests.

use std::path::Path;

/// Makes `TRIAL_BLESS=1` mean `INSTA_UPDATE=always`. This must be the first call in `main`.
#[allow(unsafe_code, reason = "insta takes this option only from the environment or from a file")]
pub fn set_up() {
    if std::env::var_os("TRIAL_BLESS").is_some_and(|wanted| wanted == "1") {
        // SAFETY: No other thread exists yet that could read the environment.
        unsafe { std::env::set_var("INSTA_UPDATE", "always") };
    }
}

/// Calls `assert` with the name that makes insta use the file `snapshot`, whose text was made from the file `input`.
/// Both paths are relative to the current directory. The caller asserts, because a snapshot names that source file.
pub fn at(snapshot: &Path, input: &Path, assert: impl FnOnce(&str)) {
    let snapshot = std::path::absolute(snapshot).expect("the current directory exists");
    let name = snapshot.file_stem().expect("a snapshot has a name").to_string_lossy();
    let mut settings = insta::Settings::new();
    settings.set_snapshot_path(snapshot.parent().expect("a snapshot is in a folder"));
    settings.set_input_file(input);
    settings.set_prepend_module_to_snapshot(false);
    settings.set_omit_expression(true);
    settings.bind(|| assert(&name));
}
