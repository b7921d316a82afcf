//! Reads from a Dockerfile how its container starts.

use super::containers::{shell_text, words_of};
use super::projects::text_of;
use crate::formats::properties::{Place, Property};
use regex_lite::Regex;
use std::path::Path;
use std::sync::{Arc, LazyLock};

/// The variables that describe the image, and would be wrong or slow on another machine.
const OF_IMAGE: [&str; 9] = [
    "PYTHONDONTWRITEBYTECODE",
    "PATH",
    "HOME",
    "LANG",
    "LC_ALL",
    "JAVA_HOME",
    "GOPATH",
    "VIRTUAL_ENV",
    "DEBIAN_FRONTEND",
];

/// What the last stage of a Dockerfile has.
#[derive(Default)]
pub(super) struct Dockerfile {
    pub entrypoint: Option<String>,
    pub command: Option<String>,
    pub working_directory: Option<String>,
    pub variables: Vec<Property>,
    /// The first source of each COPY of any stage, relative to the context.
    pub copied: Vec<String>,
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
                "FROM" => {
                    read = Dockerfile {
                        go_package: read.go_package,
                        copied: read.copied,
                        ..Dockerfile::default()
                    }
                }
                "ENTRYPOINT" => read.entrypoint = Some(command_of(arguments)),
                "CMD" => read.command = Some(command_of(arguments)),
                "WORKDIR" => read.working_directory = Some(arguments.trim_end_matches('/').to_owned()),
                "ENV" => read.variables.extend(variables_of(arguments, &place)),
                "COPY" if !arguments.contains("--from") => {
                    read.copied.extend(words_of(arguments).into_iter().find(|word| !word.starts_with("--")));
                }
                "RUN" => read.go_package = go_package(arguments).or(read.go_package),
                _ => {}
            }
        }
        read
    }

    /// Returns the whole command of the container, if it has one.
    pub fn whole_command(&self) -> Option<String> {
        let parts: Vec<&str> = self.entrypoint.iter().chain(&self.command).map(String::as_str).collect();
        Some(parts.join(" ")).filter(|command| !command.is_empty())
    }

    /// Returns the words of that command which set a property of a JVM or of Spring, and begin with `prefix`.
    pub fn properties_after(&self, prefix: &str) -> Vec<String> {
        let mut words = words_of(&self.whole_command().unwrap_or_default());
        words.retain(|word| {
            word.starts_with(prefix)
                && word.contains('=')
                && !word.contains('$')
                && !word.starts_with("--add-")
        });
        words
    }
}
