//! Extracts a crate's public API from rustdoc's JSON: every public path, with its signature, members and traits.

use crate::signature::{Writer, items, tagged, text};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};

/// A crate's public API. Maps each public path to lines of text that describe its signature, members and traits.
pub type Surface = BTreeMap<String, BTreeSet<String>>;

/// The source folders whose public types may gain fields and enum variants in a new release. The API compatibility
/// promise (`docs/promises.md`) does not count such additions as breaking changes.
const MAY_GROW: [&str; 4] = ["src/messages/", "src/note/", "src/rules/", "src/config/"];

/// The last paragraph of the documentation of an item that is public only because another package needs it.
const INTERNAL: &str = "Internal: not covered by the compatibility promise.";

/// Compiler-implemented traits that the API compatibility check ignores, because programs do not rely on them.
const IGNORED_TRAITS: [&str; 7] =
    ["Freeze", "RefUnwindSafe", "StructuralPartialEq", "TrivialClone", "Unpin", "UnsafeUnpin", "UnwindSafe"];

/// Internal traits and types that have an `impl` together with a public type. Such an `impl` is not promised.
const INTERNAL_IN_IMPLS: [&str; 3] = [
    "kafka::wire::value::Value",
    "simulator::compat::convert::Convert",
    "simulator::observers::timeline::details::Machines",
];

/// Where the public API listing puts the fields and methods of a type that is exported under several module paths.
#[derive(Copy, Clone, PartialEq)]
pub enum Members {
    /// Lists a type's fields and methods under every module path that exports the type. The current API is listed this
    /// way, because `released.tsv` may use any one of those paths.
    UnderEveryPath,
    /// Lists the fields and methods of a type only once, even if the type is exported under several module paths. This
    /// avoids duplicates in `released.tsv`, the listing of the released API.
    UnderOnePath,
}

/// The rustdoc JSON of one library.
pub struct Library {
    pub json: Value,
    /// The JSON of an internal crate whose items the library re-exports. They count as its own.
    pub internal: Option<Value>,
}

/// A public item under one of its paths.
struct Public<'a> {
    path: String,
    item: &'a Value,
    /// The walker of the crate that defines the item.
    walker: Walker<'a>,
}

impl Library {
    /// Returns the public items that `counts` accepts, shortest path first.
    fn public_items(&self, counts: &dyn Fn(&Value) -> bool) -> Vec<Public<'_>> {
        let walker = Walker { internal: self.internal.as_ref(), ..Walker::of(&self.json) };
        let root = walker.item(&self.json["root"]);
        let mut found = Vec::new();
        walker.find_public(root, text(&root["name"]), counts, &mut found);
        found.sort_by(|one, other| (one.path.len(), &one.path).cmp(&(other.path.len(), &other.path)));
        found
    }
}

/// Adds the public items of a library to `surface`, the listing of the public API.
pub fn add_crate(surface: &mut Surface, library: &Library, members: Members) {
    let mut described = BTreeSet::new();
    for Public { path, item, walker } in library.public_items(&is_promised) {
        let facts = surface.entry(path).or_default();
        facts.insert(walker.declaration(item, walker.writer));
        // An id is unique only within its crate, so the address identifies the item.
        if described.insert(std::ptr::from_ref(item)) || members == Members::UnderEveryPath {
            walker.add_members(item, members, facts);
        }
    }
}

