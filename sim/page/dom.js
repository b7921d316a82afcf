// Creates DOM elements. User input is always inserted as text, never as markup.

/** @typedef {Node | string | number | null | undefined | false} Child */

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
 * @param {HTMLElement} element
 * @param {Record<string, string | number | boolean | undefined | ((event: any) => void)>} attributes
 * @param {Child[]} children
 */
function decorate(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") element.addEventListener(name.slice(2), value);
    else if (value === true) element.setAttribute(name, "");
    else if (value !== false && value !== undefined) element.setAttribute(name, String(value));
  }
  element.append(...children.filter((child) => child !== null && child !== undefined && child !== false).map((child) => (typeof child === "number" ? String(child) : child)));
}

/**
 * Formats a time as stories do: in milliseconds below 10 s, otherwise in seconds.
 * @param {number} millis
 */
export function inSeconds(millis) {
  return millis < 10000 ? `${millis} ms` : `${(millis / 1000).toFixed(millis < 100000 ? 2 : 1)} s`;
}
