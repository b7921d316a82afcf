//! Implements `Serialize` for the scenario types that cannot derive it. These types have several JSON forms.
//!
//! Each value is written in the shortest form that parses to the same value. Numeric and boolean settings are written
//! without quotes, and a list of one element is written without brackets.

use super::cluster::Brokers;
use super::condition::records::Reading;
use super::file::{Broken, Verdict};
use super::step::{AcksWord, Sentence, StartWord};
use super::words::{
    Bandwidth, ByteSize, CpuTime, Destination, Jump, Many, Partition, Setting, Share, Span, Table,
    WrittenBack,
};
use kafka::command::StartAt;
use serde::ser::{Serialize, Serializer};

/// Implements `Serialize` for the listed types, so that each value is serialized as the string that its `Display`
/// implementation prints.
macro_rules! as_printed {
    ($($type:ident),*) => {$(
        impl Serialize for $type {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }
    )*};
}

as_printed!(Span, Jump, Partition, Destination, WrittenBack, ByteSize, Bandwidth, CpuTime, Share);

impl Serialize for Setting {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Setting(text) = self;
        match text.parse::<i64>() {
            Ok(number) if number.to_string() == *text => serializer.serialize_i64(number),
            _ => match text.as_str() {
                "true" => serializer.serialize_bool(true),
                "false" => serializer.serialize_bool(false),
                text => serializer.serialize_str(text),
            },
        }
    }
}

impl<T: Serialize> Serialize for Many<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0.as_slice() {
            [one] => one.serialize(serializer),
            all => serializer.collect_seq(all),
        }
    }
}

impl<T: Serialize> Serialize for Table<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.0.iter().map(|(name, value)| (name, value)))
    }
}

impl Serialize for Brokers {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let Brokers(table) = self;
        if table.0.iter().any(|(_, settings)| !settings.is_empty()) {
            return table.serialize(serializer);
        }
        match table.names().enumerate().all(|(index, name)| name == format!("broker-{index}")) {
            true => serializer.serialize_u64(table.0.len() as u64),
            false => serializer.collect_seq(table.names()),
        }
    }
}

impl Serialize for Sentence {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Sentence::Always(text) => serializer.serialize_str(text),
            Sentence::InEra(table) => table.serialize(serializer),
        }
    }
}

impl Serialize for AcksWord {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Setting(self.text().to_owned()).serialize(serializer)
    }
}

impl Serialize for StartWord {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            StartAt::Earliest => serializer.serialize_str("earliest"),
            StartAt::Latest => serializer.serialize_str("latest"),
            StartAt::Reset => serializer.serialize_str("reset"),
            StartAt::Offset(offset) => serializer.serialize_i64(offset.0),
            StartAt::Ago(span) => serializer.collect_map([("ago", Span(span))]),
        }
    }
}

impl Serialize for Reading {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.by {
            None => self.values.serialize(serializer),
            Some(_) => Reading::serialize(self, serializer),
        }
    }
}

impl Serialize for Verdict {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.holds() {
            return serializer.serialize_str("holds");
        }
        let Verdict { violates, loses, by } = self.clone();
        Serialize::serialize(&Broken { violates, loses, by }, serializer)
    }
}
