//! The result file that one process writes when it has finished its part of a split `trial explore` run. The file is
//! JSON, and only the build of Trial that wrote it can read it.
//!
//! The file name does not end in `.json`. The same folder holds the scenario files of failing runs, and `trial run
//! FOLDER` must run only those.

use super::search::SplitSearch;
use crate::commands::search::found::write_whole;
use kafka::collections::Collect;
use kafka::era::Era;
use kafka::note::Decided;
use kafka::rules::Rules;
use kafka::safety::SafetyCheck;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use simulator::base::layout::harmless;
use simulator::causes::change::Change;
use simulator::causes::fixing_changes::Cause;
use simulator::causes::known::Known;
use simulator::checkers::PROPERTIES;
use simulator::checkers::findings::ExceptionId;
use simulator::history::accounts::transactions::Count;
use simulator::language::check::validate::note_names;
use simulator::language::grammar::file::DeclaredLoss;
use simulator::language::syntax::encoding::decode;
use simulator::language::syntax::problem::Problem;
use simulator::trials::coverage::{Coverage, Move};
use simulator::trials::figures::SearchFigures;
use simulator::trials::part::{BUILD, MOST_PARTS, Part};
use simulator::trials::random_faults::table::FaultKind;
use simulator::trials::search::{Kind, Shortest, Summary};
use simulator::trials::trial::{NEVER_ENDS, UNDECLARED_LOSS};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

/// The prefix and the suffix in the names of the result files that `trial explore --part` writes.
pub(super) const NAMED: (&str, &str) = ("part-", ".result");

/// The format version of the result files that `trial explore --part` writes.
const FORMAT: u64 = 1;

/// The result of one process that has finished its share of the trials (`trial explore --part`).
#[derive(Clone, Debug)]
pub struct Finished {
    /// The parameters of the whole `trial explore` search. This process ran only one part of that search.
    pub search: SplitSearch,
    /// The K of `trial explore --part K/N`: which share of the trials this process executed, starting at 1.
    pub number: u64,
    /// How long this process took for its share of the trials, in milliseconds.
    pub millis: u64,
    /// The summary of the trials that this process executed.
    pub summary: Summary,
}

/// Returns the path of the file in which one process of `trial explore --part` stores the result of its trials.
pub(super) fn path_of(folder: &Path, Part { number, of }: Part) -> PathBuf {
    let (width, (begin, end)) = (of.to_string().len(), NAMED);
    folder.join(format!("{begin}{number:0width$}-of-{of}{end}"))
}

impl Finished {
    /// Writes the result to a file in `folder`.
    ///
    /// # Errors
    /// If the file cannot be written.
    pub fn write(&self, folder: &Path) -> Result<(), Problem> {
        let Finished { search, number, millis, summary } = self;
        let content = json!({
            "search": search, "number": number, "millis": millis, "summary": summary.store(),
            "worst": summary.figures,
        });
        let file =
            json!({ "format": FORMAT, "trial": BUILD, "checksum": checksum(&content), "content": content });
        write_whole(
            &path_of(folder, Part { number: *number, of: search.parts }),
            &format!("{}\n", harmless(&file.to_string())),
        )
    }

    /// Reads a result file.
    ///
    /// # Errors
    /// If the file cannot be read, is corrupt, or was written by a different build of Trial.
    pub fn read(path: &Path) -> Result<Finished, Problem> {
        let result_file = path.display();
        let damaged = || {
            Problem::new(format!("{result_file} is damaged"))
                .help("delete the file, and rerun the `trial explore --part` command that wrote it")
        };
        let bytes = std::fs::read(path)
            .map_err(|error| Problem::new(format!("{result_file} cannot be read: {error}")))?;
        let file: Value = serde_json::from_str(&decode(&bytes).text).map_err(|_| damaged())?;
        if let Some(format) = file["format"].as_u64().filter(|format| *format > FORMAT) {
            return Err(Problem::new(format!(
                "{result_file} has file format version {format}, but trial {BUILD} reads only version {FORMAT}"
            ))
            .help("combine the result files with the version of Trial that wrote them"));
        }
        let build = file["trial"].as_str().ok_or_else(damaged)?;
        if build != BUILD {
            return Err(Problem::new(format!(
                "{result_file} was written by trial version {build}, but this program is version {BUILD}"
            ))
            .help(
                "use the same version of Trial to run all parts of a search and to combine their results",
            ));
        }
        let content = Some(&file["content"]).filter(|content| file["checksum"] == checksum(content));
        content.and_then(Finished::load).ok_or_else(damaged)
    }

    fn load(content: &Value) -> Option<Finished> {
        let search =
            SplitSearch::deserialize(&content["search"]).ok().filter(|search| search.parts <= MOST_PARTS)?;
        let figures = SearchFigures::deserialize(&content["worst"]).ok()?;
        Some(Finished {
            number: content["number"].as_u64().filter(|number| (1..=search.parts).contains(number))?,
            millis: content["millis"].as_u64()?,
            summary: Summary { figures, ..Summary::load(&content["summary"])? },
            search,
        })
    }
}

