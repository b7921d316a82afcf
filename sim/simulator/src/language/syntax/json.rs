//! The one deserializer through which the types of scenario files are read.
//!
//! serde compiles a type, with all types inside it, once for each deserializer. The grammar is large, so it is always
//! read from text, even where the caller has a [`Value`].

use serde::de::{DeserializeOwned, Error as _};
use serde_json::{Deserializer, Error, Value};
use serde_path_to_error::Track;

/// Reads a value from JSON text. An error has the path of the value that is wrong.
pub fn from_str_with_path<T: DeserializeOwned>(text: &str) -> Result<T, serde_path_to_error::Error<Error>> {
    let mut json = Deserializer::from_str(text);
    let value = serde_path_to_error::deserialize(&mut json)?;
    json.end().map_err(|error| serde_path_to_error::Error::new(Track::new().path(), error))?;
    Ok(value)
}

/// Replaces `serde_json::from_str`.
pub fn from_str<T: DeserializeOwned>(text: &str) -> Result<T, Error> {
    from_str_with_path(text).map_err(serde_path_to_error::Error::into_inner)
}

/// Reads any JSON text. This function is not generic, so it is optimized even if its caller's package is not.
pub fn value_of(text: &str) -> Result<Value, Error> {
    serde_json::from_str(text)
}

/// Replaces `serde_json::from_value`.
pub fn from_value<T: DeserializeOwned>(value: &Value) -> Result<T, Error> {
    from_str(&value.to_string()).map_err(without_position)
}

/// Removes the position from an error, because the user has never seen the text.
fn without_position(error: Error) -> Error {
    let position = format!(" at line {} column {}", error.line(), error.column());
    Error::custom(error.to_string().trim_end_matches(&position))
}
