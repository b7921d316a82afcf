//! The schemas by id and the versions of each subject, with the rules by which a request finds or adds one.

use super::contract::Contract;
use super::refusal::Refusal;
use super::schemas::{Kind, Reference, Schema};
use super::settings::Settings;
use kafka::collections::{SortedMap, SortedSet};
use serde::Deserialize;
use serde_json::Value;

/// The number that stands for the latest version of a subject.
pub(super) const LATEST: i64 = -1;

/// The body of a request that has a schema. Clients send `null` for a field that they lack.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Sent {
    schema: Option<String>,
    schema_type: Option<Kind>,
    references: Option<Vec<Reference>>,
    #[serde(default)]
    metadata: Value,
    #[serde(default)]
    rule_set: Value,
    id: Option<i32>,
    version: Option<i32>,
    /// Whether the query asks for normalization.
    #[serde(skip)]
    pub normalize: bool,
}

#[derive(Clone, Default, Debug)]
pub(super) struct Store {
    pub schemas: SortedMap<i64, Schema>,
    /// The id of each version of each subject. Imported versions may leave gaps.
    pub subjects: SortedMap<String, SortedMap<i64, i64>>,
    pub settings: Settings,
}

impl Store {
    /// Returns the numbers and the schemas of the versions of a subject, the latest first.
    pub fn history(&self, subject: &str) -> Vec<(i64, &Schema)> {
        let versions = self.subjects.get(subject).into_iter().flatten().rev();
        versions.map(|(version, id)| (*version, &self.schemas[id])).collect()
    }

    pub fn latest(&self, subject: &str) -> Option<i64> {
        self.subjects.get(subject)?.keys().next_back().copied()
    }

    /// Returns the number of a version that exists. `version` may be [`LATEST`].
    pub fn existing(&self, subject: &str, version: i64) -> Result<i64, Refusal> {
        let latest = self.latest(subject).ok_or_else(|| Refusal::no_subject(subject))?;
        if version == LATEST {
            Ok(latest)
        } else if self.subjects[subject].contains_key(&version) {
            Ok(version)
        } else {
            Err(Refusal::no_version(version))
        }
    }

    /// Returns the schema of a version that exists.
    pub fn schema(&self, subject: &str, version: i64) -> &Schema {
        &self.schemas[&self.subjects[subject][&version]]
    }

    /// Returns the schemas that some references name, and those that they refer to in turn.
    fn imported(&self, references: &[Reference]) -> Vec<&Schema> {
        let mut ids = SortedSet::new();
        let mut pending = Vec::from_iter(references);
        while let Some(reference) = pending.pop() {
            let id = self.subjects[&reference.subject][&reference.version];
            if ids.insert(id) {
                pending.extend(&self.schemas[&id].references);
            }
        }
        ids.iter().map(|id| &self.schemas[id]).collect()
    }

    /// Returns the schema of a request. Without a text, the request changes only the contract of the latest version.
    pub fn read(&self, subject: &str, sent: &Sent) -> Result<Schema, Refusal> {
        let contract = Contract::new(&sent.metadata, &sent.rule_set);
        let Some(text) = sent.schema.clone().filter(|text| !text.trim().is_empty()) else {
            let latest = self.latest(subject).ok_or_else(|| Refusal::invalid_schema("it is empty"))?;
            let mut schema = self.schema(subject, latest).clone();
            schema.contract = contract.or(&schema.contract);
            return Ok(schema);
        };
        let mut references = sent.references.clone().unwrap_or_default();
        for Reference { name, subject, version } in &mut references {
            *version = self.existing(subject, *version).map_err(|_| {
                Refusal::invalid_schema(format!(
                    "its reference `{name}` names version {version} of the subject {subject}, which does not exist"
                ))
            })?;
        }
        let mut schema = Schema::new(sent.schema_type.unwrap_or_default(), text, &self.imported(&references))
            .map_err(Refusal::invalid_schema)?;
        schema.references = references;
        schema.contract = contract;
        if sent.normalize || self.settings.get(subject, "normalize") == true {
            schema.normalize();
        }
        Ok(schema)
    }

    /// Returns the version of a subject that is the same as a schema, or else the latest one that the schema finds.
    fn find(&self, subject: &str, schema: &Schema) -> Option<i64> {
        let history = self.history(subject);
        let same = history.iter().find(|(_, stored)| schema.is_same(stored));
        let found = same.or_else(|| history.iter().find(|(version, stored)| schema.finds(stored, *version)));
        found.map(|(version, _)| *version)
    }

