// Locates the browsers and the `trial` binary for all browser tests. `TRIAL`, `CHROMIUM` and `FIREFOX` override them.

import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import axe from "axe-core";
import { chromium, firefox } from "playwright-core";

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

/** The names under which each browser is installed. */
const PROGRAMS = { CHROMIUM: ["chromium", "chromium-browser", "google-chrome"], FIREFOX: ["firefox-esr", "firefox"] };

/** Runs `trial` and returns its standard output. @param {string[]} words */
export const trial = (...words) =>
  execFileSync(command, words, { cwd: root, encoding: "utf8", stdio: "pipe", maxBuffer: 1 << 28 });

/**
 * Starts `trial play` on a free port, and returns its address and a function that stops it.
 * @param {string[]} words
 */
export const serve = (...words) => serveAsGiven("--port", "0", ...words);

/** Does what `serve` does, with only the given arguments. @param {string[]} words */
export async function serveAsGiven(...words) {
  const server = spawn(command, ["play", "--no-open", ...words], { cwd: root, stdio: ["ignore", "pipe", "inherit"] });
  const kill = () => server.kill();
  process.on("exit", kill);
  const stop = async () => {
    process.off("exit", kill);
    if (kill()) await once(server, "exit");
  };
  const [output] = await Promise.race([once(server.stdout, "data"), once(server, "exit")]);
  const address = /http:\S+/.exec(String(output))?.[0];
  assert(address, `trial play has printed no address: ${output}`);
  return { address, stop };
}

/**
 * Selects a node of the playground, and presses one of its buttons.
 * @param {import("playwright-core").Page} page
 * @param {string} verb
 * @param {string} node
 */
export async function inject(page, verb, node) {
  await page.getByRole("button", { name: node, exact: true }).click();
  await page.getByRole("button", { name: `${verb} ${node}`, exact: true }).click();
  await page.locator(".actions [aria-disabled=false]").first().waitFor();
}

/**
 * Selects a link of the playground, and cuts or heals it.
 * @param {import("playwright-core").Page} page
 * @param {"Cut" | "Heal"} verb
 * @param {string} node
 * @param {string} peer
 */
export async function changeLink(page, verb, node, peer) {
  await page.getByRole("button", { name: node, exact: true }).click();
  await page.getByLabel("Link to").selectOption(peer);
  await page.getByRole("button", { name: `${verb} the link between ${node} and ${peer}` }).click();
  await page.locator(".actions [aria-disabled=false]").first().waitFor();
}

/**
 * Moves the time axis to some seconds after its start, which stops the clock. The run grows on the way.
 * @param {import("playwright-core").Page} page
 * @param {number} seconds
 */
export async function seek(page, seconds) {
  const slider = page.getByRole("slider");
  for (let most; (most = Number(await slider.getAttribute("max"))) < 2 * seconds;) {
    await slider.fill(String(most));
    await page.locator(`[type=range]:not([max="${most}"])`).waitFor();
  }
  await slider.fill(String(2 * seconds));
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

/** @param {keyof typeof PROGRAMS} name */
export function launch(name = "CHROMIUM") {
  const executablePath = findBrowser(name);
  // This channel drives an unpatched Firefox, through WebDriver BiDi. package.json stays at Playwright 1.64, because
  // later ones send a command that Debian's Firefox 153 lacks.
  if (name === "FIREFOX") return firefox.launch({ executablePath, channel: "moz-firefox" });
  return chromium.launch({ executablePath, args: QUIET });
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

/** @param {keyof typeof PROGRAMS} browser */
function findBrowser(browser) {
  const given = process.env[browser];
  if (given) return given;
  const folders = (process.env["PATH"] ?? "").split(delimiter);
  const found = PROGRAMS[browser]
    .flatMap((name) => folders.map((place) => join(place, name)))
    .find((path) => existsSync(path));
  assert(found, `${PROGRAMS[browser][0]} is not on PATH: install it, or set ${browser} to its path`);
  return found;
}
