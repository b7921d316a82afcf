//! Reads a YAML tree into a type, and gives each mistake its line. The type decides whether a scalar is a number.

use super::tree::{Value, Yaml};
use crate::formats::properties::Place;
use serde::de::value::StrDeserializer;
use serde::de::{
    self, DeserializeOwned, DeserializeSeed, Deserializer, Expected, MapAccess, SeqAccess, Unexpected,
    Visitor,
};
use serde::forward_to_deserialize_any;
use simulator::base::layout::abbreviated;
use simulator::language::syntax::problem::Problem;
use std::fmt;

/// The most characters of a value that a message quotes.
const LONGEST_QUOTE: usize = 40;

#[derive(Debug)]
struct Mistake {
    problem: Box<Problem>,
    /// The line of the innermost value that has the mistake.
    place: Option<Place>,
}

impl fmt::Display for Mistake {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.problem.what.fmt(f)
    }
}

impl std::error::Error for Mistake {}

impl de::Error for Mistake {
    fn custom<T: fmt::Display>(what: T) -> Mistake {
        Mistake { problem: Box::new(Problem::new(what.to_string())), place: None }
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn Expected) -> Mistake {
        let found = match found {
            Unexpected::Map => "a map; a text that begins with `{` or contains `: ` needs quotes".to_owned(),
            Unexpected::Seq => "a list".to_owned(),
            Unexpected::Str(text) => format!("`{}`", abbreviated(text, LONGEST_QUOTE)),
            _ => "nothing".to_owned(),
        };
        Mistake::custom(format!("expected {expected}, but found {found}"))
    }

    fn unknown_field(key: &str, known: &'static [&'static str]) -> Mistake {
        let problem = Problem::new(format!("there is no key `{}` here", abbreviated(key, LONGEST_QUOTE)));
        Mistake { problem: Box::new(problem.near_or_list(key, known.iter().copied())), place: None }
    }

    fn missing_field(key: &'static str) -> Mistake {
        Mistake::custom(format!("the key `{key}` is missing"))
    }
}

impl Yaml {
    /// # Errors
    /// The first mistake, with its line.
    pub fn read<T: DeserializeOwned>(&self) -> Result<T, Problem> {
        T::deserialize(Reader(self)).map_err(|Mistake { mut problem, place }| {
            problem.what = format!("{}: {}", place.as_ref().unwrap_or(&self.place), problem.what);
            *problem
        })
    }

    fn located<T>(&self, result: Result<T, Mistake>) -> Result<T, Mistake> {
        result.map_err(|mistake| Mistake {
            place: mistake.place.or_else(|| Some(self.place.clone())),
            ..mistake
        })
    }
}

#[derive(Copy, Clone)]
struct Reader<'a>(&'a Yaml);

impl Reader<'_> {
    fn scalar<T>(self, expected: &str, parse: impl Fn(&str) -> Option<T>) -> Result<T, Mistake> {
        let found = match &self.0.value {
            Value::Text(text) => match parse(text.trim()) {
                Some(value) => return Ok(value),
                None => Unexpected::Str(text),
            },
            Value::Null => Unexpected::Unit,
            Value::List(_) => Unexpected::Seq,
            Value::Map(_) => Unexpected::Map,
        };
        Err(de::Error::invalid_type(found, &expected))
    }
}

impl<'de> Deserializer<'de> for Reader<'_> {
    type Error = Mistake;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mistake> {
        match &self.0.value {
            Value::Null => visitor.visit_unit(),
            Value::Text(text) => visitor.visit_str(text),
            Value::List(items) => visitor.visit_seq(Items(items.iter())),
            Value::Map(_) => self.deserialize_map(visitor),
        }
    }

    /// A key without a value has an empty map.
    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mistake> {
        match &self.0.value {
            Value::Null | Value::Map(_) => {
                let mut entries: Vec<_> = self.0.entries().collect();
                entries.sort_by_key(|(_, value)| value.rank);
                visitor.visit_map(Entries { left: entries.into_iter(), value: None })
            }
            _ => self.scalar("a map with keys and values", |_| None),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &str,
        _: &[&str],
        visitor: V,
    ) -> Result<V::Value, Mistake> {
        self.deserialize_map(visitor)
    }

    /// A single value is a list of one.
    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mistake> {
        visitor.visit_seq(Items(if self.0.is_null() { [].iter() } else { self.0.items().iter() }))
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mistake> {
        if self.0.is_null() { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(self, _: &str, visitor: V) -> Result<V::Value, Mistake> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mistake> {
        visitor.visit_bool(self.scalar("true or false", |text| text.to_ascii_lowercase().parse().ok())?)
    }

    fn deserialize_u16<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mistake> {
        visitor.visit_u16(self.scalar("a whole number up to 65535", |text| text.parse().ok())?)
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Mistake> {
        visitor.visit_f64(self.scalar("a number", |text| text.parse().ok())?)
    }

    forward_to_deserialize_any! {
        i8 i16 i32 i64 u8 u32 u64 f32 char str string bytes byte_buf unit unit_struct tuple tuple_struct enum identifier
        ignored_any
    }
}

struct Items<'a>(std::slice::Iter<'a, Yaml>);

impl<'de> SeqAccess<'de> for Items<'_> {
    type Error = Mistake;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Mistake> {
        self.0.next().map(|item| item.located(seed.deserialize(Reader(item)))).transpose()
    }
}

struct Entries<'a> {
    left: std::vec::IntoIter<(&'a str, &'a Yaml)>,
    /// The value of the last key.
    value: Option<&'a Yaml>,
}

impl<'de> MapAccess<'de> for Entries<'_> {
    type Error = Mistake;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, Mistake> {
        let Some((key, value)) = self.left.next() else { return Ok(None) };
        self.value = Some(value);
        value.located(seed.deserialize(StrDeserializer::new(key)).map(Some))
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, Mistake> {
        let value = self.value.take().expect("a value follows its key");
        value.located(seed.deserialize(Reader(value)))
    }
}
