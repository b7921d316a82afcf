//! Reads from a Dockerfile how its container starts.

use super::containers::shell_text;
use super::projects::text_of;
use crate::formats::properties::{Place, Property};
use regex_lite::Regex;
use std::path::Path;
use std::sync::{Arc, LazyLock};

/// The variables that describe the image, and would be wrong on another machine.
const OF_IMAGE: [&str; 8] =
    ["PATH", "HOME", "LANG", "LC_ALL", "JAVA_HOME", "GOPATH", "VIRTUAL_ENV", "DEBIAN_FRONTEND"];

/// What the last stage of a Dockerfile has.
#[derive(Default)]
pub(super) struct Dockerfile {
    pub entrypoint: Option<String>,
    pub command: Option<String>,
    pub working_directory: Option<String>,
    pub variables: Vec<Property>,
    /// The package that some stage gives to `go build`.
    pub go_package: Option<String>,
}

fn command_of(arguments: &str) -> String {
    serde_json::from_str(arguments).map_or_else(|_| arguments.to_owned(), shell_text)
}

fn variables_of(arguments: &str, place: &Place) -> Vec<Property> {
    static ASSIGNMENT: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r#"([\w.]+)=("[^"]*"|'[^']*'|\S*)"#).expect("the pattern is valid"));
    let unquoted =
        |name: &str, value: &str| Property::new(name, value.trim().trim_matches(['"', '\'']), place);
    let mut all = match arguments.split_once(char::is_whitespace) {
        Some((name, value)) if !name.contains('=') => vec![unquoted(name, value)],
        _ => ASSIGNMENT.captures_iter(arguments).map(|found| unquoted(&found[1], &found[2])).collect(),
    };
    // A value with `$` comes from an argument of the build, or from the base image.
    all.retain(|variable| !OF_IMAGE.contains(&variable.name.as_str()) && !variable.value.contains('$'));
    all
}

fn go_package(arguments: &str) -> Option<String> {
    let build = arguments.split_once("go build")?.1.split(['&', ';']).next()?;
    let words: Vec<&str> = build.split_whitespace().collect();
    let is_output = matches!(words[..], [.., "-o", _]);
    words
        .last()
        .filter(|last| !is_output && !last.contains(['"', '\'', '$', '=']))
        .map(|last| (*last).to_owned())
}

impl Dockerfile {
    /// A file that does not exist has nothing.
    pub fn read(path: &Path) -> Dockerfile {
        let place = Place { file: Arc::from(path.to_string_lossy()), line: 1 };
        let mut read = Dockerfile::default();
        for line in text_of(path).replace("\\\n", " ").lines() {
            let Some((instruction, arguments)) = line.trim().split_once(char::is_whitespace) else {
                continue;
            };
            let arguments = arguments.trim();
            match instruction.to_ascii_uppercase().as_str() {
                "FROM" => read = Dockerfile { go_package: read.go_package, ..Dockerfile::default() },
                "ENTRYPOINT" => read.entrypoint = Some(command_of(arguments)),
                "CMD" => read.command = Some(command_of(arguments)),
                "WORKDIR" => read.working_directory = Some(arguments.trim_end_matches('/').to_owned()),
                "ENV" => read.variables.extend(variables_of(arguments, &place)),
                "RUN" => read.go_package = go_package(arguments).or(read.go_package),
                _ => {}
            }
        }
        read
    }
}
