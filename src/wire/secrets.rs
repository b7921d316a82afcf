//! Takes the passwords, tokens and keys out of request frames, before a frame is recorded or reaches the cluster.
//!
//! | request                                       | what happens to the secret                                  |
//! |-----------------------------------------------|-------------------------------------------------------------|
//! | SaslAuthenticate                              | the server gets the token, and no frame remains             |
//! | AlterUserScramCredentials                     | the server keeps the keys, and their number replaces them   |
//! | RenewDelegationToken, ExpireDelegationToken   | the HMAC is removed                                         |
//! | CreateTopics, AlterConfigs and its successor  | the value of each secret setting is hidden                  |
//!
//! Of such a request that cannot be read, only the header remains.

use crate::config::{HIDDEN, is_secret};
use crate::era::RELEASES;
use crate::messages::ApiKey;
use crate::messages::api_error::ApiError;
use crate::time::Micros;
use crate::wire::decode::{Header, Reader};
use crate::wire::encode::{self, Writer};
use crate::wire::schema;
use crate::wire::value::{Struct, Value};
use bytes::{BufMut, Bytes};
use std::sync::Arc;

const WITH_SECRETS: [ApiKey; 8] = [
    ApiKey::SaslHandshake,
    ApiKey::SaslAuthenticate,
    ApiKey::AlterUserScramCredentials,
    ApiKey::RenewDelegationToken,
    ApiKey::ExpireDelegationToken,
    ApiKey::CreateTopics,
    ApiKey::AlterConfigs,
    ApiKey::IncrementalAlterConfigs,
];

/// A request frame without its secrets.
pub enum Inspected {
    /// A frame for the cluster.
    Frame(Bytes),
    /// A SaslHandshake frame for the cluster.
    Handshake {
        /// The whole frame.
        frame: Bytes,
        /// The name of the mechanism.
        mechanism: Arc<str>,
        /// Whether the client sends its tokens without a request header, as after version 0.
        has_raw_tokens: bool,
    },
    /// A SaslAuthenticate request.
    Token(TokenRequest, Bytes),
}

/// The header of a SaslAuthenticate request.
pub struct TokenRequest {
    /// The `client.id`.
    pub client_id: Arc<str>,
    /// The version of the request.
    pub version: i16,
    correlation_id: i32,
}

/// Removes the secrets from a frame. `keep` stores the salt and the salted password of a SCRAM credential, and returns
/// their number.
pub fn inspect(frame: Bytes, keep: &mut dyn FnMut(&[u8], &[u8]) -> u64) -> Inspected {
    let key = frame.first_chunk().map(|key| i16::from_be_bytes(*key));
    let Some(api) = WITH_SECRETS.into_iter().find(|api| Some(api.key()) == key) else {
        return Inspected::Frame(frame);
    };
    let mut reader = Reader::new(frame.clone());
    let Ok(header) = reader.header() else { return Inspected::Frame(frame.slice(..size_of::<i16>())) };
    let [message, _] = schema::of(header.key).expect("every offered API has a schema");
    let version = header.version;
    let is_known = api
        .newest_version(RELEASES[RELEASES.len() - 1])
        .is_some_and(|newest| (0..=newest).contains(&version));
    let Some(mut body) = is_known.then(|| reader.body(message, version).ok()).flatten() else {
        return Inspected::Frame(header_bytes(&header).into());
    };
    match api {
        ApiKey::SaslHandshake => {
            Inspected::Handshake { frame, mechanism: body.str("Mechanism"), has_raw_tokens: version == 0 }
        }
        ApiKey::SaslAuthenticate => {
            let Header { client_id, correlation_id, .. } = header;
            Inspected::Token(TokenRequest { client_id, version, correlation_id }, body.bytes("AuthBytes"))
        }
        _ if !remove_secrets(&mut body, keep) => Inspected::Frame(frame),
        _ => {
            let (mut bytes, mut writer) = (header_bytes(&header), Writer::new(message, version));
            bytes.extend(message.flexible.contains(&version).then_some(0));
            if writer.write_struct(&message.fields, &body).is_ok() {
                bytes.extend(writer.finish().concat());
            }
            Inspected::Frame(bytes.into())
        }
    }
}

/// Returns a request header up to its tagged fields.
fn header_bytes(header: &Header) -> Vec<u8> {
    let mut bytes = Vec::new();
    bytes.put_i16(header.key);
    bytes.put_i16(header.version);
    bytes.put_i32(header.correlation_id);
    bytes.put_i16(header.client_id.len() as i16);
    bytes.put_slice(header.client_id.as_bytes());
    bytes
}

/// Replaces the secrets in a struct and in those within it. Returns whether there were any.
fn remove_secrets(fields: &mut Struct, keep: &mut dyn FnMut(&[u8], &[u8]) -> u64) -> bool {
    let number =
        fields.find("SaltedPassword").map(|_| keep(&fields.bytes("Salt"), &fields.bytes("SaltedPassword")));
    let is_secret_setting = matches!(
        (fields.find("Name"), fields.find("Value")),
        (Some(Value::Str(name)), Some(Value::Str(value))) if is_secret(name, value)
    );
    let mut has_secrets = false;
    for (name, value) in &mut fields.0 {
        *value = match (*name, &mut *value, number) {
            ("SaltedPassword", _, Some(number)) => Bytes::copy_from_slice(&number.to_be_bytes()).into(),
            ("Salt" | "Hmac", ..) => Bytes::new().into(),
            ("Value", Value::Str(_), _) if is_secret_setting => HIDDEN.into(),
            (_, Value::Structs(all), _) => {
                all.iter_mut().for_each(|one| has_secrets |= remove_secrets(one, keep));
                continue;
            }
            _ => continue,
        };
        has_secrets = true;
    }
    has_secrets
}

impl TokenRequest {
    /// Returns the response frame, with its size, for the server's token and the lifetime of the session.
    pub fn respond(&self, outcome: Result<(Bytes, Option<Micros>), ApiError>) -> Vec<Bytes> {
        let body = match outcome {
            Ok((token, lifetime)) => {
                fields! { AuthBytes: token, SessionLifetimeMs: lifetime.map(|it| it.millis() as i64) }
            }
            Err(error) => super::apis::error_fields(Some(error)),
        };
        let [_, message] =
            schema::of(ApiKey::SaslAuthenticate.key()).expect("every offered API has a schema");
        encode::response(message, self.version, self.correlation_id, &body)
            .expect("a token and a message are short")
    }
}
