//! Reads the stages of a Dockerfile: how the container of each starts, and where its files come from.

use super::containers::Build;
use super::projects::text_of;
use crate::formats::budget::Budget;
use crate::formats::interpolation::{Scope, interpolated};
use crate::formats::shell::words_of_part;
use crate::formats::variables::Values;
use kafka::collections::SortedSet;
use regex_lite::Regex;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// The most stages. Each has a copy of the one that it begins with.
const MOST_STAGES: usize = 100;

#[derive(Default)]
pub(super) struct Dockerfile {
    pub context: PathBuf,
    pub stages: Vec<Stage>,
    /// The stage of the image. It has nothing if the file does not exist.
    pub stage: Stage,
    /// What is not understood.
    pub unread: SortedSet<String>,
}

#[derive(Clone, Default)]
pub(super) struct Stage {
    name: Option<String>,
    /// The image with which it begins, perhaps through other stages.
    pub base: String,
    pub entrypoint: Option<Vec<String>>,
    pub command: Option<Vec<String>>,
    /// Whether the stage itself has a CMD, which its ENTRYPOINT then keeps.
    has_own_command: bool,
    shell: Option<Vec<String>>,
    /// The working directory, below the root.
    pub directory: PathBuf,
    /// A variable that the base image must have stays `${NAME}` in a value.
    pub variables: Vec<(String, String)>,
    arguments: Values,
    pub copies: Vec<Copy>,
    pub runs: Vec<Run>,
    pub ports: Vec<u16>,
    pub health_check: Option<Vec<String>>,
    /// The instructions that change the container, and that no draft for the machine has.
    pub other_instructions: SortedSet<String>,
}

#[derive(Clone)]
pub(super) struct Copy {
    pub origin: Origin,
    pub sources: Vec<String>,
    /// An absolute path.
    pub target: PathBuf,
}

#[derive(Clone, PartialEq, Eq)]
pub(super) enum Origin {
    Context,
    /// The position of an earlier stage.
    Stage(usize),
    /// An image or a URL.
    Other,
}

#[derive(Clone)]
pub(super) struct Run {
    pub text: String,
    pub directory: PathBuf,
}

impl Scope for Stage {
    fn get(&self, name: &str) -> Option<String> {
        let variable = self.variables.iter().rfind(|(own, _)| own == name).map(|(_, value)| value);
        variable.or_else(|| self.arguments.get(name)).cloned()
    }

    fn missing(&mut self, name: &str) -> String {
        format!("${{{name}}}")
    }
}

