//! The keys `env`, `env_file` and `interpolate`.

use super::file::Environment;
use super::node::{Context, Node, check_text};
use crate::formats::env_file::{self, Surroundings};
use crate::formats::interpolation::{Scope, interpolated};
use crate::formats::properties::Property;
use crate::formats::variables::Values;
use crate::formats::yaml::tree::{Value, Yaml};
use simulator::language::syntax::problem::Problem;

const SECTIONS: [&str; 4] = ["with", "services", "feed", "stores"];

/// What an env file can refer to besides its own lines.
struct Outer<'a> {
    context: &'a Context<'a>,
    /// The values of `interpolate` and `env`, and those of the entry's earlier files.
    interpolated: &'a Values,
    earlier: &'a Values,
}

impl Surroundings for Outer<'_> {
    fn get(&self, name: &str) -> Option<String> {
        self.interpolated.get(name).cloned()
    }

    fn fallback(&self, name: &str, variable: &Property) -> Option<String> {
        let of_shell = || std::env::var(name).ok().filter(|_| name != variable.name);
        self.earlier.get(name).cloned().or_else(of_shell)
    }

    fn missing(&mut self, name: &str, variable: &Property) -> String {
        // A variable extends itself when its command starts, which may be in an image.
        if name == variable.name {
            return format!("${{{name}}}");
        }
        // The name is not shown, because it may be a part of a password.
        self.context.warnings.borrow_mut().push(format!(
            "warning: {}: `{}` refers to a variable that is not set, and that counts as empty; write `$$` for a `$`",
            variable.place, variable.name
        ));
        String::new()
    }
}

/// What the texts of an entry with `interpolate` can refer to.
struct OfEntry<'a> {
    values: &'a Values,
    first_missing: Option<String>,
}

impl Scope for OfEntry<'_> {
    fn get(&self, name: &str) -> Option<String> {
        self.values.get(name).cloned().or_else(|| std::env::var(name).ok())
    }

    fn missing(&mut self, name: &str) -> String {
        self.first_missing.get_or_insert_with(|| name.to_owned());
        String::new()
    }
}

/// Reads some files, each of which can refer to the earlier ones.
fn read_files<'a>(
    files: impl Iterator<Item = Node<'a>>,
    interpolated: &Values,
) -> Result<Vec<(String, String)>, Problem> {
    let mut all = Vec::new();
    let mut earlier = Values::new();
    for node in files {
        let context = node.context;
        node.allow("a file of `env_file`", &["path", "format"])?;
        let source = context.budget.given_source(&node.path(node.at("path").text()?), "variables");
        let source = source.map_err(|problem| node.locate(problem))?;
        let variables = match node.text_at("format")? {
            None => env_file::parse(
                &source,
                &mut Outer { context, interpolated, earlier: &earlier },
                &context.budget,
            )?,
            Some("raw") => env_file::parse_raw(&source),
            Some(_) => return Err(node.at("format").problem("the only format is `raw`")),
        };
        for Property { name, value, place, .. } in variables {
            check_text(&name).and(check_text(&value)).map_err(|what| place.problem(what))?;
            earlier.insert(name.clone(), value.clone());
            all.push((name, value));
        }
    }
    Ok(all)
}

impl Node<'_> {
    /// Returns the values in the files of `interpolate`. A CI job often has no such file, and sets variables instead.
    fn interpolated_values(self) -> Result<Values, Problem> {
        let existing = self
            .items("interpolate")
            .filter(|file| file.text().map_or(true, |name| file.path(name).exists()));
        Ok(read_files(existing, &Values::new())?.into_iter().collect())
    }

    /// Returns the variables of this entry's keys `env_file` and `env`.
    pub fn own_variables(self, own: &Environment) -> Result<Vec<(String, String)>, Problem> {
        let mut all = Vec::new();
        if self.has("env_file") {
            // As in Compose, a file can refer to the entry's own variables. One that extends itself has no value yet.
            let complete = own.0.iter().filter(|(_, value)| !value.0.contains('$'));
            let mut values = Values::from_iter(complete.map(|(name, value)| (name.clone(), value.0.clone())));
            values.extend(self.interpolated_values()?);
            all = read_files(self.items("env_file"), &values)?;
        }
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
}

/// Replaces the references in one entry, and returns the values that it could refer to.
fn interpolate_entry(entry: &mut Yaml, context: &Context<'_>) -> Result<Values, Problem> {
    if entry.get("interpolate").is_none() {
        return Ok(Values::new());
    }
    let values = context.node(entry).interpolated_values()?;
    entry.change_texts(&mut |text, place| {
        let mut scope = OfEntry { values: &values, first_missing: None };
        *text = interpolated(text, &mut scope).map_err(|what| place.problem(what))?;
        if let Some(name) = scope.first_missing {
            let problem =
                place.problem(format!("neither the files of `interpolate` nor your shell have `{name}`"));
            return Err(problem.help("set it; or write `$$` for a `$`"));
        }
        context.budget.spend(text.len(), place)
    })?;
    Ok(values)
}

/// Replaces the references in all entries that have `interpolate`. Returns the variables of their files.
pub(super) fn interpolate(root: &mut Yaml, context: &Context<'_>) -> Result<Vec<(String, String)>, Problem> {
    let mut all = Vec::new();
    let Value::Map(keys) = &mut root.value else { return Ok(all) };
    for (key, section) in keys {
        if key == "check" {
            all.extend(interpolate_entry(section, context)?);
        } else if let Value::Map(entries) = &mut section.value
            && SECTIONS.contains(&key.as_str())
        {
            for entry in entries.values_mut() {
                all.extend(interpolate_entry(entry, context)?);
            }
        }
    }
    Ok(all)
}
