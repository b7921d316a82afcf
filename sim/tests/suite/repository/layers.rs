//! Checks which parts of the code may import which.

use crate::repository::tidy::{files, nothing, root, without_tests};
use std::collections::{BTreeMap, BTreeSet};

/// The architectural layers of `src`, lowest first. A file may import from its own layer and from lower ones.
const CORE_LAYERS: &[&[&str]] = &[
    &[
        "ids",
        "time",
        "phases",
        "partition_map",
        "invariant",
        "collections",
        "safety",
        "subject",
        "flaw",
        "link",
    ],
    &[
        "era",
        "rules",
        "fixes",
        "error",
        "endpoint",
        "java_map",
        "hash_order",
        "common",
        "config",
        "messages",
        "command",
        "disk",
        "log",
        "metadata",
    ],
    &["note", "quota"],
    &["node", "security"],
    &["client"],
    &["zookeeper"],
    &["coordinator"],
    &["producer"],
    &["consumer"],
    &["admin"],
    &["raft"],
    &["quorum"],
    &["controller"],
    &["share"],
    &["group"],
    &["transaction"],
    &["broker"],
    &["wire"],
    &["lib"],
];

/// The architectural layers of `sim/simulator/src`, lowest first.
const SIMULATOR_LAYERS: &[&[&str]] = &[
    &["base"],
    &["engine/disk"],
    &["engine"],
    &["history/observation"],
    &["history/accounts"],
    &["history"],
    &["checkers/findings", "checkers/violation"],
    &["checkers/properties"],
    &["checkers/judge"],
    &["checkers/from_scratch"],
    &["checkers"],
    &["metrics"],
    &["story"],
    &["programs"],
    &["simulation"],
    &["language"],
    &["runner"],
    &["causes"],
    &["trials"],
    &["lib"],
];

/// The architectural layers of `sim/src`, lowest first.
const COMMAND_LAYERS: &[&[&str]] = &[
    &["formats"],
    &["migration"],
    &["input"],
    &["output"],
    &["access", "host"],
    &["commands"],
    &["aiming", "test_link"],
    &["gateway"],
    &["harness/plan"],
    &["harness/run_history"],
    &["harness/checks"],
    &["harness/explain", "harness/assertions"],
    &["harness/backend"],
    &["harness/processes"],
    &["harness/system"],
    &["harness/schedules"],
    &["harness/phases"],
    &["harness/observe"],
    &["harness/simulated"],
    &["harness/real"],
    &["harness/server"],
    &["harness/run", "harness/serve"],
    &["harness"],
    &["cli"],
    &["library"],
    &["internal"],
    &["lib", "main"],
];

/// The architectural layers of `sim/supervisor/src`, lowest first.
const SUPERVISOR_LAYERS: &[&[&str]] = &[
    &["linux"],
    &["arch"],
    &["launch"],
    &["state"],
    &["files"],
    &["network"],
    &["emulation"],
    &["calls"],
    &["trace"],
    &["start"],
    &["scheduling"],
    &["lib"],
];

/// Returns the `crate::` paths that a file uses: `crate::a::{b, c::D}` gives `a/b` and `a/c/D`.
fn named(text: &str) -> Vec<String> {
    fn tree(rest: &str, path: &str, found: &mut Vec<String>) -> usize {
        let word = |text: &str| text.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(text.len());
        let (mut at, mut path) = (0, path.to_owned());
        loop {
            if rest[at..].starts_with('{') {
                at += 1;
                while !rest[at..].starts_with('}') {
                    let skipped = rest[at..].find(|c: char| c.is_alphanumeric() || c == '_' || c == '}');
                    at += skipped.expect("a list of imports ends");
                    if !rest[at..].starts_with('}') {
                        at += tree(&rest[at..], &path, found);
                        at += rest[at..].find([',', '}']).expect("a list of imports ends");
                    }
                }
                return at + 1;
            }
            let length = word(&rest[at..]);
            path = format!("{path}/{}", &rest[at..at + length]);
            at += length;
            if !rest[at..].starts_with("::") {
                found.push(path.trim_matches('/').to_owned());
                return at;
            }
            at += 2;
        }
    }
    let code: String =
        text.lines().map(|line| line.split("//").next().unwrap_or(line).to_owned() + "\n").collect();
    let mut found = Vec::new();
    for (at, _) in code.match_indices("crate::") {
        tree(&code[at + "crate::".len()..], "", &mut found);
    }
    found
}

