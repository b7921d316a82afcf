//! The JSON Schema of scenario files, as editors get it.

use super::spelling::widen;
use schemars::Schema;
use simulator::scenarios::file::strict_schema;

/// Returns the JSON Schema of scenario files.
pub fn schema() -> String {
    let mut schema = Schema::try_from(strict_schema()).expect("the schema is a JSON object");
    widen(&mut schema);
    // Scenario files may contain comments and trailing commas. These two schema keywords tell the JSON editor of Visual
    // Studio Code to accept them.
    for keyword in ["allowComments", "allowTrailingCommas"] {
        schema.insert(keyword.to_owned(), true.into());
    }
    serde_json::to_string_pretty(&schema).expect("a schema is JSON") + "\n"
}
