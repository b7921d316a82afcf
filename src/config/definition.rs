//! The definition of a setting (`ConfigDef.ConfigKey`): its type, default and validator in each release.
//!
//! The definitions are in `broker.tsv`, `topic.tsv`, `producer.tsv` and `consumer.tsv` next to this file. They are
//! taken from Kafka's own `ConfigDef`s, and are parsed once.
//!
//! If a type, default or validator changed between releases, its column in the file lists version ranges, each with a
//! value: `2.1-2.5: 'x'; 2.6-: 'y'`. The type `Run` holds one such range and its value. A range uses patch versions if
//! the change was in a patch release: `4.2.2: 'x'; 4.3.2-: 'x'`.
//!
//! Settings whose names start with `trial.` exist only in the simulator. [`Definition::find`] finds them, but
//! [`Definition::all`] does not list them. The same holds for settings that Kafka defines only as dynamic settings.
//!
//! Left out: importance, documentation, and validators that exist only as code or that list protocol versions.

use super::ConfigKind;
use crate::collections::{SharedSort, SortedSet};
use crate::era::{Release, ReleaseRange};
use crate::messages::describe_configs::ConfigType;
use std::sync::OnceLock;

/// The releases that remove the repeated elements of a list, and have their own error for an empty one (KIP-1161).
const CHECKS_LISTS: &[ReleaseRange] = &[(Release::new(4, 2, 0), Release::NEXT)];

/// Settings that only the simulator has, in the format of the `.tsv` files that define Kafka's settings. They let a
/// simulation start with a producer epoch or sequence number close to its maximum. A real cluster needs days or months
/// to reach such values.
pub(super) const TRIAL_SETTINGS: [(ConfigKind, &str); 2] = [
    (ConfigKind::Broker, "trial.first.producer.epoch\tSHORT\t0.11.0-: 0\t[0,...,32766]"),
    // `trial.first.sequence` lets a producer start at a sequence number other than 0. It is available only from Kafka
    // 2.5 on, because older partition leaders require a producer's first batch to have sequence number 0.
    (ConfigKind::Producer, "trial.first.sequence\tINT\t2.5-: 0\t[0,...,2147483647]"),
];

/// Settings that Kafka defines only as dynamic settings (`DynamicConfig`), in the format of the `.tsv` files.
const DYNAMIC_SETTINGS: [(ConfigKind, &str); 3] = [
    (
        ConfigKind::Broker,
        "replica.alter.log.dirs.io.max.bytes.per.second\tLONG\t1.1-: 9223372036854775807\t[0,...]",
    ),
    (ConfigKind::Broker, "follower.replication.throttled.rate\tLONG\t0.10.2-: 9223372036854775807\t[0,...]"),
    (ConfigKind::Broker, "leader.replication.throttled.rate\tLONG\t0.10.2-: 9223372036854775807\t[0,...]"),
];

/// The definition of one setting, for every release since 0.10.2.
#[derive(Clone, Debug)]
pub struct Definition {
    /// The name of the setting.
    pub name: &'static str,
    types: Runs<ValueType>,
    /// The text from which `types` was parsed. Unlike `types`, it tells class names and passwords from other strings.
    type_column: &'static str,
    defaults: Runs<DefaultValue>,
    validators: Runs<Validator>,
}

/// The type of a setting's value (`ConfigDef.Type`).
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum ValueType {
    /// A setting whose value is `true` or `false`.
    Boolean,
    /// A setting whose value is a 16-bit integer.
    Short,
    /// A setting whose value is a 32-bit integer.
    Int,
    /// A setting whose value is a 64-bit integer.
    Long,
    /// A setting whose value is a floating-point number.
    Double,
    /// A string. Class names and passwords also have this type.
    Text,
    /// A comma-separated list of strings.
    List,
}