/// Returns the names that `cargo doc` shows for one crate: its items, and their fields, variants and methods. An item
/// with several paths is listed once.
pub fn documented(library: &Library) -> BTreeSet<String> {
    let is_shown = |item: &Value| !item["attrs"].to_string().contains("#[doc(hidden)]");
    let mut seen = BTreeSet::new();
    let mut names = BTreeSet::new();
    for Public { path, item, walker } in library.public_items(&is_shown) {
        if !seen.insert(std::ptr::from_ref(item)) {
            continue;
        }
        let shown = |ids: &'_ Value| -> Vec<&Value> {
            items(ids)
                .iter()
                .map(|id| walker.item(id))
                .filter(|item| !item.is_null() && is_shown(item))
                .collect()
        };
        let inner = tagged(&item["inner"]).1;
        let shape = tagged(&inner["kind"]).1;
        let mut members: Vec<&Value> =
            [shape, &shape["fields"], &inner["variants"]].into_iter().flat_map(shown).collect();
        if tagged(&item["inner"]).0 == "trait" {
            members.extend(shown(&inner["items"]));
        }
        let impls = shown(&inner["impls"]).into_iter().map(|one| &one["inner"]["impl"]);
        members.extend(impls.filter(|one| one["trait"].is_null()).flat_map(|one| shown(&one["items"])));
        names.extend(members.iter().map(|member| format!("{path}::{}", text(&member["name"]))));
        // A function and a module may have the same path.
        names.insert(format!("{path} ({})", tagged(&item["inner"]).0));
    }
    names
}

fn is_promised(item: &Value) -> bool {
    !text(&item["docs"]).ends_with(INTERNAL)
}

#[derive(Copy, Clone)]
struct Walker<'a> {
    /// See [`Library::internal`].
    internal: Option<&'a Value>,
    index: &'a Value,
    writer: Writer<'a>,
}

impl<'a> Walker<'a> {
    fn of(json: &'a Value) -> Walker<'a> {
        Walker {
            internal: None,
            index: &json["index"],
            writer: Writer { paths: &json["paths"], self_type: None },
        }
    }

    /// Returns the item that a `use` names, and the walker of its crate. Returns `None` for an item of another library.
    fn resolve(&self, id: &Value) -> Option<(&'a Value, Walker<'a>)> {
        if !self.item(id).is_null() {
            return Some((self.item(id), *self));
        }
        let wanted = &self.writer.paths[id.to_string()];
        let walker = Walker::of(self.internal?);
        let is_it = |known: &Value| known["path"] == wanted["path"] && known["kind"] == wanted["kind"];
        let (id, _) = walker.writer.paths.as_object()?.iter().find(|(_, known)| is_it(known))?;
        Some((walker.index.get(id)?, walker))
    }

    /// Returns the rustdoc item with this id, or JSON null if the item is private or in another crate.
    fn item(&self, id: &Value) -> &'a Value {
        &self.index[id.to_string()]
    }

