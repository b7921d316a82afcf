//! A place in a system file, with the checks that entries of all kinds need.

use crate::formats::budget::Budget;
use crate::formats::yaml::tree::Yaml;
use crate::host::Clock;
use crate::host::images::{Image, Loading, Reference};
use kafka::collections::SortedMap;
use simulator::base::part_name::PartName;
use simulator::language::syntax::problem::Problem;
use std::cell::RefCell;
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};

/// The most bytes of a command or a variable. Linux takes no longer argument.
const LONGEST_TEXT: usize = 100_000;

/// What all entries of a file have in common.
pub(super) struct Context<'a> {
    /// The directory of the file, as the user has named it.
    pub directory: &'a Path,
    pub clock: Clock,
    pub loading: Loading<'a>,
    pub budget: Budget,
    pub images: RefCell<SortedMap<Reference, Arc<Image>>>,
    /// The directory with which each named volume begins.
    pub volumes: RefCell<SortedMap<String, Arc<OnceLock<PathBuf>>>>,
    pub warnings: RefCell<Vec<String>>,
}

#[derive(Copy, Clone)]
pub(super) struct Node<'a> {
    pub yaml: &'a Yaml,
    pub context: &'a Context<'a>,
    /// The variables with which the commands of the machine reach its databases.
    pub of_databases: &'a [(String, String)],
    /// The variables of all commands.
    pub environment: &'a [(String, String)],
}

impl<'a> Context<'a> {
    pub fn new(directory: &'a Path, clock: Clock, loading: Loading<'a>) -> Context<'a> {
        Context {
            directory,
            clock,
            loading,
            budget: Budget::default(),
            images: RefCell::default(),
            volumes: RefCell::default(),
            warnings: RefCell::default(),
        }
    }

    /// Returns a node that has no variables yet.
    pub fn node(&'a self, yaml: &'a Yaml) -> Node<'a> {
        Node { yaml, context: self, of_databases: &[], environment: &[] }
    }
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

    pub fn has(self, key: &str) -> bool {
        self.yaml.get(key).is_some()
    }

    /// Returns the items of a key's list, or its single value.
    pub fn items(self, key: &str) -> impl Iterator<Item = Node<'a>> {
        self.yaml.get(key).into_iter().flat_map(Yaml::items).map(move |yaml| Node { yaml, ..self })
    }

    /// Returns this value as a text that a program can be given.
    pub fn text(self) -> Result<&'a str, Problem> {
        let text = self.yaml.text().ok_or_else(|| self.problem("expected a text"))?;
        check_text(text).map_err(|what| self.problem(what))?;
        Ok(text)
    }

    /// Like [`Node::text`], for the value of a key that may be missing.
    pub fn text_at(self, key: &str) -> Result<Option<&'a str>, Problem> {
        self.has(key).then(|| self.at(key).text()).transpose()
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
        self.context.directory.join(relative)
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
}

pub(super) fn check_text(text: &str) -> Result<(), String> {
    if text.contains('\0') || text.len() > LONGEST_TEXT {
        return Err(format!("expected a text of at most {LONGEST_TEXT} bytes, without a zero byte"));
    }
    Ok(())
}
