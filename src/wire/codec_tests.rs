//! Compares the codec with frames that Kafka's own classes have written.

use crate::collections::SortedSet;
use crate::era::RELEASES;
use crate::wire::apis;
use crate::wire::decode::Reader;
use crate::wire::encode::{self, Writer};
use crate::wire::fuzzing::Random;
use crate::wire::schema::{self, Field, Kind, Message, defaults};
use crate::wire::value::{Struct, Value};
use bytes::Bytes;
use serde_json::Value as Json;
use std::io::{BufRead, BufReader};

fn samples() -> impl Iterator<Item = Json> {
    let files: [&[u8]; 2] = [
        include_bytes!("../../sim/vectors/wire/kafka-3.9.1-dropped-in-4.jsonl.gz"),
        include_bytes!("../../sim/vectors/wire/kafka-4.3.0.jsonl.gz"),
    ];
    files.into_iter().flat_map(|file| {
        let lines = BufReader::new(flate2::read::GzDecoder::new(file)).lines();
        lines.map(|line| serde_json::from_str(&line.unwrap()).unwrap())
    })
}

fn hex(text: &Json) -> Bytes {
    let text = text.as_str().unwrap();
    (0..text.len()).step_by(2).map(|at| u8::from_str_radix(&text[at..at + 2], 16).unwrap()).collect()
}

/// Decodes base64 in the standard alphabet, as for bytes, or in the URL alphabet, as for UUIDs.
fn base64(text: &Json) -> Vec<u8> {
    let alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let text = text.as_str().unwrap().replace('-', "+").replace('_', "/");
    let digits = text.trim_end_matches('=').chars().map(|digit| alphabet.find(digit).unwrap() as u8);
    let bits: Vec<u8> = digits.flat_map(|digit| (0..6).rev().map(move |bit| digit >> bit & 1)).collect();
    bits.as_chunks::<8>().0.iter().map(|byte| byte.iter().fold(0, |sum, bit| sum << 1 | bit)).collect()
}

/// Returns the struct that the JSON of a sample describes. `records` has the record batches, which the JSON omits.
fn from_json(fields: &[Field], json: &Json, records: &mut dyn Iterator<Item = Bytes>) -> Struct {
    let mut expected = defaults(fields);
    for (key, json) in json.as_object().unwrap() {
        let is_named = |field: &Field| {
            let name = key.trim_end_matches("SizeInBytes");
            // Kafka 4.4 has renamed the GenerationId of TxnOffsetCommit.
            [field.name, field.name.trim_end_matches("OrMemberEpoch")]
                .iter()
                .any(|it| it.eq_ignore_ascii_case(name))
        };
        let index = fields.iter().position(is_named).unwrap_or_else(|| panic!("the schema lacks {key}"));
        expected.0[index].1 = match (&fields[index].kind, json) {
            _ if key.ends_with("SizeInBytes") => records.next().into(),
            (Kind::Struct(fields), Json::Array(all)) => {
                Value::Structs(all.iter().map(|element| from_json(fields, element, records)).collect())
            }
            (Kind::Struct(fields), Json::Object(_)) => from_json(fields, json, records).into(),
            (kind, _) => primitive(kind, json),
        };
    }
    expected
}

fn primitive(kind: &Kind, json: &Json) -> Value {
    match (kind, json) {
        (_, Json::Null) => Value::Null,
        (_, Json::Array(all)) => Value::Array(all.iter().map(|element| primitive(kind, element)).collect()),
        (Kind::Bool, _) => json.as_bool().unwrap().into(),
        (Kind::Int(_), _) => json.as_i64().unwrap().into(),
        (Kind::Uuid, _) => Value::Uuid(u128::from_be_bytes(base64(json).try_into().unwrap())),
        (Kind::Bytes, _) => Value::Bytes(base64(json).into()),
        _ => json.as_str().unwrap().into(),
    }
}

pub(super) fn encoded(message: &Message, version: i16, fields: &Struct) -> Bytes {
    let mut writer = Writer::new(message, version);
    writer.write_struct(&message.fields, fields).unwrap();
    writer.finish().concat().into()
}

pub(super) fn decoded(message: &Message, version: i16, body: &[u8]) -> Struct {
    // `Reader::body` first reads the header's tagged fields, so a flexible version needs an empty list of them.
    let header: &[u8] = if message.flexible.contains(&version) { &[0] } else { &[] };
    Reader::new([header, body].concat().into()).body(message, version).unwrap()
}

#[test]
fn kafkas_frames_decode_to_their_values_and_encode_to_the_same_bytes() {
    let mut sampled = SortedSet::new();
    for sample in samples() {
        let [key, version] = ["api_key", "version"].map(|name| sample[name].as_i64().unwrap() as i16);
        let message = &schema::of(key).unwrap()[usize::from(sample["kind"] == "response")];
        let case = format!("{} v{version} {}", message.name, sample["variant"]);
        let mut records = sample["records"].as_array().into_iter().flatten().map(hex);
        let expected = from_json(&message.fields, &sample["body_json"], &mut records);
        let (body, header) = (hex(&sample["body"]), &sample["header_json"]);
        let frame = [hex(&sample["header"]), body.clone()].concat();
        let correlation_id = header["correlationId"].as_i64().unwrap() as i32;
        if sample["kind"] == "request" {
            let mut reader = Reader::new(frame.into());
            let read = reader.header().unwrap();
            assert_eq!(
                (read.key, read.version, read.correlation_id),
                (key, version, correlation_id),
                "{case}"
            );
            assert_eq!(&*read.client_id, header["clientId"].as_str().unwrap_or(""), "{case}");
            assert_eq!(reader.body(message, version).unwrap(), expected, "{case}");
            assert_eq!(encoded(message, version, &expected), body, "{case}");
        } else {
            assert_eq!(decoded(message, version, &body), expected, "{case}");
            let written = encode::response(message, version, correlation_id, &expected).unwrap().concat();
            assert_eq!(written, [&(frame.len() as u32).to_be_bytes()[..], &frame].concat(), "{case}");
        }
        sampled.insert((message.name, version));
    }
    assert_eq!(sampled.len(), 442, "the number of sampled messages and versions");
}

#[test]
fn every_offered_version_has_a_schema() {
    for release in RELEASES {
        for (api, offered) in apis::offered(*release, false) {
            for message in schema::of(api.key.key()).unwrap() {
                let missing = offered.clone().find(|version| !message.versions.contains(version));
                assert_eq!(missing, None, "{} in {release}", message.name);
            }
        }
    }
}

#[test]
fn random_messages_decode_to_what_was_encoded() {
    let mut random = Random::new(0);
    for (api, versions) in apis::offered(*RELEASES.last().unwrap(), false) {
        for message in schema::of(api.key.key()).unwrap().iter() {
            for version in versions.clone() {
                let fields = random.any_struct(&message.fields, version);
                let bytes = encoded(message, version, &fields);
                assert!(decoded(message, version, &bytes) == fields, "{} v{version}", message.name);
            }
        }
    }
}

#[test]
fn errors_are_found_in_nested_structs_and_under_every_name() {
    let partitions = vec![fields! { PartitionErrorCode: 48 }, fields! { PartitionErrorCode: 0 }];
    let mut found = Vec::new();
    fields! { ErrorCode: 16, Index: 3, Results: partitions }
        .error_codes(&mut |error| found.push(error.code()));
    assert_eq!(found, [16, 48]);
}