/// The imports in `directory` that go to a higher layer. The longest matching prefix of a path decides its layer.
fn upward_imports(directory: &str, layers: &[&[&str]]) -> Vec<String> {
    let layer_of = |path: &str| {
        let is_prefix = |name: &&&str| {
            path.strip_prefix(**name).is_some_and(|rest| rest.is_empty() || rest.starts_with(['/', '.']))
        };
        let longest = |layer: &&[&str]| layer.iter().filter(is_prefix).map(|name| name.len()).max();
        let matching = layers.iter().enumerate().filter_map(|(index, layer)| Some((longest(layer)?, index)));
        matching.max().map(|(_, index)| index)
    };
    let mut found = Vec::new();
    for (name, text) in files(directory, "rs") {
        let file = &name[directory.len() + 1..];
        if file.contains("tests") || file.contains("testing") {
            continue;
        }
        let Some(own) = layer_of(file) else {
            found.push(format!("{name} is in no layer"));
            continue;
        };
        for path in named(without_tests(&text)) {
            // A path that is in no layer is an item at the crate's root, such as the type `Supervisor`.
            if layer_of(&path).is_some_and(|other| other > own) {
                found.push(format!("{name} imports {path}"));
            }
        }
    }
    found
}

#[test]
fn no_import_goes_to_a_higher_layer() {
    assert_eq!(named("use crate::{a::{B, c::{D}}, e as f};\ncrate::g::h()"), ["a/B", "a/c/D", "e", "g/h"]);
    let reversed: Vec<&[&str]> = CORE_LAYERS.iter().rev().copied().collect();
    assert!(upward_imports("src", &reversed).len() > 100, "the check finds upward imports");
    nothing(upward_imports("src", CORE_LAYERS), "upward imports, see CORE_LAYERS");
    nothing(upward_imports("sim/src", COMMAND_LAYERS), "upward imports, see COMMAND_LAYERS");
    nothing(upward_imports("sim/simulator/src", SIMULATOR_LAYERS), "upward imports, see SIMULATOR_LAYERS");
    nothing(upward_imports("sim/supervisor/src", SUPERVISOR_LAYERS), "upward imports, see SUPERVISOR_LAYERS");
}

/// The parts that run real programs.
const FOR_PROGRAMS: [&str; 3] = ["sim/src/host", "sim/src/gateway", "sim/src/harness"];

#[test]
fn only_one_module_names_the_simulated_cluster_and_hosts_name_nothing_of_kafka() {
    let naming = |pattern: &str| -> Vec<String> {
        let pattern = regex::Regex::new(pattern).expect("the pattern is valid");
        let all = FOR_PROGRAMS.into_iter().flat_map(|directory| files(directory, "rs"));
        all.filter(|(_, text)| pattern.is_match(text)).map(|(name, _)| name).collect()
    };
    let (inside, outside): (Vec<_>, Vec<_>) =
        naming(r"World|ClusterView|RunResult|LiveRun|\.world|simulator::simulation")
            .into_iter()
            .partition(|name| name.starts_with("sim/src/harness/simulated/"));
    assert!(!inside.is_empty(), "the check finds the names");
    nothing(outside, "names the simulated cluster");
    let mut of_hosts = naming("(kafka|simulator)::");
    of_hosts.retain(|name| name.starts_with("sim/src/host/"));
    nothing(of_hosts, "a host names Kafka or the simulator");
}

/// The modules that each module imports.
type Imports = BTreeMap<String, BTreeSet<String>>;

/// Returns the imports between modules. `sources` has the text of each module.
fn imports(sources: &BTreeMap<String, String>) -> Imports {
    let mut imports = Imports::new();
    for (module, text) in sources {
        // A path in a visibility is no import.
        let mut code = without_tests(text).replace("pub(in crate::", "pub(in ");
        let parts: Vec<&str> = module.split('/').collect();
        for steps in (1..parts.len()).rev() {
            let ancestor = parts[..parts.len() - steps].join("::");
            code = code.replace(&"super::".repeat(steps), &format!("crate::{ancestor}::"));
        }
        let mut paths = named(&code);
        // A module counts as importing its submodules.
        paths.extend(sources.keys().filter(|other| other.starts_with(&format!("{module}/"))).cloned());
        let module_of = |path: &String| {
            sources.keys().rfind(|other| format!("{path}/").starts_with(&format!("{other}/"))).cloned()
        };
        imports.insert(
            module.clone(),
            paths.iter().filter_map(module_of).filter(|other| other != module).collect(),
        );
    }
    imports
}