/// The value of a setting that the user did not set.
#[derive(Copy, Clone, PartialEq, Eq, Debug)]
pub enum DefaultValue {
    /// The default value, as a user would write it.
    Value(&'static str),
    /// Java's `null`: the setting has no value, or falls back to another setting.
    Null,
    /// The setting has no default, and Kafka does not start without it.
    Required,
}

/// A constraint on the value of a setting, in addition to its type.
#[derive(Clone, PartialEq, Debug)]
enum Validator {
    /// The value must be in an inclusive range. The bounds are stored as text, in the form in which Kafka prints them.
    Range { least: Option<&'static str>, most: Option<&'static str> },
    /// The value must be within an inclusive range, or equal to one special value. The fields are the lower bound, the
    /// upper bound and the special value.
    RangeOr(&'static str, &'static str, &'static str),
    /// The value must be one of `values`. For a list, each element must be. An entry such as
    /// `by_duration:PnDTnHnMn.nS` stands for every value with the same text before the colon.
    OneOf { values: Vec<&'static str>, any_case: bool },
    /// The value must not be empty.
    NotEmpty,
}

/// The history of a setting's type, default or validator: one value for each range of Kafka releases.
#[derive(Clone, Debug)]
struct Runs<T> {
    runs: Vec<Run<T>>,
}

#[derive(Clone, Debug)]
struct Run<T> {
    range: ReleaseRange,
    /// The range of Kafka versions in which a setting has this type, default or validator. The first and last version
    /// are as written in the `.tsv` file, such as `2.8` or `4.2.2`. The last is `None` if the range includes the newest
    /// release.
    lines: (&'static str, Option<&'static str>),
    value: T,
}

impl<T> Runs<T> {
    fn at(&self, release: Release) -> Option<&T> {
        self.runs.iter().find(|run| release.is_in(&[run.range])).map(|run| &run.value)
    }

    /// Parses one column of a setting's definition in a `.tsv` file, such as its default. The column has either values
    /// for ranges of Kafka releases, or a single value for all releases.
    fn parse(column: &'static str, value: impl Fn(&'static str) -> T) -> Runs<T> {
        if column.is_empty() {
            return Runs { runs: Vec::new() };
        }
        let in_runs = |text: &'static str| -> Option<Vec<Run<T>>> {
            text.split("; ").map(|run| Run::parse(run, &value)).collect()
        };
        let always =
            || vec![Run { range: (Release::FIRST, Release::NEXT), lines: ("", None), value: value(column) }];
        Runs { runs: in_runs(column).unwrap_or_else(always) }
    }
}

impl<T> Run<T> {
    fn parse(text: &'static str, value: impl Fn(&'static str) -> T) -> Option<Run<T>> {
        let (lines, text) = text.split_once(": ")?;
        let (first, last) = match lines.split_once('-') {
            None => (lines, Some(lines)),
            Some((first, "")) => (first, None),
            Some((first, last)) => (first, Some(last)),
        };
        let from = Release::range(first)?.0;
        let until = match last {
            Some(last) => Release::range(last)?.1,
            None => Release::NEXT,
        };
        Some(Run { range: (from, until), lines: (first, last), value: value(text) })
    }
}

impl ValueType {
    fn parse(text: &str) -> ValueType {
        match text {
            "BOOLEAN" => ValueType::Boolean,
            "SHORT" => ValueType::Short,
            "INT" => ValueType::Int,
            "LONG" => ValueType::Long,
            "DOUBLE" => ValueType::Double,
            "LIST" => ValueType::List,
            "STRING" | "CLASS" | "PASSWORD" => ValueType::Text,
            other => panic!("unknown setting type in the table of definitions: {other}"),
        }
    }

    /// Returns whether `text` is a value of this type.
    fn parses(self, text: &str) -> bool {
        match self {
            ValueType::Boolean => text.eq_ignore_ascii_case("true") || text.eq_ignore_ascii_case("false"),
            ValueType::Double => text.parse::<f64>().is_ok(),
            ValueType::Text | ValueType::List => true,
            ValueType::Short | ValueType::Int | ValueType::Long => {
                let (least, most) = self.bounds().unwrap_or((i64::MIN, i64::MAX));
                text.parse::<i64>().is_ok_and(|number| (least..=most).contains(&number))
            }
        }
    }

