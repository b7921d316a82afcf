//! Tests Trial as a dependency of a user's crate, by building `examples/own-tests` outside the repository. The example
//! must compile without extra compiler flags or madsim (a deterministic async runtime), and its tests must pass. The
//! tests supply Trial to the example in two ways:
//!
//! - As packaged crates, as a registry would serve them. This detects files that are missing from a package.
//!   Simulations in the example must have the same run hashes as in this repository's build. This build is not
//!   optimized, which halves its time, so the examples' longest searches are only compiled.
//! - As a git URL. This uses the last commit of this repository, and runs all tests.
//!
//! These tests take minutes, because everything is compiled again. `.ci/long packages` runs the first.

use std::path::{Path, PathBuf};
use std::process::Command;

/// The example crate's directory in the repository.
const EXAMPLE: &str = "sim/examples/own-tests";

/// The text in the example crate's `Cargo.toml` that gives the path of its `trial` dependency. The tests replace this
/// text with the path of a packaged crate or with a git URL.
const PATH: &str = "path = \"../..\"";

/// How many random simulations are run to check that builds inside and outside the repository compute the same hashes.
/// The count applies to each combination of Kafka release and `trial explore` profile, such as `elections`.
const TRIALS: u64 = 4;

/// The Cargo arguments that switch off the example's optimization.
const UNOPTIMIZED: [&str; 6] = [
    "--config",
    "profile.dev.opt-level=0",
    "--config",
    "profile.dev.package.trial-kafka.opt-level=0",
    "--config",
    "profile.dev.package.trial-simulator.opt-level=0",
];

/// The Cargo arguments that run the example's tests, except for those that search 200 trials for a bug.
const SHORT_TESTS: [&str; 5] = ["test", "--quiet", "--", "--skip", "an_old_release"];

/// The source of a test program that runs random simulations and prints their hashes. The test builds the program in
/// the example crate, and expects the same hashes as from the build inside this repository.
const HASHES: &str = r#"//! Prints hashes of trials. Arguments: the trial count, then profile and release pairs.
fn main() {
    let given: Vec<String> = std::env::args().skip(1).collect();
    let trials = given[0].parse().expect("a number");
    for of in given[1..].chunks(2) {
        let report = trial::explore(&of[0]).era(&of[1]).trials(trials).run().expect("there is such a release");
        println!("{} {} {:016x}", of[0], of[1], report.summary.hash);
    }
}
"#;

/// Copies a directory recursively, except for the subdirectories `target` (build output) and `found` (saved scenarios
/// of failed runs).
fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).expect("the directory is made");
    for entry in std::fs::read_dir(from).expect("the directory exists") {
        let entry = entry.expect("the entry can be read");
        let (name, path) = (entry.file_name(), entry.path());
        if path.is_dir() && name != "target" && name != "found" {
            copy(&path, &to.join(name));
        } else if path.is_file() {
            std::fs::copy(&path, to.join(name)).expect("the file is copied");
        }
    }
}

/// Returns a directory in which these tests build the example crate. The directory is not deleted after the tests, so
/// that the next build takes seconds.
fn kept(name: &str) -> PathBuf {
    Path::new(env!("CARGO_TARGET_TMPDIR")).join(name)
}

/// Runs a program and returns its standard output. The program does not inherit the environment variables that set
/// compiler flags or simulation seeds.
fn run(program: &str, directory: &Path, arguments: &[&str]) -> String {
    let mut command = Command::new(program);
    command.args(arguments).current_dir(directory).env("CARGO_TARGET_DIR", kept("outside"));
    // Turn off debug assertions and overflow checks, as in a release build, because they could affect a run hash. Also
    // turn off debug information, which makes the build output a third smaller.
    for setting in ["DEBUG", "DEBUG_ASSERTIONS", "OVERFLOW_CHECKS"] {
        command.env(format!("CARGO_PROFILE_DEV_{setting}"), "false");
    }
    let flags = ["RUSTFLAGS", "CARGO_ENCODED_RUSTFLAGS", "CARGO_BUILD_RUSTFLAGS", "CARGO_MANIFEST_DIR"];
    for name in flags.iter().chain(&["TRIAL_SEED", "TRIAL_SEEDS", "MADSIM_TEST_SEED", "MADSIM_TEST_NUM"]) {
        command.env_remove(name);
    }
    let output = command.output().unwrap_or_else(|error| panic!("{program}: {error}"));
    let (said, errors) = (String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success(), "{program} {arguments:?}\n{said}\n{errors}");
    said.trim().to_owned()
}

fn cargo(directory: &Path, arguments: &[&str]) -> String {
    run(env!("CARGO"), directory, arguments)
}

fn repository() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package is inside the workspace")
}

/// Copies the example crate `own-tests` to a temporary directory outside the repository, and edits the copy's
/// `Cargo.toml`.
///
/// - `from`: the new source of the `trial` dependency, such as `git = "..."`.
/// - `more`: text to append to `Cargo.toml`.
fn example(from: &str, more: &str) -> tempfile::TempDir {
    let outside = tempfile::tempdir().expect("a directory");
    copy(&repository().join(EXAMPLE), outside.path());
    let manifest = outside.path().join("Cargo.toml");
    let text = std::fs::read_to_string(&manifest).expect("the manifest");
    assert!(text.contains(PATH), "the example depends on trial by its path");
    std::fs::write(&manifest, text.replace(PATH, from) + more).expect("the manifest is written");
    outside
}