/// Returns a checksum of a JSON value that does not depend on whitespace or key order.
pub(in crate::commands::search) fn checksum(content: &impl Serialize) -> String {
    let mut sorted = json!(content);
    sorted.sort_all_objects();
    format!("{:016x}", xxhash_rust::xxh3::xxh3_64(sorted.to_string().as_bytes()))
}

/// Converts the types in the summary of a `trial explore` search to and from JSON. Serde cannot derive this conversion,
/// because the types contain `&'static str` names and maps whose keys are not strings.
trait Stored: Sized {
    fn store(&self) -> Value;
    fn load(value: &Value) -> Option<Self>;
}

/// Implements the JSON conversion trait `Stored` for types that serde can already serialize.
macro_rules! plain {
    ($($type:ty),*) => {$(
        impl Stored for $type {
            fn store(&self) -> Value {
                self.serialize(serde_json::value::Serializer).expect("plain data always serializes")
            }

            fn load(value: &Value) -> Option<Self> {
                Self::deserialize(value).ok()
            }
        }
    )*};
}

/// Implements the JSON conversion trait `Stored` for a struct, by converting each listed field. Omitting a field from
/// the list is a compile error. A field after a semicolon has another place in the file.
macro_rules! fields {
    ($($type:ident { $($field:ident),* $(; $apart:ident)? })*) => {$(
        impl Stored for $type {
            fn store(&self) -> Value {
                Value::from_iter([$((stringify!($field), self.$field.store())),*])
            }

            fn load(value: &Value) -> Option<Self> {
                Some($type {
                    $($field: Stored::load(value.get(stringify!($field))?)?,)*
                    $($apart: Default::default())?
                })
            }
        }
    )*};
}

plain!(u64, usize, Option<String>, Move);

fields! {
    Summary {
        trials, failing, events, hash, properties, kinds, shortest, declared, records, silent, excused, quorum, transactions,
        causes, attributed, unattributed, alone, coverage; figures
    }
    Kind { trials, first }
    Shortest { trials, steps, seed, file }
    Count { begun, committed, aborted, struck }
    Coverage { notes, decided, faults, moves, checks, exceptions }
    ExceptionId { property, index }
    Decided { rule, value }
    Change { rule, from, to, source, since }
}

impl Stored for &'static str {
    fn store(&self) -> Value {
        Value::from(*self)
    }

    fn load(value: &Value) -> Option<Self> {
        static NAMES: LazyLock<BTreeSet<&str>> = LazyLock::new(|| {
            let mut names: BTreeSet<&str> =
                note_names().chain([NEVER_ENDS, UNDECLARED_LOSS]).collect_btree_set();
            names.extend(PROPERTIES.iter().map(|property| property.name));
            names.extend(DeclaredLoss::ALL.map(DeclaredLoss::name));
            for rule in Rules::list() {
                names.insert(rule.name);
                names.extend(rule.values.iter().flat_map(|value| [value.name, value.source]));
            }
            names
        });
        NAMES.get(value.as_str()?).copied()
    }
}

impl Stored for kafka::era::Release {
    fn store(&self) -> Value {
        self.to_string().into()
    }

    fn load(value: &Value) -> Option<Self> {
        Some(Era::parse(value.as_str()?).ok()?.release)
    }
}

impl Stored for FaultKind {
    fn store(&self) -> Value {
        self.name().into()
    }

    fn load(value: &Value) -> Option<Self> {
        FaultKind::all().find(|kind| value == kind.name())
    }
}

impl Stored for SafetyCheck {
    fn store(&self) -> Value {
        self.number().into()
    }

    fn load(value: &Value) -> Option<Self> {
        SafetyCheck::all().find(|check| *value == check.number())
    }
}

impl Stored for Cause {
    fn store(&self) -> Value {
        match self {
            Cause::Rule(change) => json!(["rule", change.store()]),
            Cause::Release(release) => json!(["release", release.store()]),
            Cause::Known(name) => json!(["known", name]),
        }
    }

    fn load(value: &Value) -> Option<Self> {
        match value[0].as_str()? {
            "rule" => Stored::load(&value[1]).map(Cause::Rule),
            "release" => Stored::load(&value[1]).map(Cause::Release),
            "known" => Known::named(value[1].as_str()?).map(|known| Cause::Known(known.name)),
            _ => None,
        }
    }
}

impl<A: Stored, B: Stored> Stored for (A, B) {
    fn store(&self) -> Value {
        json!([self.0.store(), self.1.store()])
    }

    fn load(value: &Value) -> Option<Self> {
        A::load(&value[0]).zip(B::load(&value[1]))
    }
}

impl<T: Stored> Stored for Vec<T> {
    fn store(&self) -> Value {
        self.iter().map(T::store).collect()
    }

    fn load(value: &Value) -> Option<Self> {
        value.as_array()?.iter().map(T::load).collect()
    }
}

impl<K: Stored + Ord, V: Stored> Stored for BTreeMap<K, V> {
    fn store(&self) -> Value {
        self.iter().map(|(key, value)| json!([key.store(), value.store()])).collect()
    }

    fn load(value: &Value) -> Option<Self> {
        value.as_array()?.iter().map(<(K, V)>::load).collect()
    }
}