    /// Returns the minimum and maximum of an integer type, and `None` for other types.
    fn bounds(self) -> Option<(i64, i64)> {
        match self {
            ValueType::Short => Some((i64::from(i16::MIN), i64::from(i16::MAX))),
            ValueType::Int => Some((i64::from(i32::MIN), i64::from(i32::MAX))),
            ValueType::Long => Some((i64::MIN, i64::MAX)),
            _ => None,
        }
    }
}

impl DefaultValue {
    /// Returns the default as Kafka prints it, or `None` if there is no value. A list is printed as `a,b`.
    pub(crate) fn text(self) -> Option<String> {
        let DefaultValue::Value(text) = self else { return None };
        let list = text.strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
        Some(list.map_or_else(|| text.to_owned(), |elements| elements.replace('\'', "")))
    }

    /// Parses a setting's default value as it is written in a `.tsv` file. For example, `'all'` stands for the string
    /// `all`, and `['a','b']` stands for the list `a,b`.
    fn parse(text: &'static str) -> DefaultValue {
        match text {
            "null" => DefaultValue::Null,
            "(required)" => DefaultValue::Required,
            _ => match text.strip_prefix('\'').and_then(|rest| rest.strip_suffix('\'')) {
                Some(inner) => DefaultValue::Value(inner),
                None => DefaultValue::Value(text),
            },
        }
    }
}

impl Validator {
    fn parse(text: &'static str) -> Option<Validator> {
        if text.starts_with("non-empty") {
            return Some(Validator::NotEmpty);
        }
        if let Some((range, besides)) = text.split_once(" or ") {
            let (least, most) = between(range)?;
            return Some(Validator::RangeOr(least?, most?, besides));
        }
        if let Some((least, most)) = between(text) {
            return Some(Validator::Range { least, most });
        }
        let (any_case, list) = match text.strip_prefix("(case insensitive) ") {
            Some(list) => (true, list),
            None => (false, text),
        };
        let values = list.strip_prefix('[')?.strip_suffix(']')?.split(", ");
        Some(Validator::OneOf { values: values.collect(), any_case })
    }
}

/// Formats a number as Java's `Double.toString` does.
fn java_double(number: f64) -> String {
    let scientific = format!("{number:e}");
    match scientific.split_once('e') {
        Some((digits, exponent))
            if !exponent.parse().is_ok_and(|exponent: i32| (-3..7).contains(&exponent)) =>
        {
            format!("{digits}{}E{exponent}", if digits.contains('.') { "" } else { ".0" })
        }
        _ => format!("{number:?}"),
    }
}

/// Parses the bounds of a range such as `[0,...,7]` or `[0,...]`.
fn between(text: &'static str) -> Option<(Option<&'static str>, Option<&'static str>)> {
    let inner = text.strip_prefix('[')?.strip_suffix(']')?;
    let (least, rest) = inner.split_once(",...")?;
    Some((Some(least), rest.strip_prefix(',')))
}