/// Returns each instruction as one line. Comments, also within an instruction, and here-documents are left out.
fn instructions(text: &str) -> Vec<String> {
    static HERE_DOCUMENT: LazyLock<Regex> =
        LazyLock::new(|| Regex::new(r#"(?:^|\s)<<-?["']?([A-Za-z_]\w*)"#).expect("the pattern is valid"));
    let mut directives = text.lines().take_while(|line| line.starts_with('#'));
    let escape = if directives.any(|line| line.replace(' ', "") == "#escape=`") { '`' } else { '\\' };
    let mut all = Vec::new();
    let mut current = String::new();
    let mut lines = text.lines();
    while let Some(line) = lines.next() {
        if line.trim().is_empty() || line.trim_start().starts_with('#') {
            continue;
        }
        if let Some(continued) = line.trim_end().strip_suffix(escape) {
            current += continued;
            continue;
        }
        current += line;
        let ends = Vec::from_iter(HERE_DOCUMENT.captures_iter(&current).map(|found| found[1].to_owned()));
        for end in ends {
            // The lines of the document may build a program.
            current.extend(lines.by_ref().take_while(|line| line.trim() != end).flat_map(|line| [";", line]));
        }
        all.push(std::mem::take(&mut current));
    }
    all.push(current);
    all
}

/// Returns the options of an instruction, such as `--from=build`, and the text after them.
fn split_options(arguments: &str) -> (Vec<&str>, &str) {
    let mut options = Vec::new();
    let mut rest = arguments;
    while rest.starts_with("--") {
        let (option, next) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
        options.push(option);
        rest = next.trim_start();
    }
    (options, rest)
}

fn exec_form(arguments: &str) -> Option<Vec<String>> {
    serde_json::from_str(arguments).ok()
}

impl Stage {
    /// A reference that is not understood stays as it is.
    fn expanded(&mut self, text: &str) -> String {
        interpolated(text, self).unwrap_or_else(|_| text.to_owned())
    }

    fn words(&mut self, arguments: &str) -> Vec<String> {
        // Between single quotes, and after a backslash, `$` is a letter.
        let is_quoted = |index: usize| index % 2 == 1 && !arguments.contains('"');
        let pieces = arguments.split('\'').enumerate();
        let pieces = Vec::from_iter(
            pieces.map(|(index, piece)| piece.replace(if is_quoted(index) { "$" } else { "\\$" }, "$$")),
        );
        let words = exec_form(arguments).or_else(|| words_of_part(&pieces.join("'"))).unwrap_or_default();
        words.iter().map(|word| self.expanded(word)).collect()
    }

    fn command_of(&self, arguments: &str) -> Vec<String> {
        let shell = || self.shell.clone().unwrap_or_else(|| vec!["/bin/sh".to_owned(), "-c".to_owned()]);
        exec_form(arguments).unwrap_or_else(|| [shell(), vec![arguments.to_owned()]].concat())
    }

    pub fn absolute(&self, path: &str) -> PathBuf {
        Path::new("/").join(&self.directory).join(path).components().collect()
    }

    fn add_variables(&mut self, arguments: &str) {
        let words = self.words(arguments);
        let all = match words.split_first() {
            Some((name, value)) if !name.contains('=') => vec![(name.clone(), value.join(" "))],
            _ => words
                .iter()
                .filter_map(|word| word.split_once('='))
                .map(|(name, value)| (name.into(), value.into()))
                .collect(),
        };
        self.variables.extend(all);
    }

    /// `given` has the arguments of the build, and those before the first stage.
    fn add_arguments(&mut self, arguments: &str, given: &Values, global: &Values) {
        for word in self.words(arguments) {
            let (name, default) =
                word.split_once('=').map_or((word.as_str(), None), |(name, own)| (name, Some(own)));
            let value =
                given.get(name).map(String::as_str).or(default).or(global.get(name).map(String::as_str));
            self.arguments.insert(name.to_owned(), value.unwrap_or_default().to_owned());
        }
    }

    fn add_copy(&mut self, arguments: &str, earlier: &[Stage]) {
        let (options, rest) = split_options(arguments);
        let mut sources = self.words(rest);
        let Some(target) = sources.pop() else { return };
        let origin = match options.iter().find_map(|option| option.strip_prefix("--from=")) {
            None if sources.iter().any(|source| source.contains("://") || source.starts_with("<<")) => {
                Origin::Other
            }
            None => Origin::Context,
            Some(name) => position_of(&self.expanded(name), earlier).map_or(Origin::Other, Origin::Stage),
        };
        self.copies.push(Copy { origin, sources, target: self.absolute(&target) });
    }

    fn set_health_check(&mut self, arguments: &str) {
        let (_, rest) = split_options(arguments);
        let command = rest.get("CMD".len()..).unwrap_or_default().trim();
        self.health_check = Some(match exec_form(command) {
            _ if rest.eq_ignore_ascii_case("none") => vec!["NONE".to_owned()],
            Some(words) => [vec!["CMD".to_owned()], words].concat(),
            None => vec!["CMD-SHELL".to_owned(), command.to_owned()],
        });
    }

    fn size(&self) -> usize {
        let of_variables = self.variables.iter().map(|(name, value)| name.len() + value.len());
        let of_copies = self.copies.iter().flat_map(|copy| &copy.sources).map(String::len);
        of_variables
            .chain(of_copies)
            .chain(self.runs.iter().map(|run| run.text.len()))
            .map(|bytes| bytes + size_of::<Copy>())
            .sum()
    }
}

/// Returns the stage with a name or a number.
fn position_of(name: &str, stages: &[Stage]) -> Option<usize> {
    let named =
        stages.iter().position(|stage| stage.name.as_ref().is_some_and(|own| own.eq_ignore_ascii_case(name)));
    named.or_else(|| name.parse().ok().filter(|position| *position < stages.len()))
}

impl Dockerfile {
    /// `global` has the arguments before the first stage.
    fn begin_stage(&self, arguments: &str, global: &mut Stage) -> Stage {
        let words = global.words(split_options(arguments).1);
        let base = words.first().cloned().unwrap_or_default();
        let parent = position_of(&base, &self.stages).map(|position| self.stages[position].clone());
        Stage {
            name: words.get(2).cloned(),
            has_own_command: false,
            ..parent.unwrap_or(Stage { base, ..Stage::default() })
        }
    }

    fn apply(&mut self, stage: &mut Stage, instruction: &str, arguments: &str) {
        match instruction {
            "ENTRYPOINT" => {
                stage.entrypoint = Some(stage.command_of(arguments));
                stage.command.take_if(|_| !stage.has_own_command);
            }
            "CMD" => {
                stage.command = Some(stage.command_of(arguments));
                stage.has_own_command = true;
            }
            "SHELL" => stage.shell = exec_form(arguments),
            "WORKDIR" => {
                let path = stage.words(arguments).join(" ");
                stage.directory = stage.absolute(&path);
            }
            "ENV" => stage.add_variables(arguments),
            "COPY" | "ADD" => stage.add_copy(arguments, &self.stages),
            "RUN" => {
                let text = stage.expanded(split_options(arguments).1);
                stage.runs.push(Run { text, directory: stage.absolute(".") });
            }
            "EXPOSE" => {
                let words = stage.words(arguments);
                stage.ports.extend(
                    words.iter().filter_map(|port| port.trim_end_matches("/tcp").parse::<u16>().ok()),
                );
            }
            "HEALTHCHECK" => stage.set_health_check(arguments),
            "USER" | "VOLUME" | "STOPSIGNAL" | "ONBUILD" => {
                _ = stage.other_instructions.insert(instruction.to_owned())
            }
            "LABEL" | "MAINTAINER" => {}
            _ => _ = self.unread.insert(format!("the instruction {instruction}")),
        }
    }

    pub fn read(build: &Build, budget: &Budget) -> Dockerfile {
        let mut read = Dockerfile { context: build.context.clone(), ..Dockerfile::default() };
        let text = build.inline.clone().unwrap_or_else(|| text_of(&build.dockerfile, budget));
        let mut global = Stage::default();
        let mut current: Option<Stage> = None;
        for line in instructions(&text) {
            let Some((instruction, arguments)) = line.trim().split_once(char::is_whitespace) else {
                continue;
            };
            let arguments = arguments.trim();
            match (instruction.to_ascii_uppercase().as_str(), &mut current) {
                ("FROM", _) => {
                    read.stages.extend(current.take());
                    let stage = read.begin_stage(arguments, &mut global);
                    if read.stages.len() == MOST_STAGES || !budget.allows(stage.size()) {
                        read.unread.insert("its last stages".to_owned());
                        return read;
                    }
                    current = Some(stage);
                }
                ("ARG", None) => global.add_arguments(arguments, &build.arguments, &Values::new()),
                ("ARG", Some(stage)) => stage.add_arguments(arguments, &build.arguments, &global.arguments),
                (other, Some(stage)) => read.apply(stage, other, arguments),
                (_, None) => {}
            }
        }
        read.stages.extend(current);
        let position = match &build.target {
            Some(name) => position_of(name, &read.stages),
            None => read.stages.len().checked_sub(1),
        };
        match (position, &build.target) {
            (Some(position), _) => read.stage = read.stages[position].clone(),
            (None, Some(name)) => _ = read.unread.insert(format!("the stage {name}, which it lacks")),
            (None, None) => {
                _ = read.unread.insert(format!("{}, which is missing or empty", build.dockerfile.display()))
            }
        }
        read
    }
}