    /// Gives a schema the contract that it would have as the next version of a subject.
    fn inherit(&self, subject: &str, schema: &mut Schema) {
        if let Some(latest) = self.latest(subject) {
            schema.contract = schema.contract.or(&self.schema(subject, latest).contract);
        }
        schema.contract = self.settings.contract(subject, schema.contract.clone());
    }

    /// Returns the version of a subject that has a schema, as it is or with what it would inherit.
    pub fn look_up(&self, subject: &str, mut schema: Schema) -> Result<i64, Refusal> {
        self.existing(subject, LATEST)?;
        if let Some(version) = self.find(subject, &schema) {
            return Ok(version);
        }
        self.inherit(subject, &mut schema);
        self.find(subject, &schema).ok_or_else(Refusal::no_schema)
    }

    /// Returns the version that a registration only repeats, with the `id` and the `version` that it asks for.
    fn repeated(&self, subject: &str, schema: &Schema, id: Option<i64>, version: Option<i64>) -> Option<i64> {
        let found = match version {
            None => self.find(subject, schema)?,
            // A client that names the next version without an id must learn that another one was faster.
            Some(1..) if id.is_none() => return None,
            Some(version) => {
                let version = self.existing(subject, version).ok()?;
                schema.finds(self.schema(subject, version), version).then_some(version)?
            }
        };
        id.is_none_or(|id| id == self.subjects[subject][&found]).then_some(found)
    }

    /// Adds the schema of a request to a subject, unless that has it. Returns its version.
    pub fn register(&mut self, subject: &str, mut schema: Schema, sent: &Sent) -> Result<i64, Refusal> {
        let id = sent.id.filter(|id| *id >= 0).map(i64::from);
        let version = sent.version.filter(|version| *version != 0).map(i64::from);
        // Defaults and overrides may have changed since the schema was registered, which makes a new version.
        let has_defaults = !self.settings.contract(subject, Contract::default()).fields().is_empty();
        if !has_defaults && let Some(found) = self.repeated(subject, &schema, id, version) {
            return Ok(found);
        }
        self.settings.check_writable(Some(subject))?;
        let is_import = self.settings.mode_in_scope(Some(subject)) == "IMPORT";
        if is_import != id.is_some() {
            let needed = if is_import { "read-write" } else { "import" };
            return Err(Refusal::not_permitted(format!("Subject {subject} is not in {needed} mode")));
        }
        let next = self.latest(subject).unwrap_or(0) + 1;
        let number = version.filter(|version| *version > 0).unwrap_or(next);
        if let Some(id) = id {
            return self.import(subject, schema, id, number);
        }
        self.inherit(subject, &mut schema);
        let states_version = version.is_some() || schema.contract.version().is_some();
        if version.is_none()
            && let Some(found) = self.find(subject, &schema)
        {
            return Ok(found);
        }
        if let Some(flaw) = &schema.flaw
            && self.settings.get(subject, "validateNewSchemas") != false
        {
            return Err(Refusal::invalid_schema(format!(
                "{flaw}. The setting validateNewSchemas=false allows that"
            )));
        }
        if number != next {
            return Err(Refusal::invalid_schema(format!(
                "the next version of {subject} is {next}, not {number}"
            )));
        }
        if states_version {
            schema.contract = schema.contract.with_version(next);
        }
        Ok(self.append(subject, schema))
    }

    fn import(&mut self, subject: &str, schema: Schema, id: i64, version: i64) -> Result<i64, Refusal> {
        if self.schemas.get(&id).is_some_and(|stored| !schema.is_same(stored)) {
            return Err(Refusal::not_permitted(format!("Another schema has the id {id}")));
        }
        self.schemas.entry(id).or_insert(schema);
        self.subjects.entry(subject.to_owned()).or_default().insert(version, id);
        Ok(version)
    }

    /// Makes a schema the next version of a subject, and returns that. It keeps the id that it has in another subject.
    pub fn append(&mut self, subject: &str, schema: Schema) -> i64 {
        let known = self.schemas.iter().find(|(_, stored)| schema.is_same(stored));
        let next_id = self.schemas.keys().next_back().map_or(1, |last| last + 1);
        let id = known.map_or(next_id, |(id, _)| *id);
        self.schemas.entry(id).or_insert(schema);
        let version = self.latest(subject).unwrap_or(0) + 1;
        self.subjects.entry(subject.to_owned()).or_default().insert(version, id);
        version
    }
}
