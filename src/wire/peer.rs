//! The client's side of the protocol, and the view of a relay: writes requests, and reads both kinds of frames as
//! fields. `trial confirm` uses it with real brokers. Frames are passed without their size.

use super::decode::Reader;
use super::encode::Writer;
pub use super::value::{Struct, Value};
use super::{Refusal, schema};
use crate::messages::ApiKey;
use bytes::{BufMut, Bytes};
use std::sync::Arc;

/// The length of a correlation id, with which a response begins.
const CORRELATION_ID: usize = 4;

fn schemas(api: ApiKey, version: i16) -> Result<&'static [schema::Message; 2], Refusal> {
    let known = schema::of(api.key()).filter(|[request, _]| request.versions.contains(&version));
    known.ok_or_else(|| Refusal::new(format!("the layout of {} v{version} is unknown", api.name())))
}

/// Writes a request with the correlation id 0.
pub fn write_request(api: ApiKey, version: i16, client_id: &str, body: &Struct) -> Result<Bytes, Refusal> {
    let [message, _] = schemas(api, version)?;
    let mut frame = Vec::new();
    frame.put_i16(api.key());
    frame.put_i16(version);
    frame.put_i32(0);
    frame.put_i16(i16::try_from(client_id.len()).map_err(|_| Refusal::new("the client id is too long"))?);
    frame.put_slice(client_id.as_bytes());
    let mut writer = Writer::new(message, version);
    // A flexible header ends with its tagged fields, which are written as those of an empty struct.
    writer.write_struct(&[], &Struct::default())?;
    writer.write_struct(&message.fields, body)?;
    frame.extend(writer.finish().concat());
    Ok(frame.into())
}

/// Writes a response.
pub fn write_response(
    api: ApiKey,
    version: i16,
    correlation_id: i32,
    body: &Struct,
) -> Result<Bytes, Refusal> {
    let [_, message] = schemas(api, version)?;
    Ok(super::encode::response(message, version, correlation_id, body)?[1..].concat().into())
}

/// Reads the `client.id` of a request.
pub fn read_client_id(frame: Bytes) -> Result<Arc<str>, Refusal> {
    Ok(Reader::new(frame).header()?.client_id)
}

/// Reads the body of a request.
pub fn read_request(api: ApiKey, frame: Bytes) -> Result<Struct, Refusal> {
    let mut reader = Reader::new(frame);
    let header = reader.header()?;
    let [message, _] = schemas(api, header.version)?;
    reader.body(message, header.version)
}

/// Reads the body of a response of any API but ApiVersions, whose header differs.
pub fn read_response(api: ApiKey, version: i16, frame: &Bytes) -> Result<Struct, Refusal> {
    let [_, message] = schemas(api, version)?;
    if frame.len() < CORRELATION_ID {
        return Err(Refusal::new("the response has no correlation id"));
    }
    Reader::new(frame.slice(CORRELATION_ID..)).body(message, version)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_written_request_is_read_back_with_both_kinds_of_header() {
        for version in [0, 5] {
            let body = fields! { Groups: vec!["billing"] };
            let frame = write_request(ApiKey::DescribeGroups, version, "probe", &body).unwrap();
            assert_eq!(&*read_request(ApiKey::DescribeGroups, frame).unwrap().strs("Groups")[0], "billing");
        }
    }
}
