//! In a recorded case, a field that is null means the same as one that is missing.

use serde_json::Value;

/// Removes the fields that are null from all objects in a value. A null in a list, which is a tombstone, stays.
pub(super) fn without_nulls(value: Value) -> Value {
    match value {
        Value::Object(fields) => {
            let present = fields.into_iter().filter(|(_, value)| !value.is_null());
            present.map(|(name, value)| (name, without_nulls(value))).collect()
        }
        Value::Array(items) => items.into_iter().map(without_nulls).collect(),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_null_field_is_removed_but_a_tombstone_is_not() {
        let records = json!([["classic-group", { "protocol": null, "members": {} }], ["member", "A", null]]);
        assert_eq!(
            without_nulls(records),
            json!([["classic-group", { "members": {} }], ["member", "A", null]])
        );
    }
}
