//! A place in a system file, with the checks that entries of all kinds need.

use super::file::Environment;
use crate::formats::properties;
use crate::formats::shell::quoted;
use crate::formats::variables::{self, Remarks};
use crate::formats::yaml::tree::Yaml;
use crate::harness::plan::system::Script;
use simulator::base::part_name::PartName;
use simulator::scenarios::problem::Problem;
use std::fmt::Display;
use std::path::{Path, PathBuf};

/// The most bytes of a command or a variable. Linux takes no longer argument.
const LONGEST_TEXT: usize = 100_000;

#[derive(Copy, Clone)]
pub(super) struct Node<'a> {
    pub yaml: &'a Yaml,
    /// The directory of the file, as the user has named it.
    pub directory: &'a Path,
    /// The variables of all commands.
    pub environment: &'a [(String, String)],
}

impl<'a> Node<'a> {
    /// Returns the value of a key. For a key that is not written, that is the map itself.
    pub fn at(self, key: &str) -> Node<'a> {
        let own = self.yaml.entries().find(|(name, _)| *name == key);
        Node { yaml: own.map_or(self.yaml, |(_, value)| value), ..self }
    }

    pub fn item(self, index: usize) -> Node<'a> {
        Node { yaml: &self.yaml.items()[index], ..self }
    }

    pub fn problem(self, what: impl Display) -> Problem {
        self.yaml.place.problem(what)
    }

    /// Adds the line to a problem with a file that this value names.
    pub fn locate(self, mut problem: Problem) -> Problem {
        problem.what = format!("{}: {}", self.yaml.place, problem.what);
        problem
    }

    /// Returns the name of this entry, which is its key.
    pub fn name(self, key: &str) -> Result<PartName, Problem> {
        key.parse().map_err(|what| self.problem(what))
    }

    pub fn path(self, relative: &str) -> PathBuf {
        self.directory.join(relative)
    }

    /// Refuses the keys that an entry of some kind does not have, such as `a stub`.
    pub fn allow(self, kind: &str, keys: &[&str]) -> Result<(), Problem> {
        let Some((key, value)) = self.yaml.entries().find(|(key, _)| !keys.contains(key)) else {
            return Ok(());
        };
        Err(value
            .place
            .problem(format!("{kind} has no `{key}`"))
            .help(format!("its keys are {}", keys.join(", "))))
    }

    pub fn port(self, key: &str, port: u16) -> Result<u16, Problem> {
        if port == 0 { Err(self.at(key).problem("expected a port from 1 to 65535")) } else { Ok(port) }
    }

    /// Returns the variables in the files of this entry's key `env_file`.
    fn variables_in_files(self) -> Result<Vec<(String, String)>, Problem> {
        let mut all: Vec<(String, String)> = Vec::new();
        for yaml in self.yaml.get("env_file").into_iter().flat_map(Yaml::items) {
            let node = Node { yaml, ..self };
            let source = properties::source(&self.path(yaml.text().unwrap_or_default()), "variables");
            let source = source.map_err(|problem| node.locate(problem))?;
            let mut remarks = Remarks::default();
            for variable in variables::parse(&source, &all.iter().cloned().collect(), &mut remarks) {
                check_text(&variable.value).map_err(|what| variable.place.problem(what))?;
                all.push((variable.name, variable.value));
            }
            let text = properties::plain_text(&source);
            let lines: Vec<&str> = text.lines().collect();
            // A name alone passes a variable on from the shell, and each command has those in any case.
            let is_name = |line: &str| line.trim().chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
            if let Some(place) = remarks.skipped.iter().find(|place| !is_name(lines[place.line - 1])) {
                return Err(place.problem("this line is not a variable").help("expected NAME=VALUE"));
            }
        }
        Ok(all)
    }

    /// Returns the variables of all commands, followed by those of this entry's keys `env_file` and `env`.
    pub fn variables(self, own: &Environment) -> Result<Vec<(String, String)>, Problem> {
        let mut all = [self.environment, &self.variables_in_files()?].concat();
        for (name, value) in &own.0 {
            // Finding a key takes a pass over all of them, so that is done only for an error.
            let node = || self.at("env").at(name);
            if name.is_empty() || name.contains(['=', '\0']) {
                return Err(node().problem("the name of a variable cannot be empty, or contain `=`"));
            }
            check_text(&value.0).map_err(|what| node().problem(what))?;
            all.push((name.clone(), value.0.clone()));
        }
        Ok(all)
    }

    /// Returns the command `text`, which this entry has under `key`.
    pub fn script(self, key: &str, text: &str, own: &Environment) -> Result<Script, Problem> {
        if text.trim().is_empty() {
            return Err(self.at(key).problem("the command is empty"));
        }
        check_text(text).map_err(|what| self.at(key).problem(what))?;
        let script = Script::Shell { text: text.to_owned(), environment: self.variables(own)? };
        let Some(directory) = self.yaml.text_at(&["directory"]) else { return Ok(script) };
        check_text(directory).map_err(|what| self.at("directory").problem(what))?;
        let has_placeholder = directory.starts_with('{');
        if !has_placeholder && !self.path(directory).is_dir() {
            let what = format!("{} is not a directory", self.path(directory).display());
            return Err(self.at("directory").problem(what).help("give one that exists, or one below {dir}"));
        }
        // Without `./`, the shell would search CDPATH.
        let path = if has_placeholder { directory.into() } else { Path::new(".").join(directory) };
        Ok(script.after(&format!("cd {} || exit; ", quoted(&path.to_string_lossy()))))
    }

    /// Like [`Node::script`] for the key `run`, if the exit code of the command is a part of the verdict. Such a
    /// command ends at the first line that fails, as in the files of CI services.
    pub fn judged_script(self, text: &str, own: &Environment) -> Result<Script, Problem> {
        let script = self.script("run", text, own)?;
        Ok(if text.trim().contains('\n') { script.after("set -e; ") } else { script })
    }
}

fn check_text(text: &str) -> Result<(), String> {
    if text.contains('\0') || text.len() > LONGEST_TEXT {
        return Err(format!("expected a text of at most {LONGEST_TEXT} bytes, without a zero byte"));
    }
    Ok(())
}
