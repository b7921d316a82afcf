// The scenario editor of `trial play`: a text field, with the first error of its text below it. The site replaces this
// module with site/editor.js, which needs packages from npm.

import { h } from "../dom.js";

/** The text is checked when it has not changed for this many milliseconds. */
const CHECK_DELAY = 400;

/**
 * @param {Element} parent
 * @param {object} _about
 * @param {(text: string) => Promise<import("./clerk.js").Problem[]>} check
 * @param {() => void} onChange
 */
export function editor(parent, _about, check, onChange) {
  const field = h("textarea", { "aria-label": "Scenario", spellcheck: "false", oninput: () => changed() });
  const error = h("p", { class: "bad", role: "status" });
  parent.append(field, error);
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  let timer;
  const showError = async () => {
    const [problem] = await check(field.value);
    error.replaceChildren(
      problem
        ? h(
            "span",
            {},
            problem.line !== undefined && `Line ${problem.line}: `,
            [problem.what, ...problem.help].join("; "),
          )
        : "",
    );
  };
  const changed = () => {
    clearTimeout(timer);
    timer = setTimeout(showError, CHECK_DELAY);
    onChange();
  };
  return {
    text: () => field.value,
    /** Replaces the text, as a change that can be undone. @param {string} text */
    fill: (text) => {
      field.focus();
      field.select();
      // Setting the value would clear the field's history.
      if (!field.value || !document.execCommand("insertText", false, text)) field.value = text;
      field.setSelectionRange(0, 0);
      field.scrollTop = 0;
      changed();
    },
    /** @param {number} at */
    goTo: (at) => {
      field.focus();
      field.setSelectionRange(at, at);
    },
  };
}
