//! A Protobuf schema in its two forms. The clients for Java and Go send and read the text of a `.proto` file. Those for
//! Python, JavaScript and .NET use its descriptor in Base64. A registry must give each client its own form.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use kafka::collections::{SortedMap, SortedSet};
use prost::Message;
use prost_types::field_descriptor_proto::{Label, Type};
use prost_types::{DescriptorProto, EnumDescriptorProto, FieldDescriptorProto, FileDescriptorProto};

/// The deepest nesting of braces in a text. Its parser is recursive.
const DEEPEST: usize = 64;

/// The packages of the files that all clients have built in, and therefore import without a reference.
const BUILT_IN_PACKAGES: [&str; 2] = ["google.", "confluent."];

/// The enums in the files that all clients have built in. The other types in those files are messages.
const BUILT_IN_ENUMS: [&str; 4] =
    ["google.protobuf.NullValue", "google.type.CalendarPeriod", "google.type.DayOfWeek", "google.type.Month"];

#[derive(Clone, Debug)]
pub(super) struct ProtoFile {
    descriptor: FileDescriptorProto,
    pub was_serialized: bool,
    /// The text without layout and options, by which two files are compared.
    pub plain: String,
}

/// The kind of each message and enum, by its full name with a dot at the beginning.
type Types = SortedMap<String, Type>;

fn add_types(scope: &str, messages: &[DescriptorProto], enums: &[EnumDescriptorProto], types: &mut Types) {
    types.extend(enums.iter().map(|one| (format!("{scope}.{}", one.name()), Type::Enum)));
    for message in messages {
        let name = format!("{scope}.{}", message.name());
        add_types(&name, &message.nested_type, &message.enum_type, types);
        types.insert(name, Type::Message);
    }
}

fn scope_of(file: &FileDescriptorProto) -> String {
    if file.package().is_empty() { String::new() } else { format!(".{}", file.package()) }
}

/// Returns the kind and the full name of the type that a field in `scope` names.
fn find_type(written: &str, scope: &str, types: &Types) -> Option<(Type, String)> {
    let name = written.trim_start_matches('.');
    let mut scope = if written.starts_with('.') { "" } else { scope };
    // The innermost scope that has the name counts.
    loop {
        let full = format!("{scope}.{name}");
        if let Some(kind) = types.get(&full) {
            return Some((*kind, full));
        }
        let Some((outer, _)) = scope.rsplit_once('.') else { break };
        scope = outer;
    }
    let is_built_in = BUILT_IN_PACKAGES.iter().any(|package| name.starts_with(package));
    let kind = if BUILT_IN_ENUMS.contains(&name) { Type::Enum } else { Type::Message };
    is_built_in.then(|| (kind, format!(".{name}")))
}

/// Gives each field whose type is a name the full name and the kind of that type. The parser leaves this to a compiler.
fn resolve(scope: &str, messages: &mut [DescriptorProto], types: &Types) -> Result<(), String> {
    for message in messages {
        let scope = format!("{scope}.{}", message.name());
        resolve(&scope, &mut message.nested_type, types)?;
        for field in message.field.iter_mut().filter(|field| !field.type_name().is_empty()) {
            let written = field.type_name();
            let (kind, name) = find_type(written, &scope, types).ok_or_else(|| {
                format!("the type `{written}` is not built in, and neither defined nor referenced")
            })?;
            field.r#type.get_or_insert(kind.into());
            field.type_name = Some(name);
        }
    }
    Ok(())
}

/// Sorts fields and the values of enums by their numbers. Messages keep their order, since records refer to it.
fn sort_members(messages: &mut [DescriptorProto], enums: &mut [EnumDescriptorProto]) {
    for message in messages {
        message.field.sort_by_key(FieldDescriptorProto::number);
        sort_members(&mut message.nested_type, &mut message.enum_type);
    }
    for one in enums {
        one.value.sort_by_key(|value| (value.number, value.name.clone()));
    }
}

fn type_of(field: &FieldDescriptorProto) -> String {
    let scalar = || field.r#type().as_str_name().trim_start_matches("TYPE_").to_ascii_lowercase();
    field.type_name.clone().unwrap_or_else(scalar)
}

fn is_map_entry(message: &DescriptorProto) -> bool {
    message.options.as_ref().is_some_and(|options| options.map_entry())
}

fn field_text(field: &FieldDescriptorProto, message: &DescriptorProto, is_proto3: bool) -> String {
    let mut entries = message.nested_type.iter().filter(|nested| is_map_entry(nested));
    let entry = entries.find(|entry| field.type_name().rsplit('.').next() == Some(entry.name()));
    let kind = match (entry.map(|entry| &entry.field[..]), field.label()) {
        (Some([key, value]), _) => format!("map<{}, {}>", type_of(key), type_of(value)),
        (_, Label::Repeated) => format!("repeated {}", type_of(field)),
        (_, Label::Required) => format!("required {}", type_of(field)),
        _ if field.proto3_optional() || !is_proto3 && field.oneof_index.is_none() => {
            format!("optional {}", type_of(field))
        }
        _ => type_of(field),
    };
    format!("{kind} {} = {};\n", field.name(), field.number())
}

