// Lint rules for mistakes that type checking misses. They forbid building the page from markup, so that user input
// stays text.

import js from "@eslint/js";
import globals from "globals";

/** `trial view` joins the modules into one script, and removes their imports line by line. */
const importOnOneLine = {
  create: (context) => ({
    ImportDeclaration(node) {
      if (node.loc.start.line !== node.loc.end.line) {
        context.report({ node, message: "Split this into imports that each fit on one line." });
      }
    },
  }),
};

export default [
  js.configs.recommended,
  {
    languageOptions: { globals: { ...globals.browser } },
    rules: {
      eqeqeq: "error",
      "prefer-const": "error",
      "no-var": "error",
      "max-lines": ["error", 700],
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
  {
    files: ["*.js"],
    plugins: { page: { rules: { "import-on-one-line": importOnOneLine } } },
    rules: { "page/import-on-one-line": "error" },
  },
  { files: ["check/**", "site/build.js"], languageOptions: { globals: { ...globals.node, ...globals.browser } } },
];
