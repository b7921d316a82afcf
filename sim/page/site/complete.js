// Editor completion: finds the keys and values that the scenario schema allows at a position in the text.

import { syntaxTree } from "@codemirror/language";

/** @typedef {Record<string, any>} Schema */
/** @typedef {import("@codemirror/autocomplete").Completion} Completion */
/** @typedef {import("@lezer/common").SyntaxNode} Node */

/**
 * Flattens a schema into its alternatives, following `$ref`, `anyOf`, `oneOf` and `allOf`.
 * @param {Schema} root
 * @param {Schema | boolean | undefined} schema
 * @returns {Schema[]}
 */
function variants(root, schema, depth = 0) {
  if (typeof schema !== "object" || depth > 12) return [];
  const { $ref, anyOf = [], oneOf = [], allOf = [], ...own } = schema;
  const named =
    typeof $ref === "string"
      ? [
          $ref
            .split("/")
            .slice(1)
            .reduce((/** @type {any} */ at, key) => at?.[key], root),
        ]
      : [];
  return [own, ...[...named, ...anyOf, ...oneOf, ...allOf].flatMap((one) => variants(root, one, depth + 1))];
}

/**
 * Returns the schemas that apply at a path of object keys and array indexes.
 * @param {Schema} root
 * @param {(string | number)[]} path
 */
function allowed(root, path) {
  let all = variants(root, root);
  for (const part of path) {
    const next = all.flatMap(({ properties, additionalProperties, prefixItems, items }) =>
      typeof part === "number" ? [prefixItems?.[part] ?? items] : [properties?.[part] ?? additionalProperties],
    );
    all = next.flatMap((schema) => variants(root, schema));
  }
  return all;
}

/** The names of the syntax nodes that are JSON values. */
const VALUES = new Set(["Object", "Array", "String", "Number", "True", "False", "Null"]);

/**
 * Returns the path of keys and indexes from the root of the document to a node.
 * @param {Node} node
 * @param {(from: number, to: number) => string} text
 */
function pathOf(node, text) {
  /** @type {(string | number)[]} */
  const path = [];
  for (let at = node; at.parent; at = at.parent) {
    if (at.parent.name === "Property") {
      const name = at.parent.getChild("PropertyName");
      if (name && name.from !== at.from) path.unshift(text(name.from + 1, name.to - 1));
    } else if (at.parent.name === "Array") {
      let place = 0;
      for (let before = at.prevSibling; before; before = before.prevSibling) place += Number(VALUES.has(before.name));
      path.unshift(place);
    }
  }
  return path;
}

/**
 * Returns the kind of Kafka settings that belong at a path, such as "broker" or "topic", or "" if none do.
 * @param {(string | number)[]} path
 */
function whose([top, part, name, ...more]) {
  if (top !== "cluster" || more.length > 0) return "";
  if (name === undefined) return part === "settings" ? "broker" : part === "consumers" ? "consumer" : "";
  if (part === "clients") return /^[a-z]*/.exec(String(name))?.[0] ?? "";
  return part === "topics" ? "topic" : part === "brokers" ? "broker" : "";
}

/**
 * Completes keys and string values, inside quotes or where a key or value can start.
 * @param {Schema} schema
 * @param {Record<string, string[]>} settings Kafka's setting names by kind, such as "broker" or "topic"
 * @returns {import("@codemirror/autocomplete").CompletionSource}
 */
export function completion(schema, settings) {
  return (context) => {
    const text = (/** @type {number} */ from, /** @type {number} */ to) => context.state.sliceDoc(from, to);
    const node = syntaxTree(context.state).resolveInner(context.pos, -1);
    const isKey = node.name === "PropertyName" || (node.name === "Object" && context.explicit);
    const isWord = node.name === "String" || (node.name === "Property" && context.explicit);
    if (!isKey && !isWord) return null;
    const isQuoted = node.name === "PropertyName" || node.name === "String";
    const path = isKey
      ? pathOf(node.name === "Object" ? node : (node.parent?.parent ?? node), text)
      : pathOf(node.name === "Property" ? (node.lastChild ?? node) : node, text);
    const all = allowed(schema, path);
    /** @type {Map<string, Completion>} */
    const options = new Map();
    const add = (/** @type {string} */ word, /** @type {string | undefined} */ info, /** @type {string} */ type) => {
      if (!options.has(word))
        options.set(word, { label: word, apply: isQuoted ? word : `"${word}"`, info: info ?? "", type });
    };
    for (const { properties = {}, enum: words = [], const: word, description } of all) {
      if (isKey)
        Object.entries(properties).forEach(([key, of]) =>
          add(key, variants(schema, of).find((one) => one["description"])?.["description"], "property"),
        );
      else
        [...words, word].filter((one) => typeof one === "string").forEach((one) => add(one, description, "constant"));
    }
    if (isKey) settings[whose(path)]?.forEach((name) => add(name, undefined, "property"));
    if (options.size === 0) return null;
    const from = isQuoted ? node.from + 1 : context.pos;
    return {
      from,
      to: isQuoted ? Math.max(from, text(node.to - 1, node.to) === '"' ? node.to - 1 : node.to) : context.pos,
      options: [...options.values()],
      validFor: /^[\w.-]*$/,
    };
  };
}
