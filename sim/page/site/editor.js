// The scenario editor: CodeMirror, with the errors of `trial run` marked in place and completion from the schema.
// On the site, this module replaces play/editor.js.

import { basicSetup } from "codemirror";
import { json, jsonLanguage } from "@codemirror/lang-json";
import { HighlightStyle, syntaxHighlighting } from "@codemirror/language";
import { linter, lintGutter } from "@codemirror/lint";
import { EditorView, keymap } from "@codemirror/view";
import { indentWithTab } from "@codemirror/commands";
import { tags } from "@lezer/highlight";
import { completion } from "./complete.js";

/** @typedef {import("../play/clerk.js").Problem} Problem */

/** Syntax colours. They are CSS variables, so they follow dark mode. */
const COLOURS = HighlightStyle.define([
  { tag: tags.propertyName, color: "var(--accent)" },
  { tag: tags.string, color: "var(--ink)" },
  { tag: [tags.number, tags.bool, tags.null], color: "var(--warn)" },
]);

/**
 * @param {Element} parent
 * @param {{ schema: object, settings: Record<string, string[]> }} about
 * @param {(text: string) => Promise<Problem[]>} check
 * @param {() => void} onChange
 */
export function editor(parent, { schema, settings }, check, onChange) {
  const marks = async (/** @type {EditorView} */ view) => {
    const length = view.state.doc.length;
    const problems = await check(view.state.doc.toString());
    return problems.map(({ what, help, from = 0, to = from }) => ({
      from: Math.min(from, length),
      to: Math.min(Math.max(to, from), length),
      severity: /** @type {const} */ ("error"),
      message: [what, ...help].join("\n"),
    }));
  };
  const view = new EditorView({
    parent,
    extensions: [
      basicSetup,
      // As usual in CodeMirror, Escape followed by Tab moves the focus out of the editor.
      keymap.of([indentWithTab]),
      json(),
      syntaxHighlighting(COLOURS),
      jsonLanguage.data.of({ autocomplete: completion(schema, settings) }),
      lintGutter(),
      linter(marks, { delay: 400 }),
      EditorView.lineWrapping,
      EditorView.contentAttributes.of({ "aria-label": "Scenario" }),
      EditorView.updateListener.of(({ docChanged }) => docChanged && onChange()),
    ],
  });
  return {
    text: () => view.state.doc.toString(),
    /** Replaces the text, as a change that can be undone. @param {string} text */
    fill: (text) =>
      view.dispatch({
        changes: { from: 0, to: view.state.doc.length, insert: text },
        selection: { anchor: 0 },
        scrollIntoView: true,
      }),
    /** @param {number} at */
    goTo: (at) => {
      view.dispatch({ selection: { anchor: Math.min(at, view.state.doc.length) }, scrollIntoView: true });
      view.focus();
    },
  };
}