impl Definition {
    /// Returns all Kafka settings of the given kind, sorted by name.
    pub fn all(kind: ConfigKind) -> &'static [Definition] {
        static READ: [OnceLock<Vec<Definition>>; 4] = [const { OnceLock::new() }; 4];
        let (slot, text) = match kind {
            ConfigKind::Broker => (0, include_str!("broker.tsv")),
            ConfigKind::Topic => (1, include_str!("topic.tsv")),
            ConfigKind::Producer => (2, include_str!("producer.tsv")),
            ConfigKind::Consumer => (3, include_str!("consumer.tsv")),
        };
        READ[slot]
            .get_or_init(|| text.lines().filter(|line| !line.starts_with('#')).map(Self::parse).collect())
    }

    /// Returns the definition of the setting with this name, if any release has it.
    pub fn find(kind: ConfigKind, name: &str) -> Option<&'static Definition> {
        // For speed, search by a checksum of the setting's name, and compare the full name only if the checksum
        // matches. Every simulated run looks up hundreds of settings, and their long common prefixes make names slow to
        // compare.
        static BY_CHECKSUM: [OnceLock<Vec<(u32, &Definition)>>; 4] = [const { OnceLock::new() }; 4];
        let checksum = |name: &str| crc32c::crc32c(name.as_bytes());
        let all = BY_CHECKSUM[kind as usize].get_or_init(|| {
            let mut all: Vec<_> = Self::all(kind).iter().map(|one| (checksum(one.name), one)).collect();
            all.shared_sort_by_key(|(checksum, _)| *checksum);
            all
        });
        let wanted = checksum(name);
        let from = all.partition_point(|(known, _)| *known < wanted);
        let alike = all[from..].iter().take_while(|(known, _)| *known == wanted);
        alike.map(|(_, one)| *one).find(|one| one.name == name).or_else(|| Self::unlisted(kind, name))
    }

    fn unlisted(kind: ConfigKind, name: &str) -> Option<&'static Definition> {
        static READ: OnceLock<Vec<(ConfigKind, Definition)>> = OnceLock::new();
        let lines = TRIAL_SETTINGS.into_iter().chain(DYNAMIC_SETTINGS);
        let all = READ.get_or_init(|| lines.map(|(kind, line)| (kind, Self::parse(line))).collect());
        all.iter().find(|(of, one)| *of == kind && one.name == name).map(|(_, one)| one)
    }

    fn parse(line: &'static str) -> Definition {
        let mut columns = line.split('\t');
        let mut column = || columns.next().unwrap_or_default();
        let name = column();
        let type_column = column();
        let types = Runs::parse(type_column, ValueType::parse);
        let defaults = Runs::parse(column(), DefaultValue::parse);
        let validators = column();
        // If the text of a validator cannot be parsed, that validator is ignored.
        let mut read = Runs::parse(validators, Validator::parse);
        read.runs.retain(|run| run.value.is_some());
        let validators = Runs {
            runs: read
                .runs
                .into_iter()
                .filter_map(|run| Some(Run { range: run.range, lines: run.lines, value: run.value? }))
                .collect(),
        };
        Definition { name, types, type_column, defaults, validators }
    }

    /// Returns the default in `release`, or `None` if that release does not have the setting.
    pub fn default_in(&self, release: Release) -> Option<DefaultValue> {
        self.defaults.at(release).copied()
    }

    /// Returns the type of the setting in a release that has it.
    pub fn type_in(&self, release: Release) -> ValueType {
        self.types.at(release).copied().unwrap_or(ValueType::Text)
    }

    /// Returns whether the setting has the type `PASSWORD` in some release.
    pub(super) fn is_password(&self) -> bool {
        self.type_column.contains("PASSWORD")
    }

    /// Returns the type that DescribeConfigs reports for the setting in a release that has it.
    pub(super) fn config_type_in(&self, release: Release) -> ConfigType {
        match self.type_in(release) {
            ValueType::Boolean => ConfigType::Boolean,
            ValueType::Short => ConfigType::Short,
            ValueType::Int => ConfigType::Int,
            ValueType::Long => ConfigType::Long,
            ValueType::Double => ConfigType::Double,
            ValueType::List => ConfigType::List,
            ValueType::Text => match Runs::parse(self.type_column, |text| text).at(release).copied() {
                Some("CLASS") => ConfigType::Class,
                Some("PASSWORD") => ConfigType::Password,
                _ => ConfigType::String,
            },
        }
    }

    /// Describes the releases that have the setting, for example `2.1 and later`.
    pub fn known_in_words(&self) -> String {
        // Merge adjacent release ranges, and list the others separately. A setting can have gaps in its releases: for
        // example, Kafka 4.2.2 and 4.3.2 may have a setting that 4.3.0 lacks.
        let together = |one: &Run<_>, next: &Run<_>| Release::follow_each_other(one.range, next.range);
        let parts = self.defaults.runs.chunk_by(together).map(|runs| {
            let (first_release, last_release) = (runs[0].lines.0, runs[runs.len() - 1].lines.1);
            match last_release {
                None => format!("{first_release} and later"),
                Some(last_release) if last_release == first_release => first_release.to_owned(),
                Some(last_release) if first_release == "0.10.2" => format!("up to {last_release}"),
                Some(last_release) => format!("{first_release} to {last_release}"),
            }
        });
        parts.collect::<Vec<_>>().join(", ")
    }

    /// Returns whether `text` is a valid value, in a release that has the setting.
    pub fn accepts(&self, release: Release, text: &str) -> bool {
        let kind = self.type_in(release);
        let text = text.trim();
        kind.parses(text) && self.validators.at(release).is_none_or(|validator| validator.accepts(kind, text))
    }

    /// Returns why Kafka rejects `text` as a value, in the words of its `ConfigException`.
    pub(super) fn objection(&self, release: Release, text: &str) -> Option<String> {
        let (kind, name) = (self.type_in(release), self.name);
        let invalid =
            |value: &str, why: &str| format!("Invalid value {value} for configuration {name}: {why}");
        if !kind.parses(text.trim()) {
            return Some(match kind {
                ValueType::Boolean => invalid(text, "Expected value to be either true or false"),
                _ => invalid(text, &format!("Not a number of type {}", format!("{kind:?}").to_uppercase())),
            });
        }
        let text = text.trim();
        let validator = self.validators.at(release).filter(|validator| !validator.accepts(kind, text))?;
        let parsed = self.normalized(release, text);
        Some(match validator {
            Validator::NotEmpty => invalid(text, "String must be non-empty"),
            Validator::Range { least: Some(least), .. } if !in_range(kind, text, Some(least), None) => {
                invalid(&parsed, &format!("Value must be at least {least}"))
            }
            Validator::Range { most, .. } => {
                invalid(&parsed, &format!("Value must be no more than {}", most.unwrap_or_default()))
            }
            Validator::RangeOr(least, most, besides) => {
                invalid(&parsed, &format!("Value must be between {least} and {most} or equal to {besides}"))
            }
            Validator::OneOf { values, .. } => {
                let mut elements = text.split(',').map(str::trim).filter(|_| kind == ValueType::List);
                match elements.find(|element| !validator.accepts(ValueType::Text, element)) {
                    Some("") if release.is_in(CHECKS_LISTS) => {
                        format!("Configuration '{name}' values must not be empty.")
                    }
                    wrong => invalid(
                        wrong.unwrap_or(text),
                        &format!("String must be one of: {}", values.join(", ")),
                    ),
                }
            }
        })
    }

    /// Returns a value as Kafka prints it after parsing it (`ConfigDef.convertToString`).
    pub(super) fn normalized(&self, release: Release, text: &str) -> String {
        let text = text.trim();
        match self.type_in(release) {
            ValueType::Boolean => text.to_ascii_lowercase(),
            ValueType::Short | ValueType::Int | ValueType::Long => {
                text.parse::<i64>().map_or_else(|_| text.to_owned(), |number| number.to_string())
            }
            ValueType::Double => text.parse().map_or_else(|_| text.to_owned(), java_double),
            ValueType::List => {
                // The lists of throttled replicas have a validator of their own, which keeps repeated elements.
                let keeps_repeats = !release.is_in(CHECKS_LISTS) || self.lists_replicas();
                let mut seen = SortedSet::new();
                let elements = text.split(',').map(str::trim).filter(|it| keeps_repeats || seen.insert(*it));
                elements.collect::<Vec<_>>().join(",")
            }
            ValueType::Text => text.to_owned(),
        }
    }

    /// Returns whether the setting is a list of throttled replicas.
    pub(super) fn lists_replicas(&self) -> bool {
        self.name.ends_with(".throttled.replicas")
    }

    /// Describes the valid values in a release that has the setting, for example `a whole number of at least 0`.
    pub fn expected(&self, release: Release) -> String {
        let kind = self.type_in(release);
        let validator = self.validators.at(release);
        let number_type = if kind == ValueType::Double { "a number" } else { "a whole number" };
        match (kind, validator) {
            (_, Some(Validator::OneOf { values, .. })) => {
                let named: Vec<_> = values.iter().map(|value| format!("`{value}`")).collect();
                let allowed_values = named.join(", ");
                if kind == ValueType::List {
                    format!("a list of the values {allowed_values}")
                } else {
                    format!("one of {allowed_values}")
                }
            }
            (_, Some(Validator::NotEmpty)) => "a non-empty value".to_owned(),
            (_, Some(Validator::RangeOr(minimum, maximum, special_value))) => {
                format!("{number_type} from {minimum} to {maximum}, or {special_value}")
            }
            (ValueType::Boolean, _) => "`true` or `false`".to_owned(),
            (ValueType::Text, _) => "a string".to_owned(),
            (ValueType::List, _) => "a comma-separated list of strings".to_owned(),
            (_, validator) => {
                let (least, most) = match validator {
                    Some(Validator::Range { least, most }) => (*least, most.map(str::to_owned)),
                    _ => (None, None),
                };
                // Omit the maximum of a 64-bit integer from the description of a setting's valid values, because users
                // do not exceed it by mistake.
                let bound = kind.bounds().filter(|_| kind != ValueType::Long);
                let most = most.or_else(|| bound.map(|(_, most)| most.to_string()));
                match (least, most) {
                    (Some(minimum), Some(maximum)) => format!("{number_type} from {minimum} to {maximum}"),
                    (Some(minimum), None) => format!("{number_type} of at least {minimum}"),
                    (None, Some(maximum)) => format!("{number_type} of at most {maximum}"),
                    (None, None) => number_type.to_owned(),
                }
            }
        }
    }
}

