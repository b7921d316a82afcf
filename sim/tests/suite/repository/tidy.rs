//! Checks the repository's coding conventions that a text search can verify.

use std::path::{Path, PathBuf};

pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the package is inside the workspace")
}

/// Returns the path (relative to the repository) and the text of every file with this extension under `directory`.
pub fn files(directory: &str, extension: &str) -> Vec<(String, String)> {
    let found = crate::json_files::with_extension(&root().join(directory), extension);
    let text = |path: PathBuf| {
        let name = path
            .strip_prefix(root())
            .expect("the path is under the searched directory")
            .display()
            .to_string();
        (name, std::fs::read_to_string(&path).expect("the file can be read"))
    };
    found.into_iter().map(text).collect()
}

fn sources() -> Vec<(String, String)> {
    let all: Vec<(String, String)> = [
        "src",
        "sim/allocator",
        "sim/benches",
        "sim/simulator/src",
        "sim/src",
        "sim/stories",
        "sim/supervisor",
        "sim/tests",
    ]
    .into_iter()
    .flat_map(|directory| files(directory, "rs"))
    .collect();
    assert!(all.len() > 50, "too few source files were found");
    all
}

/// Returns the files of the three libraries.
fn product_sources() -> impl Iterator<Item = (String, String)> {
    ["src", "sim/simulator/src", "sim/src"].into_iter().flat_map(|directory| files(directory, "rs"))
}

/// The text of a file before its inline test module.
pub fn without_tests(text: &str) -> &str {
    let is_inline = |at: &usize| text[*at..].lines().nth(1).is_some_and(|line| line.ends_with('{'));
    let starts = ["#[cfg(test)]\nmod ", "#[cfg(test)]\npub(super) mod "];
    let end = starts.iter().flat_map(|start| text.match_indices(start)).map(|(at, _)| at).find(is_inline);
    &text[..end.unwrap_or(text.len())]
}

pub fn nothing(found: Vec<String>, what: &str) {
    assert!(found.is_empty(), "{what}:\n  {}", found.join("\n  "));
}

#[test]
fn no_file_is_longer_than_700_lines() {
    let long = sources().into_iter().filter(|(_, text)| text.lines().count() > 700);
    nothing(
        long.map(|(name, text)| format!("{name}: {}", text.lines().count())).collect(),
        "too long, split by concept",
    );
}

#[test]
fn every_part_is_listed_in_the_architecture() {
    let map = std::fs::read_to_string(root().join("ARCHITECTURE.md")).expect("ARCHITECTURE.md can be read");
    let mut missing = Vec::new();
    for package in ["src", "sim/src", "sim/simulator/src", "sim/supervisor/src"] {
        let mut parts = std::collections::BTreeSet::new();
        for (name, _) in files(package, "rs") {
            if let Some((part, _)) = name[package.len() + 1..].split_once('/') {
                parts.insert(part.to_owned());
            }
        }
        assert!(parts.len() > 5, "too few parts of {package} were found: {parts:?}");
        assert!(package == "src" || parts.len() <= 12, "{package} has too many folders to show its parts");
        // The parts of a package are the rows of the table below the heading that names it.
        let section =
            map.split("\n## ").find(|it| it.lines().next().unwrap().contains(&format!("`{package}/`")));
        let section = section.unwrap_or_else(|| panic!("no heading of ARCHITECTURE.md names {package}/"));
        for part in parts {
            if !part.ends_with("tests") && !section.contains(&format!("| `{part}/` |")) {
                missing.push(format!("{package}/{part}/"));
            }
        }
    }
    nothing(missing, "not listed in ARCHITECTURE.md");
}

#[test]
fn every_file_has_a_module_header() {
    let silent = sources().into_iter().filter(|(_, text)| !text.starts_with("//! "));
    nothing(silent.map(|(name, _)| name).collect(), "without a module header");
}

