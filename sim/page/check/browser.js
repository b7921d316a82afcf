// Locates the browser and the `trial` binary for all browser tests. Set `TRIAL` or `CHROMIUM` to override the defaults.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import axe from "axe-core";
import { chromium } from "playwright-core";

/** The root directory of the repository. */
export const root = join(import.meta.dirname, "../../..");
const command = process.env["TRIAL"] ?? join(root, "target/debug/trial");
/** Chromium flags that disable the GPU and the browser's own network traffic. */
const QUIET = [
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];

/** Runs `trial` and returns its standard output. @param {string[]} words */
export const trial = (...words) => execFileSync(command, words, { cwd: root, encoding: "utf8", maxBuffer: 1 << 28 });

/**
 * Starts `trial play` on a free port, and returns its address and a function that stops it.
 * @param {string[]} words
 */
export async function serve(...words) {
  const server = spawn(command, ["play", "--no-open", ...words], { cwd: root, stdio: ["ignore", "pipe", "inherit"] });
  const stop = () => void server.kill();
  process.on("exit", stop);
  const [output] = await Promise.race([once(server.stdout, "data"), once(server, "exit")]);
  const address = /http:\S+/.exec(String(output))?.[0];
  assert(address, `trial play has printed no address: ${output}`);
  return { address, stop };
}

/**
 * Points at a node of the playground, and presses one of its buttons.
 * @param {import("playwright-core").Page} page
 * @param {string} verb
 * @param {string} node
 */
export async function inject(page, verb, node) {
  await page.getByRole("button", { name: node, exact: true }).hover();
  await page.getByRole("button", { name: `${verb} ${node}` }).click();
}

/** Returns the links of a diagram that pass through a box. @param {import("playwright-core").Page} page */
export function linksThroughBoxes(page) {
  return page.evaluate(() => {
    const origin = document.querySelector(".diagram")?.getBoundingClientRect() ?? new DOMRect();
    const boxes = [...document.querySelectorAll(".diagram .node")].map((box) => box.getBoundingClientRect());
    const isInside = (/** @type {DOMPoint} */ { x, y }) =>
      boxes.some(
        ({ left, right, top, bottom }) =>
          origin.x + x > left + 2 && origin.x + x < right - 2 && origin.y + y > top + 2 && origin.y + y < bottom - 2,
      );
    const links = /** @type {SVGPathElement[]} */ ([...document.querySelectorAll(".links .target")]);
    if (links.length === 0) return ["there is no link"];
    const crossing = links.filter((link) =>
      Array.from({ length: link.getTotalLength() / 3 }, (_, step) => link.getPointAtLength(3 * step)).some(isInside),
    );
    return crossing.map((link) => link.parentElement?.querySelector("title")?.textContent);
  });
}

export function launch() {
  return chromium.launch({ executablePath: findBrowser(), args: QUIET });
}

/**
 * Runs axe with a light and a dark colour scheme, and returns its findings.
 * @param {import("playwright-core").Page} page
 */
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
  const found = ["chromium", "chromium-browser", "google-chrome"]
    .flatMap((name) => folders.map((place) => join(place, name)))
    .find((path) => existsSync(path));
  assert(found, "Chromium is not on PATH: install it, or set CHROMIUM to its path");
  return found;
}
