// Creates DOM elements. User input is always inserted as text, never as markup.

/** @typedef {Node | string | number | null | undefined | false} Child */

/** A part of a text that is marked as code. */
const CODE = /`([^`\n]+)`/;

/**
 * Creates an element with attributes, event listeners (such as `onclick`) and children.
 * @template {keyof HTMLElementTagNameMap} K
 * @param {K} tag
 * @param {Record<string, string | number | boolean | undefined | ((event: any) => void)>} attributes
 * @param {Child[]} children
 * @returns {HTMLElementTagNameMap[K]}
 */
export function h(tag, attributes = {}, ...children) {
  const element = document.createElement(tag);
  decorate(element, attributes, children);
  return element;
}

/**
 * @param {Element} element
 * @param {Record<string, string | number | boolean | undefined | ((event: any) => void)>} attributes
 * @param {Child[]} children
 */
function decorate(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name.slice(2), value);
    else if (value === true) element.setAttribute(name, "");
    else if (value !== false && value !== undefined)
      element.setAttribute(name, name === "title" ? withoutMarks(String(value)) : String(value));
  }
  for (const node of nodesOf(children)) element.append(node);
}

/**
 * Converts children to nodes. Trial's sentences mark code with backticks, so each such part of a text becomes code.
 * @param {Child[]} children
 * @returns {Node[]}
 */
function nodesOf(children) {
  const present = children.filter((child) => child || child === 0);
  return present.flatMap((child) => (child instanceof Node ? child : withCode(String(child))));
}

/** @param {string} text @returns {Node[]} */
function withCode(text) {
  return text.split(CODE).flatMap((part, index) => {
    if (index % 2 === 1) return h("code", {}, part);
    return part ? new Text(part) : [];
  });
}

/** Returns a text without its marks of code, for a place that cannot have elements. @param {string} text */
export const withoutMarks = (text) => text.split(CODE).join("");

/**
 * Creates an SVG element.
 * @param {string} tag
 * @param {Record<string, string | number | undefined>} attributes
 * @param {Child[]} children
 */
export function svg(tag, attributes, ...children) {
  const element = document.createElementNS("http://www.w3.org/2000/svg", tag);
  decorate(element, attributes, children);
  return element;
}

/**
 * Gives an element new children, but changes the existing ones in place. The focus, scroll positions and a click in
 * progress therefore survive while a run plays. Event listeners are not copied, so the children must use `data-do`.
 * @param {Element} parent
 * @param {Child[]} children
 */
export function patch(parent, children) {
  const [existing, wanted] = [[...parent.childNodes], nodesOf(children)];
  wanted.forEach((node, index) => {
    const old = existing[index];
    if (!old) parent.append(node);
    else if (old.isEqualNode(node)) return;
    else if (old instanceof Element && node instanceof Element && old.tagName === node.tagName) {
      for (const name of old.getAttributeNames()) if (!node.hasAttribute(name)) old.removeAttribute(name);
      for (const { name, value } of node.attributes)
        if (old.getAttribute(name) !== value) old.setAttribute(name, value);
      patch(old, [...node.childNodes]);
    } else old.replaceWith(node);
  });
  existing.slice(wanted.length).forEach((old) => old.remove());
}

/**
 * Gives a list its options, and selects one. It leaves the list alone if it has them, because it may be open.
 * @param {HTMLSelectElement} select
 * @param {string[]} values
 * @param {string} selected
 * @param {string} empty the label of the empty value
 */
export function offer(select, values, selected, empty = "") {
  patch(
    select,
    values.map((value) => h("option", { value }, value || empty)),
  );
  if (select.value !== selected) select.value = selected;
}

/** Wraps a table that may be wider than the page. @param {string} label @param {HTMLElement} table */
export const scrollable = (label, table) =>
  h("div", { class: "scrollable", role: "group", tabindex: 0, "aria-label": label }, table);

export const prefersReducedMotion = () => matchMedia("(prefers-reduced-motion: reduce)").matches;

/** Lets the name of a setting or a class break between its words. @param {string} name */
export const breakable = (name) => name.split(/(?<=\.)(?=\D)|(?<=[a-z])(?=[A-Z])/).flatMap((part) => [part, h("wbr")]);

/** Lists the first names, and counts the others. @param {string[]} names */
export function few(names, most = 3) {
  return names.slice(0, most).join(", ") + (names.length > most ? ` and ${names.length - most} more` : "");
}

/**
 * Groups items by a key.
 * @template T, K
 * @param {T[]} items
 * @param {(item: T) => K} keyOf
 */
export function grouped(items, keyOf) {
  /** @type {Map<K, T[]>} */
  const groups = new Map();
  for (const item of items) {
    const key = keyOf(item);
    if (!groups.has(key)) groups.set(key, []);
    groups.get(key)?.push(item);
  }
  return groups;
}

/**
 * Formats a time as stories do: in milliseconds below 10 s, otherwise in seconds.
 * @param {number} millis
 */
export function inSeconds(millis) {
  return millis < 10000 ? `${millis} ms` : `${(millis / 1000).toFixed(millis < 100000 ? 2 : 1)} s`;
}