impl Validator {
    fn accepts(&self, kind: ValueType, text: &str) -> bool {
        match self {
            Validator::NotEmpty => !text.is_empty(),
            Validator::Range { least, most } => in_range(kind, text, *least, *most),
            Validator::RangeOr(least, most, besides) => {
                text == *besides || in_range(kind, text, Some(least), Some(most))
            }
            Validator::OneOf { values, any_case } => {
                let is_one = |text: &str| {
                    values.iter().any(|value| match (value.split_once(':'), text.split_once(':')) {
                        (Some((prefix, _)), Some((given, _))) => prefix == given,
                        _ => *value == text || (*any_case && value.eq_ignore_ascii_case(text)),
                    })
                };
                if kind == ValueType::List {
                    text.is_empty() || text.split(',').all(|part| is_one(part.trim()))
                } else {
                    is_one(text)
                }
            }
        }
    }
}

/// Returns whether the number in `text` is within the inclusive bounds `least` and `most`, which are also given as
/// text.
fn in_range(kind: ValueType, text: &str, least: Option<&str>, most: Option<&str>) -> bool {
    fn between<T: PartialOrd + std::str::FromStr>(
        text: &str,
        least: Option<&str>,
        most: Option<&str>,
    ) -> bool {
        let read = |text: &str| text.parse::<T>().ok();
        let Some(number) = read(text) else { return false };
        least.and_then(read).is_none_or(|least| least <= number)
            && most.and_then(read).is_none_or(|most| number <= most)
    }
    if kind == ValueType::Double {
        between::<f64>(text, least, most)
    } else {
        between::<i64>(text, least, most)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn setting(kind: ConfigKind, name: &str) -> &'static Definition {
        Definition::find(kind, name).expect("a setting of Kafka's")
    }

    #[test]
    fn every_line_of_the_tables_is_read() {
        for (kind, count) in [
            (ConfigKind::Broker, 434),
            (ConfigKind::Topic, 41),
            (ConfigKind::Producer, 125),
            (ConfigKind::Consumer, 122),
        ] {
            let all = Definition::all(kind);
            assert_eq!(all.len(), count, "{kind:?}");
            assert!(all.is_sorted_by(|one, other| one.name < other.name), "{kind:?} in order of name");
            assert!(all.iter().all(|definition| !definition.defaults.runs.is_empty()));
        }
    }

    #[test]
    fn types_and_validators_follow_the_release() {
        let reset = setting(ConfigKind::Topic, "segment.bytes");
        assert!(reset.accepts(Release::new(3, 9, 0), "14"));
        assert!(!reset.accepts(Release::new(4, 1, 0), "14"));
        assert!(!reset.accepts(Release::new(3, 9, 0), "2147483648"), "an INT");
        assert_eq!(reset.expected(Release::new(2, 0, 0)), "a whole number from 14 to 2147483647");
        let acks = setting(ConfigKind::Producer, "acks");
        assert!(acks.accepts(Release::new(2, 0, 0), " all ") && !acks.accepts(Release::new(2, 0, 0), "2"));
        assert_eq!(acks.expected(Release::new(2, 0, 0)), "one of `all`, `-1`, `0`, `1`");
        let level = setting(ConfigKind::Topic, "compression.gzip.level");
        let release = Release::new(3, 8, 0);
        assert!(level.accepts(release, "-1") && level.accepts(release, "9") && !level.accepts(release, "0"));
        let policy = setting(ConfigKind::Topic, "cleanup.policy");
        assert!(policy.accepts(release, "compact, delete") && !policy.accepts(release, "compact,drop"));
        let ratio = setting(ConfigKind::Topic, "min.cleanable.dirty.ratio");
        assert!(
            ratio.accepts(release, "0.25") && !ratio.accepts(release, "1.5") && !ratio.accepts(release, "x")
        );
    }

    #[test]
    fn values_are_printed_as_kafka_prints_them() {
        for (name, release, given, printed) in [
            ("min.cleanable.dirty.ratio", "4.4", "0.50", "0.5"),
            ("min.cleanable.dirty.ratio", "4.4", "1", "1.0"),
            ("min.cleanable.dirty.ratio", "4.4", "0.0001", "1.0E-4"),
            ("retention.ms", "4.4", " +5", "5"),
            ("cleanup.policy", "4.4", "delete, delete", "delete"),
            ("cleanup.policy", "3.9", "delete, delete", "delete,delete"),
            ("leader.replication.throttled.replicas", "4.4", "0:1,0:1", "0:1,0:1"),
        ] {
            let release = Release::parse(release).expect("a release");
            assert_eq!(setting(ConfigKind::Topic, name).normalized(release, given), printed);
        }
    }

    #[test]
    fn describes_the_releases_that_have_a_setting() {
        let known = |kind, name| setting(kind, name).known_in_words();
        assert_eq!(known(ConfigKind::Producer, "delivery.timeout.ms"), "2.1 and later");
        assert_eq!(known(ConfigKind::Producer, "block.on.buffer.full"), "0.10.2");
        assert_eq!(known(ConfigKind::Broker, "advertised.port"), "up to 2.8");
        assert_eq!(known(ConfigKind::Broker, "control.plane.listener.name"), "2.2 to 3.9");
        assert_eq!(known(ConfigKind::Producer, "acks"), "0.10.2 and later", "though its default changed");
        assert_eq!(known(ConfigKind::Topic, "max.decompressed.message.bytes"), "4.2.2, 4.3.2 and later");
    }
}