fn definitions_text(messages: &[DescriptorProto], enums: &[EnumDescriptorProto], is_proto3: bool) -> String {
    let mut text = String::new();
    for message in messages.iter().filter(|message| !is_map_entry(message)) {
        text += &format!("message {} {{\n", message.name());
        let oneof_of = |field: &FieldDescriptorProto| field.oneof_index.filter(|_| !field.proto3_optional());
        let fields_in = |oneof: Option<i32>| -> String {
            let fields = message.field.iter().filter(|field| oneof_of(field) == oneof);
            fields.map(|field| field_text(field, message, is_proto3)).collect()
        };
        text += &fields_in(None);
        let mut written = SortedSet::new();
        for index in message.field.iter().filter_map(oneof_of) {
            if let Some(oneof) = message.oneof_decl.get(index as usize)
                && written.insert(index)
            {
                text += &format!("oneof {} {{\n{}}}\n", oneof.name(), fields_in(Some(index)));
            }
        }
        text += &definitions_text(&message.nested_type, &message.enum_type, is_proto3);
        text += "}\n";
    }
    for one in enums {
        text += &format!("enum {} {{\n", one.name());
        if one.options.as_ref().is_some_and(|options| options.allow_alias()) {
            text += "option allow_alias = true;\n";
        }
        for value in &one.value {
            text += &format!("{} = {};\n", value.name(), value.number());
        }
        text += "}\n";
    }
    text
}

/// Returns a text with all that decoding needs. It lacks options, services and extensions.
fn plain_text(file: &FileDescriptorProto) -> String {
    let is_proto3 = file.syntax() == "proto3";
    let mut text = format!("syntax = \"{}\";\n", if is_proto3 { "proto3" } else { "proto2" });
    if !file.package().is_empty() {
        text += &format!("package {};\n", file.package());
    }
    for import in &file.dependency {
        text += &format!("import {import:?};\n");
    }
    text + &definitions_text(&file.message_type, &file.enum_type, is_proto3)
}

fn parse(text: &str) -> Result<FileDescriptorProto, String> {
    let mut depth: usize = 0;
    for letter in text.chars() {
        depth = (depth + usize::from(letter == '{')).saturating_sub(usize::from(letter == '}'));
        if depth > DEEPEST {
            return Err(format!("it is nested more than {DEEPEST} levels deep"));
        }
    }
    let mut descriptor = protox_parse::parse("default", text).map_err(|error| error.to_string())?;
    descriptor.source_code_info = None;
    Ok(descriptor)
}

impl ProtoFile {
    /// Reads either form. `imported` are the files that it refers to, directly or not.
    pub fn read(text: &str, imported: &[&ProtoFile]) -> Result<ProtoFile, String> {
        let decoded =
            STANDARD.decode(text).ok().and_then(|bytes| FileDescriptorProto::decode(&bytes[..]).ok());
        let was_serialized = decoded.is_some();
        let mut descriptor = match decoded {
            Some(descriptor) => descriptor,
            None => parse(text)?,
        };
        let mut types = Types::new();
        for file in imported.iter().map(|file| &file.descriptor).chain([&descriptor]) {
            add_types(&scope_of(file), &file.message_type, &file.enum_type, &mut types);
        }
        resolve(&scope_of(&descriptor), &mut descriptor.message_type, &types)?;
        Ok(ProtoFile { plain: plain_text(&descriptor), descriptor, was_serialized })
    }

    /// Returns `plain` with its imports, fields and enum values sorted.
    pub fn normalized(&self) -> String {
        let mut sorted = self.descriptor.clone();
        sorted.dependency.sort();
        sorted.dependency.dedup();
        sort_members(&mut sorted.message_type, &mut sorted.enum_type);
        plain_text(&sorted)
    }

    pub fn serialized(&self) -> String {
        STANDARD.encode(self.descriptor.encode_to_vec())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ORDER: &str = r#"syntax = "proto3"; package shop; // An order.
        import "google/protobuf/timestamp.proto"; import "state.proto";
        message Line { sint64 cents = 1; }
        message Order {
            message Line { string item = 1; }
            repeated Line lines = 1; map<string, .shop.Line> totals = 2; optional State state = 3;
            oneof end { google.protobuf.Timestamp paid = 4; bool cancelled = 5; }
        }"#;

    fn order(text: &str) -> ProtoFile {
        let imported =
            ProtoFile::read(r#"syntax = "proto3"; package shop; enum State { NEW = 0; }"#, &[]).unwrap();
        ProtoFile::read(text, &[&imported]).unwrap()
    }

    #[test]
    fn a_text_gets_the_full_names_and_the_kinds_of_its_types() {
        let file = order(ORDER);
        let fields =
            file.descriptor.message_type[1].field.iter().map(|field| (field.type_name(), field.r#type()));
        let expected = [
            (".shop.Order.Line", Type::Message),
            (".shop.Order.TotalsEntry", Type::Message),
            (".shop.State", Type::Enum),
            (".google.protobuf.Timestamp", Type::Message),
            ("", Type::Bool),
        ];
        assert_eq!(Vec::from_iter(fields), expected);
    }

    #[test]
    fn a_schema_survives_both_changes_of_its_form() {
        let serialized = order(&order(ORDER).serialized());
        assert!(serialized.was_serialized && serialized.plain == order(ORDER).plain);
        assert_eq!(
            order(&serialized.plain).descriptor.message_type[1].field,
            order(ORDER).descriptor.message_type[1].field
        );
        assert_ne!(serialized.plain, order(&ORDER.replace("= 5", "= 6")).plain);
        assert!(ProtoFile::read("message {", &[]).is_err());
        assert!(ProtoFile::read(&"message A {".repeat(50_000), &[]).is_err());
    }
}