#[test]
fn nothing_is_left_unfinished() {
    // The forbidden words are concatenated from fragments, so that this test does not find them in its own source file.
    let words = [
        ["to", "do!("].concat(),
        ["unimple", "mented!("].concat(),
        ["FIX", "ME"].concat(),
        ["XX", "X"].concat(),
    ];
    let mut found = Vec::new();
    for (name, text) in sources() {
        for (number, line) in text.lines().enumerate() {
            if words.iter().any(|word| line.contains(word.as_str())) {
                found.push(format!("{name}:{}: {}", number + 1, line.trim()));
            }
        }
    }
    nothing(found, "left unfinished");
}

#[test]
fn no_file_contains_a_machine_path() {
    // Collects all files, except build output and version control data.
    fn walk(directory: &Path, found: &mut Vec<PathBuf>) {
        for entry in std::fs::read_dir(directory).expect("the directory can be read") {
            let path = entry.expect("the entry can be read").path();
            let name = path.file_name().expect("an entry has a name");
            if path.is_dir()
                && !path.is_symlink()
                && name != "target"
                && name != ".git"
                && path != root().join("dist")
                && name != "node_modules"
            {
                walk(&path, found);
            } else if path.is_file() && name != ".git" {
                found.push(path);
            }
        }
    }
    let mut found = Vec::new();
    walk(root(), &mut found);
    let text = |path: PathBuf| {
        let name = path
            .strip_prefix(root())
            .expect("the path is under the searched directory")
            .display()
            .to_string();
        std::fs::read_to_string(&path).ok().map(|text| (name, text))
    };
    let all: Vec<(String, String)> = found.into_iter().filter_map(text).collect();
    assert!(all.len() > 400, "too few files were found: {}", all.len());
    // A path gets into a file from the machine on which the file is written, so this one's directories are searched
    // for, and the home directories of any system.
    let own = [Some(root().to_owned()), std::env::home_dir()].into_iter().flatten();
    let own = own.filter(|path| path.parent().is_some()).map(|path| regex::escape(&path.to_string_lossy()));
    let directories: Vec<String> = own.chain([r"/(home|Users)/[a-z]+".to_owned()]).collect();
    let pattern = format!(r#"(^|[ "'`=(:])({})/"#, directories.join("|"));
    let machine_path = regex::Regex::new(&pattern).expect("the pattern is valid");
    assert!(machine_path.is_match(&format!("see {}/src", root().display())));
    assert!(!machine_path.is_match("see ../src/lib.rs and /proc/self"));
    let mut found = Vec::new();
    for (name, text) in all {
        if let Some(path) = machine_path.find(&text) {
            found.push(format!("{name}: {}", path.as_str()));
        }
    }
    nothing(found, "machine-specific paths");
}

#[test]
fn comments_name_their_subject_and_fit_120_columns() {
    let stub = r"^(Who|Whom|Whose|Which|What|They|It|Where|When|Why|How|How many)\.$";
    let pronoun = r"(?i)\b(he|him|his|whoever|somebody)\b|\(random test runs?\)";
    let unclear = regex::Regex::new(&format!("{stub}|{pronoun}")).expect("the pattern is valid");
    assert!(unclear.is_match("Who.") && !unclear.is_match("The voter that this progress belongs to."));
    let mut found = Vec::new();
    for (name, text) in sources() {
        for (number, line) in text.lines().enumerate() {
            let Some(comment) = line.trim_start().strip_prefix("//") else { continue };
            let comment = comment.trim_start_matches(['/', '!', ' ']);
            let is_table_row = comment.starts_with('|');
            if unclear.is_match(comment) || (line.chars().count() > 120 && !is_table_row) {
                found.push(format!("{name}:{}: {comment}", number + 1));
            }
        }
    }
    nothing(found, "unclear or wider than 120 columns");
}

#[test]
fn only_era_compares_releases() {
    let mut found = Vec::new();
    for (name, text) in product_sources() {
        if name == "src/era.rs" {
            continue;
        }
        for (number, line) in without_tests(&text).lines().enumerate() {
            let code = line.split("//").next().unwrap_or(line);
            let compares = ["<", ">", "<=", ">="].iter().any(|sign| {
                code.contains(&format!("release {sign} ")) || code.contains(&format!(" {sign} Release::"))
            });
            if compares {
                found.push(format!("{name}:{}: {}", number + 1, line.trim()));
            }
        }
    }
    nothing(found, "compares releases outside era.rs");
}

#[test]
fn only_rules_decide_by_the_values_of_a_rule() {
    // Collect the values of each rule from the source files in `src/rules`. A rule is a behaviour that differs between
    // Kafka releases. For example, this text declares the rule `Truncation` with the value `ToHighWatermark`:
    // `rule! { ... Truncation("truncation") { ToHighWatermark("to-high-watermark", ...`
    let mut values = std::collections::BTreeSet::new();
    for (_, text) in files("src/rules", "rs") {
        let Some(body) = text.split("\nrule! {").nth(1).and_then(|body| body.split("\n}").next()) else {
            continue;
        };
        let mut lines =
            body.lines().map(str::trim).filter(|line| !line.starts_with("//") && line.contains("(\""));
        let name = |line: &str| line.split("(\"").next().unwrap_or_default().to_owned();
        let Some(rule) = lines.next().map(name) else { continue };
        values.extend(lines.map(|line| format!("{rule}::{}", name(line))));
    }
    assert!(values.len() > 40, "too few rule values were found: {values:?}");
    let mut found = Vec::new();
    for (name, text) in product_sources() {
        if name.starts_with("src/rules") || name.contains("tests") {
            continue;
        }
        for (number, line) in without_tests(&text).lines().enumerate().filter(|(_, line)| line.contains("::"))
        {
            let mut words = line.split(|c: char| !c.is_alphanumeric() && c != '_' && c != ':');
            let names_a_value = |path: &str| {
                let parts: Vec<&str> = path.trim_matches(':').split("::").collect();
                parts.windows(2).any(|pair| values.contains(&pair.join("::")))
            };
            if words.any(names_a_value) {
                found.push(format!("{name}:{}: {}", number + 1, line.trim()));
            }
        }
    }
    nothing(found, "decides by the value of a rule outside src/rules");
}

#[test]
fn scenarios_and_snapshots_mirror_each_other() {
    // Each scenario has a snapshot of its outcome in every Kafka release. It also has a snapshot of its timeline of
    // events, unless it prints no timeline (`"trace": []`), as a benchmark does.
    let scenarios: Vec<(String, bool)> = files("scenarios", "json")
        .into_iter()
        .map(|(name, text)| {
            let name = name.trim_start_matches("scenarios/").trim_end_matches(".json").to_owned();
            (name, !text.contains("\"trace\": []"))
        })
        .collect();
    assert!(!scenarios.is_empty(), "no scenario files were found");
    let snapshots: Vec<String> = files("snapshots", "snap")
        .into_iter()
        .map(|(name, _)| name.trim_start_matches("snapshots/").trim_end_matches(".snap").to_owned())
        .collect();
    let mut found = Vec::new();
    for (scenario, is_told) in &scenarios {
        for (wanted, needed) in [(scenario.clone(), *is_told), (format!("{scenario}.eras"), true)] {
            if needed && !snapshots.contains(&wanted) {
                found.push(format!("snapshots/{wanted}.snap is missing: TRIAL_BLESS=1 writes it"));
            }
        }
    }
    for snapshot in &snapshots {
        let owner = scenarios.iter().any(|(scenario, is_told)| {
            let rest = snapshot.strip_prefix(scenario.as_str());
            rest.is_some_and(|rest| rest.starts_with('.') || (rest.is_empty() && *is_told))
        });
        if !owner {
            found.push(format!("snapshots/{snapshot}.snap has no scenario"));
        }
    }
    nothing(found, "scenarios and snapshots");
}

#[test]
fn every_about_line_fits_the_width_of_a_story() {
    // The printed timeline of a run is 120 columns wide, and indents the scenario's description (`about`) by two
    // columns. An `about` line of more than 118 characters would therefore be wrapped.
    const COLUMNS: usize = 118;
    let mut found = Vec::new();
    for (name, text) in files("scenarios", "json") {
        let scenario: serde_json::Value = serde_json::from_str(&text).expect("JSON");
        let lines = scenario["about"].as_array().into_iter().flatten().filter_map(serde_json::Value::as_str);
        let long = lines.filter(|line| line.chars().count() > COLUMNS);
        found.extend(long.map(|line| format!("{name}: {line}")));
    }
    nothing(found, "longer than a line of a story");
}

#[test]
fn every_story_names_the_view_and_the_moment_of_its_point() {
    let without_a_point = ["scenarios/reference.json", "scenarios/tour/hands-on.json"];
    let lacks_it = |(name, text): &(String, String)| {
        // The learner plays the steps that make the point of a challenge.
        let has_a_point =
            !without_a_point.contains(&name.as_str()) && !name.starts_with("scenarios/challenges/");
        has_a_point && !text.contains(r#"{ "show": "#)
    };
    let found = files("scenarios", "json").into_iter().filter(lacks_it).map(|(name, _)| name);
    nothing(found.collect(), "without a `show` step");
}

/// Checks that `trial run` prints at most 162 lines of 120 columns for each scenario. The lines of the `set-up:`
/// paragraph are not counted, because their number depends only on the scenario's settings.
#[test]
fn every_story_fits_162_lines_and_120_columns() {
    const LINES: usize = 162;
    const COLUMNS: usize = 120;
    let snapshots = files("snapshots", "snap");
    let body = |text: &str| text.lines().skip(4).map(str::to_owned).collect::<Vec<String>>();
    let mut found = Vec::new();
    for (name, text) in &snapshots {
        let lines = body(text);
        if let Some(wide) = lines.iter().find(|line| line.chars().count() > COLUMNS) {
            found.push(format!("{name}: {} columns: {wide}", wide.chars().count()));
        }
        // The snapshot file has only a part of the output of `trial run`. Count the missing lines too: two lines that
        // identify the run, two empty lines, and one result line for each Kafka release.
        let table = name.trim_end_matches("snap").to_owned() + "eras.snap";
        let eras = |text: &str| body(text).iter().filter(|line| line.starts_with(char::is_numeric)).count();
        let around = snapshots.iter().find(|(name, _)| *name == table).map_or(0, |(_, text)| 4 + eras(text));
        let from_set_up = lines.iter().skip_while(|line| !line.trim_start().starts_with("set-up:"));
        let set_up =
            from_set_up.take_while(|line| line.starts_with(' ') && !line.contains(" ends differently"));
        let count = lines.len() - set_up.count() + around;
        if count > LINES {
            found.push(format!("{name}: {count} lines, of which {around} around it"));
        }
    }
    nothing(found, "stories that are too long or too wide");
}

#[test]
fn the_core_has_no_io_and_only_allowed_dependencies() {
    let manifest = std::fs::read_to_string(root().join("Cargo.toml")).expect("the manifest");
    let after = manifest.split("[dependencies]").nth(1).expect("the manifest has dependencies");
    let dependencies = after.split("\n[").next().unwrap_or(after);
    let names: Vec<&str> =
        dependencies.lines().filter_map(|line| line.split(['=', '.']).next()).map(str::trim).collect();
    for name in names.into_iter().filter(|name| !name.is_empty() && !name.starts_with('#')) {
        let allowed = [
            "base64",
            "bytes",
            "rand_chacha",
            "rand_core",
            "crc32c",
            "crc32fast",
            "flate2",
            "lz4_flex",
            "regex-lite",
            "snap",
            "twox-hash",
            "zstd",
        ];
        assert!(
            allowed.contains(&name),
            "{name} is a new dependency of the core: it does no IO and stays small"
        );
    }
    // The tests of the codec decompress their frames through `std::io`.
    for (name, text) in files("src", "rs").into_iter().filter(|(name, _)| !name.ends_with("codec_tests.rs")) {
        let code = without_tests(&text);
        for word in ["std::fs", "std::net", "std::thread", "std::env", "println!", "std::io"] {
            // `compression.rs` is exempt from the ban on `std::io`. The compression crates need its traits even for
            // in-memory buffers.
            let in_memory = name == "src/log/compression.rs" && word == "std::io";
            assert!(in_memory || !code.contains(word), "{name} uses {word}: the core does no IO");
        }
    }
}
