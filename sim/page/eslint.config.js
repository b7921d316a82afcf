// Lint rules for mistakes that type checking misses. They forbid building the page from markup, so that user input
// stays text.

import js from "@eslint/js";
import globals from "globals";

export default [
  js.configs.recommended,
  {
    languageOptions: { globals: { ...globals.browser } },
    rules: {
      eqeqeq: "error",
      "prefer-const": "error",
      "no-var": "error",
      "no-eval": "error",
      "no-implied-eval": "error",
      "no-restricted-properties": [
        "error",
        { property: "innerHTML", message: "Use h() of dom.js." },
        { property: "outerHTML", message: "Use h() of dom.js." },
        { property: "insertAdjacentHTML", message: "Use h() of dom.js." },
        { object: "document", property: "write", message: "Use h() of dom.js." },
      ],
    },
  },
  { files: ["check/**", "site/build.js"], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
];