/// Unpacks a `.crate` file that `cargo package` has built, and returns its directory. An unchanged file is not unpacked
/// again, so that Cargo does not recompile the crate.
fn unpacked(name: &str) -> PathBuf {
    let packages = kept("packages");
    let whole = format!("{name}-{}", env!("CARGO_PKG_VERSION"));
    let (made, before) =
        (packages.join(format!("package/{whole}.crate")), packages.join(format!("{whole}.before")));
    let directory = packages.join(&whole);
    let read = |path: &Path| std::fs::read(path).ok();
    if read(&made) != read(&before) || !directory.is_dir() {
        let _ = std::fs::remove_dir_all(&directory);
        // `tar -m` gives the extracted files the current time. With the modification times from the archive, Cargo
        // would treat the files as unchanged and would not rebuild them.
        run("tar", &packages, &["-xzmf", &made.display().to_string()]);
        std::fs::copy(&made, before).expect("the package is kept");
    }
    directory
}

#[test]
#[ignore = "compiles everything once more"]
fn the_example_passes_with_the_packages_and_has_the_same_hashes() {
    let target = kept("packages");
    let packages = [
        "package",
        "-p",
        "trial-allocator",
        "-p",
        "trial-kafka",
        "-p",
        "trial-simulator",
        "-p",
        "trial-supervisor",
        "-p",
        "trial",
        "--no-verify",
        "--allow-dirty",
        "--quiet",
        "--target-dir",
    ];
    cargo(repository(), &[&packages[..], &[&target.display().to_string()]].concat());
    let [allocator, core, simulator, supervisor, trial] =
        ["trial-allocator", "trial-kafka", "trial-simulator", "trial-supervisor", "trial"].map(unpacked);
    assert!(
        core.join("src/wire/messages.tsv").is_file()
            && trial.join("src/gateway/control/openapi.json").is_file()
    );
    for package in [&core, &trial] {
        for file in ["README.md", "LICENSE", "NOTICE"] {
            assert!(package.join(file).is_file(), "{} has no {file}", package.display());
        }
    }
    assert!(
        !core.join("scenarios").exists()
            && simulator.join("scenarios/truncation/high-watermark.json").is_file()
    );
    let patch = format!(
        "\n[patch.crates-io]\ntrial-kafka = {{ path = {core:?} }}\ntrial-simulator = {{ path = {simulator:?} }}\n\
         trial-supervisor = {{ path = {supervisor:?} }}\ntrial-allocator = {{ path = {allocator:?} }}\n"
    );
    let from = format!("path = {:?}", trial.display().to_string());
    let unoptimized =
        |directory: &Path, arguments: &[&str]| cargo(directory, &[&UNOPTIMIZED[..], arguments].concat());
    let outside = example(&from, &patch);
    let cargo = |arguments: &[&str]| unoptimized(outside.path(), arguments);
    let messages = cargo(&["test", "--quiet", "--no-run", "--message-format", "json"]);
    let warning = messages.lines().find(|message| message.contains(r#""level":"warning""#));
    assert_eq!(warning, None, "Trial must compile without warnings when the feature `cli` is off");
    cargo(&SHORT_TESTS);
    std::fs::write(outside.path().join("examples/hashes.rs"), HASHES).expect("the program is written");
    let (mut here, trials) = (Vec::new(), TRIALS.to_string());
    let mut asked = vec!["run", "--quiet", "--example", "hashes", "--", &trials];
    for era in ["0.10.2", "1.1", "2.4", "2.8.0", "3.9", "4.4"] {
        for profile in ["elections", "durability", "network", "everything"] {
            let report =
                trial::explore(profile).era(era).trials(TRIALS).run().expect("there is such a release");
            here.push(format!("{profile} {era} {:016x}", report.summary.hash));
            asked.extend([profile, era]);
        }
    }
    assert_eq!(cargo(&asked).lines().collect::<Vec<_>>(), here);
    for scenario in [
        "examples/own-tests/scenarios/outlives-its-leader.json",
        "../scenarios/truncation/high-watermark.json",
    ] {
        let scenario = Path::new(env!("CARGO_MANIFEST_DIR")).join(scenario);
        let runs = trial::scenario(&scenario).seeds(3..4).run().expect("the scenario is valid");
        let here = runs.iter().map(|run| {
            let result = &run.result;
            format!("{} {:016x} {}", result.era, result.hash, result.verdict)
        });
        let there = cargo(&["run", "--quiet", "--example", "run", "--", &scenario.display().to_string()]);
        assert_eq!(there.lines().collect::<Vec<_>>(), here.collect::<Vec<_>>());
    }
}

#[test]
#[ignore = "compiles everything once more"]
fn the_example_passes_with_a_git_url() {
    let outside = example(&format!("git = \"file://{}\"", repository().display()), "");
    cargo(outside.path(), &["test", "--quiet"]);
}
