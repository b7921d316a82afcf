//! Reads JSON values together with their paths, so that every error can point to its location in the file.

use kafka::config::{ConfigError, ConfigProblem};
use kafka::ids::TopicPartition;
use serde_json::{Map, Value};
use simulator::language::syntax::problem::{Found, Problem};
use simulator::language::syntax::source::Path;

/// A JSON value and its path in the file.
#[derive(Clone)]
pub(super) struct At<'a> {
    pub value: &'a Value,
    pub path: Path,
}

impl<'a> At<'a> {
    /// Wraps the top-level JSON value of a file, with an empty JSON path as its location.
    pub fn whole(value: &'a Value) -> At<'a> {
        At { value, path: Path::default() }
    }

    /// Creates an error that points to this JSON value in the file.
    pub fn bad(&self, what: impl Into<String>) -> Found {
        (self.path.clone(), Problem::new(what))
    }

    fn expected<T>(&self, expected_type: &str) -> Result<T, Found> {
        let actual_type = match self.value {
            Value::Null => "null",
            Value::Bool(_) => "a boolean (true or false)",
            Value::Number(_) => "a number",
            Value::String(_) => "a string",
            Value::Array(_) => "a list",
            Value::Object(_) => "an object",
        };
        Err(self.bad(format!("wrong JSON type: expected {expected_type}, but found {actual_type}")))
    }

    fn map(&self) -> Result<&'a Map<String, Value>, Found> {
        match self.value {
            Value::Object(map) => Ok(map),
            _ => self.expected("an object"),
        }
    }

    /// Returns the entries of a JSON object.
    pub fn entries(&self) -> Result<Vec<(&'a str, At<'a>)>, Found> {
        let entry =
            |(key, value): (&'a String, &'a Value)| (key.as_str(), At { value, path: self.path.key(key) });
        Ok(self.map()?.iter().map(entry).collect())
    }

    /// Returns the entries of a JSON object that are not null. In a recording of a real cluster, null means that the
    /// queried node was unavailable.
    pub fn entries_that_are_set(&self) -> Result<Vec<(&'a str, At<'a>)>, Found> {
        Ok(self.entries()?.into_iter().filter(|(_, at)| !at.value.is_null()).collect())
    }

    /// Returns an error if this JSON object has a key that is not in `known`.
    pub fn only(&self, known: &[&str]) -> Result<(), Found> {
        match self.map()?.keys().find(|key| !known.contains(&key.as_str())) {
            None => Ok(()),
            Some(key) => {
                let problem = Problem::new(format!("there is no key `{key}` in this part of a recording"));
                Err((self.path.name(key), problem.label("unknown").near_or_list(key, known.iter().copied())))
            }
        }
    }