    fn children(&self, ids: &'a Value) -> impl Iterator<Item = &'a Value> {
        items(ids).iter().map(|id| self.item(id)).filter(|item| !item.is_null())
    }

    /// Collects the items of a module and of the modules in it, with their paths. Follows `pub use`.
    fn find_public(
        &self,
        module: &'a Value,
        path: &str,
        counts: &dyn Fn(&Value) -> bool,
        found: &mut Vec<Public<'a>>,
    ) {
        for child in self.children(&module["inner"]["module"]["items"]).filter(|child| counts(child)) {
            let (name, (item, walker)) = match tagged(&child["inner"]) {
                ("use", import) if import["is_glob"] == true => {
                    if let Some((module, walker)) = self.resolve(&import["id"]) {
                        walker.find_public(module, path, counts, found);
                    }
                    continue;
                }
                ("use", import) => (&import["name"], self.resolve(&import["id"]).unwrap_or((child, *self))),
                _ => (&child["name"], (child, *self)),
            };
            if !counts(item) {
                continue;
            }
            let path = format!("{path}::{}", text(name));
            if tagged(&item["inner"]).0 == "module" {
                walker.find_public(item, &path, counts, found);
            }
            found.push(Public { path, item, walker });
        }
    }

    /// Returns an item's declaration as text: its kind and its signature, without its name.
    fn declaration(&self, item: &Value, writer: Writer<'_>) -> String {
        let (kind, inner) = tagged(&item["inner"]);
        match kind {
            "function" => {
                format!(
                    "fn{}{}",
                    writer.of_generics(&inner["generics"], false),
                    writer.of_call(&inner["sig"])
                )
            }
            "constant" | "assoc_const" => format!("const {}", writer.of_type(&inner["type"])),
            "static" => format!("static {}", writer.of_type(&inner["type"])),
            "type_alias" => format!("type {}", writer.of_type(&inner["type"])),
            "struct" | "enum" | "trait" => format!("{kind}{}", writer.of_generics(&inner["generics"], true)),
            _ => kind.to_owned(),
        }
    }

    fn add_members(&self, item: &'a Value, members: Members, facts: &mut BTreeSet<String>) {
        let (kind, inner) = tagged(&item["inner"]);
        match kind {
            "struct" => self.add_fields(item, &inner["kind"], "", facts),
            "enum" => {
                let mut names = BTreeSet::new();
                for variant in self.children(&inner["variants"]) {
                    let name = text(&variant["name"]);
                    let shape = &variant["inner"]["variant"]["kind"];
                    if is_promised(variant) {
                        facts.insert(format!("variant {name}: {}", tagged(shape).0));
                        self.add_fields(variant, shape, &format!("{name}."), facts);
                    }
                    names.insert(name);
                }
                if is_closed(item) {
                    facts.insert(format!("no variants but {}", Vec::from_iter(names).join(" ")));
                }
            }
            "trait" => {
                let mut required = Vec::new();
                for member in self.children(&inner["items"]) {
                    let name = text(&member["name"]);
                    if is_promised(member) {
                        facts.insert(format!("{name}: {}", self.declaration(member, self.writer)));
                    }
                    if member["inner"]["function"]["has_body"] == false {
                        required.push(name);
                    }
                }
                required.sort_unstable();
                let bounds = self.writer.of_bounds(&inner["bounds"]);
                facts.insert(format!("requires [{bounds}] and [{}]", required.join(" ")));
                return;
            }
            _ => return,
        }
        self.add_impls(&inner["impls"], facts);
        // For a `#[doc(hidden)]` type, rustdoc does not report whether it implements `Send` and `Sync`. The API
        // compatibility check assumes that the type implements both.
        let is_synthetic = |item: &Value| item["inner"]["impl"]["is_synthetic"] == true;
        if members == Members::UnderEveryPath && !self.children(&inner["impls"]).any(is_synthetic) {
            facts.extend(["impl Send", "impl Sync"].map(str::to_owned));
        }
    }

    /// Adds the fields of a struct or enum variant to the listing of the public API. If users may construct the type
    /// with a struct literal, a new field would break their code. In that case, also adds an entry that says that the
    /// type has no other fields.
    fn add_fields(&self, owner: &Value, shape: &'a Value, prefix: &str, facts: &mut BTreeSet<String>) {
        let ids = match tagged(shape) {
            ("tuple", ids) => ids,
            (_, named) => &named["fields"],
        };
        let mut names = BTreeSet::new();
        for field in self.children(ids).filter(|field| is_promised(field)) {
            let name = text(&field["name"]);
            facts.insert(format!(
                "field {prefix}{name}: {}",
                self.writer.of_type(&field["inner"]["struct_field"])
            ));
            names.insert(name);
        }
        let all_public = names.len() == items(ids).len() && tagged(shape).1["has_stripped_fields"] != true;
        let is_unit_variant = !prefix.is_empty() && shape.is_string();
        if all_public && is_closed(owner) && !is_unit_variant {
            facts.insert(format!("no fields but {prefix}{{{}}}", Vec::from_iter(names).join(" ")));
        }
    }

    /// Returns whether a path in rustdoc's JSON names one of [`INTERNAL_IN_IMPLS`].
    fn is_internal(&self, path: &Value) -> bool {
        let segments = items(&self.writer.paths[path["id"].to_string()]["path"]);
        let full_path = Vec::from_iter(segments.iter().map(text)).join("::");
        INTERNAL_IN_IMPLS.contains(&full_path.as_str())
    }

    fn add_impls(&self, ids: &'a Value, facts: &mut BTreeSet<String>) {
        let impls = self.children(ids).map(|item| &item["inner"]["impl"]);
        for one in impls.filter(|one| one["blanket_impl"].is_null() && one["is_negative"] == false) {
            let writer = Writer { self_type: Some(&one["for"]), ..self.writer };
            if one["trait"].is_null() {
                for member in self.children(&one["items"]).filter(|member| is_promised(member)) {
                    facts.insert(format!("{}: {}", text(&member["name"]), self.declaration(member, writer)));
                }
                continue;
            }
            if self.is_internal(&one["trait"]) || self.is_internal(&one["for"]["resolved_path"]) {
                continue;
            }
            let name = writer.of_path(&one["trait"]);
            // rustdoc reports `impl From<A> for B` under both `A` and `B`. So for a generic trait, include the
            // implementing type (`for B`) in the text that describes the `impl`.
            let target = if name.contains('<') {
                format!(" for {}", writer.of_type(&one["for"]))
            } else {
                String::new()
            };
            if !IGNORED_TRAITS.contains(&name.as_str()) {
                facts.insert(format!("impl {name}{target}"));
            }
        }
    }
}

/// Returns whether adding a field or enum variant to this type is a breaking change, according to `docs/promises.md`.
/// It is, unless the type is `#[non_exhaustive]` or is defined in one of the `MAY_GROW` folders.
fn is_closed(item: &Value) -> bool {
    let file = text(&item["span"]["filename"]).replace('\\', "/");
    !item["attrs"].to_string().contains("non_exhaustive")
        && !MAY_GROW.iter().any(|folder| file.starts_with(folder))
}

/// Formats a public API for `released.tsv`: one line per path, with its signature, members and traits separated by
/// tabs.
pub fn to_text(surface: &Surface) -> String {
    let line = |(path, facts): (&String, &BTreeSet<String>)| {
        facts.iter().fold(path.clone(), |line, fact| line + "\t" + fact) + "\n"
    };
    surface.iter().map(line).collect()
}

/// Parses the public API listing that [`to_text`] writes.
pub fn from_text(record: &str) -> Surface {
    let entry = |line: &str| {
        let mut parts = line.split('\t').map(str::to_owned);
        (parts.next().unwrap_or_default(), parts.collect())
    };
    record.lines().map(entry).collect()
}

/// Returns one line for each part of the released API that the current API has removed or changed.
pub fn broken(released: &Surface, current: &Surface) -> Vec<String> {
    let mut lines = Vec::new();
    for (path, facts) in released {
        match current.get(path) {
            None => lines.push(format!("{path} is gone")),
            Some(now) => {
                lines.extend(facts.difference(now).map(|fact| format!("{path} no longer has: {fact}")))
            }
        }
    }
    lines
}

/// Returns one line for each item or member of the current API that has not been released. Trait implementations are
/// left out, and so is everything in the modules that may grow.
pub fn unreleased(released: &Surface, current: &Surface) -> Vec<String> {
    let may_grow = |path: &str| {
        let module = path.strip_prefix("kafka::").and_then(|rest| rest.split("::").next());
        module.is_some_and(|module| MAY_GROW.contains(&format!("src/{module}/").as_str()))
    };
    // `released` lists the members of a type under only one of its paths. All paths of a type have the same entries in
    // `current`, which identifies them.
    let mut known: BTreeMap<&BTreeSet<String>, BTreeSet<&String>> = BTreeMap::new();
    for (path, facts) in current {
        let own = if may_grow(path) { Some(facts) } else { released.get(path) };
        known.entry(facts).or_default().extend(own.into_iter().flatten());
    }
    let mut lines = Vec::new();
    for (path, facts) in current.iter().filter(|(path, _)| !may_grow(path)) {
        if !released.contains_key(path) {
            lines.push(format!("{path} is new"));
            continue;
        }
        let is_member = |fact: &&String| fact.contains(": ") && !fact.starts_with("impl ");
        let new = facts.iter().filter(is_member).filter(|fact| !known[facts].contains(fact));
        lines.extend(new.map(|fact| format!("{path} has a new member: {fact}")));
    }
    lines
}