/// Returns the imports between the modules of each folder, where a module stands for its submodules too.
fn between_siblings(imports: &Imports) -> Imports {
    let mut siblings = Imports::new();
    for (module, others) in imports {
        let own: Vec<&str> = module.split('/').collect();
        for other in others {
            let other: Vec<&str> = other.split('/').collect();
            if let Some(depth) = own.iter().zip(&other).position(|(own, other)| own != other) {
                siblings.entry(own[..=depth].join("/")).or_default().insert(other[..=depth].join("/"));
            }
        }
    }
    siblings
}

/// Returns the modules that are in a circle of imports, or between two circles.
fn in_circles(mut imports: Imports) -> Vec<String> {
    loop {
        let imported: BTreeSet<String> = imports.values().flatten().cloned().collect();
        let left: BTreeSet<String> = imports.keys().cloned().collect();
        imports.retain(|module, others| imported.contains(module) && !others.is_disjoint(&left));
        if imports.len() == left.len() {
            return imports.into_keys().collect();
        }
    }
}

/// Returns the text of each module of a package. The types of the library refer to each other, and are left out.
fn modules(directory: &str) -> BTreeMap<String, String> {
    let mut sources = BTreeMap::new();
    for (name, text) in files(directory, "rs") {
        let module = name[directory.len() + 1..].trim_end_matches(".rs").trim_end_matches("/mod");
        let top = module.split('/').next().expect("a path has a first part");
        if !name.contains("tests") && !["library", "lib", "main"].contains(&top) {
            sources.insert(module.to_owned(), text);
        }
    }
    sources
}

#[test]
fn circles_are_found_between_files_and_between_folders() {
    let of =
        |sample: [(&str, &str); 3]| imports(&sample.map(|(name, text)| (name.into(), text.into())).into());
    let files = of([("a/b", "use super::c::C;"), ("a/c", "use crate::a::{b::B, d};"), ("a/d", "")]);
    assert_eq!(in_circles(files), ["a/b", "a/c"]);
    let folders =
        of([("a/b/one", "use super::super::c::C;"), ("a/b/two", ""), ("a/c", "use super::b::two::T;")]);
    assert_eq!(in_circles(between_siblings(&folders)), ["a/b", "a/c"]);
    let parent = of([("a", ""), ("a/b", "use super::A;"), ("a/c", "use super::b::B;")]);
    assert!(in_circles(between_siblings(&parent)).is_empty());
    assert_eq!(in_circles(parent), ["a", "a/b", "a/c"]);
}

#[test]
fn no_files_of_the_command_import_each_other_in_a_circle() {
    nothing(in_circles(imports(&modules("sim/src"))), "in a circle of imports");
}

/// Types such as `World` have their methods in submodules, so a file of the simulator may use the definitions of the
/// modules that contain it.
#[test]
fn no_modules_of_the_simulator_import_each_other_in_a_circle() {
    let siblings = between_siblings(&imports(&modules("sim/simulator/src")));
    nothing(in_circles(siblings), "in a circle of imports");
}

/// Returns the folders below the source directories of the four packages, apart from those of tests.
fn source_folders() -> BTreeSet<String> {
    let mut folders = BTreeSet::new();
    for package in ["src", "sim/simulator/src", "sim/src", "sim/supervisor/src"] {
        for (name, _) in files(package, "rs") {
            let (folder, _) = name.rsplit_once('/').expect("a file is in a folder");
            if folder != package && !folder.contains("tests") {
                folders.insert(folder.to_owned());
            }
        }
    }
    folders
}

#[test]
fn every_folder_has_its_own_name_and_a_mod_file() {
    // These are divided by the component of Kafka that they are about.
    let mirrors = ["src/rules", "sim/simulator/src/causes/flaws"];
    let mut by_name: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for folder in source_folders() {
        assert!(!root().join(format!("{folder}.rs")).exists(), "move {folder}.rs to {folder}/mod.rs");
        let (parent, name) = folder.rsplit_once('/').expect("the folder is inside a package");
        if !mirrors.contains(&parent) {
            by_name.entry(name.to_owned()).or_default().push(folder.clone());
        }
    }
    assert!(by_name.len() > 100, "too few folders were found");
    nothing(by_name.into_values().filter(|same| same.len() > 1).flatten().collect(), "these share a name");
}