    /// Returns the value of a key of this JSON object, or `None` if the key is missing or null.
    pub fn get(&self, key: &str) -> Option<At<'a>> {
        let value = self.value.as_object()?.get(key).filter(|value| !value.is_null())?;
        Some(At { value, path: self.path.key(key) })
    }

    /// Returns the value of a required key.
    pub fn need(&self, key: &str) -> Result<At<'a>, Found> {
        self.map()?;
        self.get(key).ok_or_else(|| self.bad(format!("the required key `{key}` is missing")))
    }

    /// Returns the elements of a JSON array.
    pub fn list(&self) -> Result<Vec<At<'a>>, Found> {
        let Value::Array(list) = self.value else { return self.expected("a list") };
        Ok(list.iter().enumerate().map(|(index, value)| At { value, path: self.path.index(index) }).collect())
    }

    /// Reads each element of a JSON array.
    pub fn each<T>(&self, read: impl FnMut(&At<'a>) -> Result<T, Found>) -> Result<Vec<T>, Found> {
        self.list()?.iter().map(read).collect()
    }

    /// Reads the answer of each node that was available. The keys of this JSON object are the nodes.
    pub fn each_node<T>(
        &self,
        read: impl Fn(&At<'a>) -> Result<T, Found>,
    ) -> Result<Vec<(String, T)>, Found> {
        self.entries_that_are_set()?.iter().map(|(id, at)| Ok(((*id).to_owned(), read(at)?))).collect()
    }

    /// Returns the elements if this JSON value is an array. Otherwise, returns a list that contains only this value.
    pub fn one_or_many(&self) -> Result<Vec<At<'a>>, Found> {
        if self.value.is_array() { self.list() } else { Ok(vec![self.clone()]) }
    }

    pub fn text(&self) -> Result<&'a str, Found> {
        self.value.as_str().map_or_else(|| self.expected("a string"), Ok)
    }

    pub fn integer(&self) -> Result<i64, Found> {
        self.value.as_i64().map_or_else(|| self.expected("a whole number"), Ok)
    }

    pub fn id(&self) -> Result<i32, Found> {
        let problem = || self.bad("this number is too large for a signed 32-bit integer");
        i32::try_from(self.integer()?).map_err(|_| problem())
    }

    pub fn texts(&self) -> Result<Vec<String>, Found> {
        self.each(|value| Ok(value.text()?.to_owned()))
    }

    pub fn ids(&self) -> Result<Vec<i32>, Found> {
        self.each(At::id)
    }

    pub fn yes_or_no(&self) -> Result<bool, Found> {
        self.value.as_bool().map_or_else(|| self.expected("a boolean (true or false)"), Ok)
    }

    /// Reads the value of a setting from a string, a number or a boolean.
    pub fn setting(&self) -> Result<String, Found> {
        match self.value {
            Value::String(text) => Ok(text.clone()),
            Value::Number(_) | Value::Bool(_) => Ok(self.value.to_string()),
            _ => self.expected("a setting value (a string, a number or a boolean)"),
        }
    }

    /// Reads a JSON object of configuration settings as (name, value) pairs.
    pub fn settings(&self) -> Result<Vec<(String, String)>, Found> {
        let pair = |(name, at): (&str, At<'a>)| Ok((name.to_owned(), at.setting()?));
        self.entries()?.into_iter().map(pair).collect()
    }

    /// Reads a partition name such as `orders-0`.
    pub fn partition(&self) -> Result<TopicPartition, Found> {
        self.partition_called(self.text()?)
    }

    /// Parses `name` as a partition name such as `orders-0`. An error points to this JSON value.
    pub fn partition_called(&self, name: &str) -> Result<TopicPartition, Found> {
        let found = TopicPartition::parse(name);
        found.ok_or_else(|| {
            self.bad(format!("`{name}` is not a partition; expected a name such as `orders-0`"))
        })
    }

    /// Reads a node id from a number or from a name such as `broker-1` or `controller-101`.
    pub fn node(&self) -> Result<i32, Found> {
        if self.value.is_number() {
            return self.id();
        }
        let text = self.text()?;
        let controller = text.strip_prefix("controller-").and_then(|id| id.parse().ok());
        let found = simulator::language::grammar::cluster::broker_id(text).or(controller);
        found.ok_or_else(|| self.bad(format!("`{text}` is not a broker; expected a name such as `broker-1`")))
    }

    /// Reads one node id or a list of them.
    pub fn nodes(&self) -> Result<Vec<i32>, Found> {
        self.one_or_many()?.iter().map(At::node).collect()
    }
}

/// Converts a configuration error into an error that points to the setting in the recording file.
pub(super) fn setting(error: &ConfigError, path: &Path) -> Found {
    let setting_name = &error.name;
    let what = match &error.problem {
        ConfigProblem::BadValue { given: given_value, expected: valid_values } => {
            format!("{setting_name}={given_value}: expected {valid_values}")
        }
        ConfigProblem::NotSimulated { .. } => error.to_string(),
        _ => format!("there is no setting `{setting_name}` in this Kafka release"),
    };
    (path.key(setting_name), Problem::new(what))
}
