//! The format number of scenario files, as in `"format": 4`. A `Scenario` has no field for it, because it is always
//! read and written in the current format.

use schemars::{Schema, json_schema};

/// The JSON key under which a scenario file states the version of its format.
pub const KEY: &str = "format";

/// The newest version of the scenario file format, which Trial writes.
pub const CURRENT: u64 = 4;

/// Adds the `format` key, which gives the version of the file format, to the JSON Schema of scenario files.
pub(crate) fn add_to_schema(schema: &mut Schema) {
    let number = json_schema!({
        "description": "The version of the scenario file format. Use 4 for new files. A file with an older number \
             keeps its meaning. A file without a number has the newest format.",
        "type": "integer", "minimum": 1, "maximum": CURRENT
    });
    let properties = schema.get_mut("properties").and_then(|properties| properties.as_object_mut());
    super::ordered::insert_at(properties.expect("a scenario is an object"), 0, KEY, number.to_value());
}
