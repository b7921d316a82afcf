// Locates the browser and the `trial` binary for all browser tests. Set `TRIAL` or `CHROMIUM` to override the defaults.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { fileURLToPath } from "node:url";
import axe from "axe-core";
import { chromium } from "playwright-core";

/** The root directory of the repository. */
export const root = fileURLToPath(new URL("../../../", import.meta.url));
const command = process.env["TRIAL"] ?? join(root, "target/debug/trial");
/** Chromium flags that disable the GPU and the browser's own network traffic. */
const QUIET = ["--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync"];

/** Runs `trial` and returns its standard output. @param {string[]} words */
export const trial = (...words) => execFileSync(command, words, { cwd: root, encoding: "utf8", maxBuffer: 1 << 28 });

export function launch() {
  return chromium.launch({ executablePath: findBrowser(), args: QUIET });
}

/** Runs axe with a light and a dark colour scheme, and returns its findings. @param {import("playwright-core").Page} page */
export async function accessibilityViolations(page) {
  await page.evaluate(axe.source);
  const found = [];
  for (const colorScheme of /** @type {const} */ (["dark", "light"])) {
    await page.emulateMedia({ colorScheme });
    /** @type {import("axe-core").AxeResults} */
    const { violations } = await page.evaluate("axe.run({ iframes: false, resultTypes: ['violations'] })");
    found.push(...violations.map(({ id, nodes }) => `${colorScheme}: ${id}: ${nodes[0].html}`));
  }
  return found;
}

function findBrowser() {
  const given = process.env["CHROMIUM"];
  if (given) return given;
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  const found = ["chromium", "chromium-browser", "google-chrome"].flatMap((name) => folders.map((place) => join(place, name))).find((path) => existsSync(path));
  assert(found, "Chromium is not on PATH: install it, or set CHROMIUM to its path");
  return found;
}
