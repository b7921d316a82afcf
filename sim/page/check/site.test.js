// Tests the site in a real browser, served below a path prefix. `SITE` is its folder (default: target/site). Runs in
// the browser are compared with runs on the command line.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { extname, join, normalize } from "node:path";
import { after, before, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { Trial } from "../site/trial.js";
import { accessibilityViolations, inject, launch, root, trial } from "./browser.js";

/** @typedef {import("playwright-core").Page} Page */

const site = process.env["SITE"] ?? join(root, "target/site");
const LIVELOCK = "groups/cooperative-livelock";
/** @type {Record<string, string>} */
const TYPES = {
  ".html": "text/html",
  ".js": "text/javascript",
  ".css": "text/css",
  ".png": "image/png",
  ".gz": "application/gzip",
  ".txt": "text/plain",
};

/** @type {import("playwright-core").Browser} */
let browser;
/** The base URL of the site, which includes a path prefix. */
let address = "";

const server = createServer((request, response) => {
  const path = decodeURIComponent(new URL(request.url ?? "", "http://localhost").pathname);
  const file = join(site, normalize(path.replace("/some/where", "")), path.endsWith("/") ? "index.html" : "");
  try {
    const content = readFileSync(file);
    response.writeHead(200, { "content-type": TYPES[extname(file)] ?? "application/octet-stream" }).end(content);
  } catch {
    response.writeHead(404).end();
  }
});

before(async () => {
  await new Promise((resolve) => server.listen(0, "127.0.0.1", () => resolve(null)));
  const bound = server.address();
  assert(bound && typeof bound === "object");
  address = `http://127.0.0.1:${bound.port}/some/where/`;
  browser = await launch();
});

after(async () => {
  await browser?.close();
  server.close();
});

/** Opens a page. Any request outside the site, and any error, fails the test. @param {string} place */
async function open(place) {
  const page = await browser.newPage({ viewport: { width: 1400, height: 900 } });
  page.on("pageerror", (error) => assert.fail(error));
  page.on("console", (message) => assert.notEqual(message.type(), "error", message.text()));
  page.on("request", (request) =>
    assert(request.url().startsWith(address) || /^(blob|data):/.test(request.url()), `the page loads ${request.url()}`),
  );
  page.on("response", (response) => assert(response.ok(), `${response.status()} ${response.url()}`));
  await page.goto(address + place);
  return page;
}

/**
 * Opens the editor, by its own address or by a link of an earlier version, and waits until it is ready.
 * @param {string} place
 */
async function play(place) {
  const page = await open(`play/${place}`);
  await page.getByRole("button", { name: "Run", exact: true }).waitFor();
  return page;
}

/** Presses Run, and waits for the hash of the run. @param {Page} page */
async function run(page) {
  await page.getByRole("button", { name: "Run", exact: true }).click();
  return page.locator(".hash").first().innerText({ timeout: 60_000 });
}

/** Returns the hash of a run on the command line. @param {string} file @param {string[]} more */
const hashOf = (file, ...more) => JSON.parse(trial("run", file, "--format", "json", ...more)).hash;

/** @param {Page} page @param {string} text */
async function write(page, text) {
  await page.locator(".cm-content").click();
  await page.keyboard.press("Control+a");
  await page.keyboard.insertText(text);
}

test("the WebAssembly module produces the same hashes as the command line", () => {
  const module = new WebAssembly.Module(gunzipSync(readFileSync(join(site, "play/trial.wasm.gz"))));
  const own = new Trial(module, () => true);
  for (const [name, era] of [
    ["truncation/high-watermark", "0.10.2"],
    ["quorum/quick-restart-after-kill", "4.1"],
    ["producer/compression", "2.8.0"],
  ]) {
    const { answer: text } = own.ask({ do: "story", name });
    const { answer } = own.ask({ do: "run", subject: { name, text, era, seed: "7" } });
    assert.equal(answer.came.hash, hashOf(name, "--era", era, "--seed", "7"), name);
  }
});

test("the cooperative livelock in two releases, as on the command line", async () => {
  const page = await play(`#story=${LIVELOCK}&era=2.5.0`);
  assert.equal(await run(page), hashOf(LIVELOCK, "--era", "2.5.0"));
  await page.getByLabel("Kafka").selectOption("2.6.1");
  await page.getByRole("button", { name: "Run", exact: true }).click();
  await page.getByText("Kafka 2.6.1, seed").waitFor({ timeout: 60_000 });
  assert.equal(await page.locator(".hash").innerText(), hashOf(LIVELOCK, "--era", "2.6.1"));
  // The iframe shows the run on the page that `trial view` writes.
  const view = page.frameLocator("iframe");
  await view.getByRole("button", { name: "Skip the questions" }).click();
  assert((await view.locator(".rows > li").count()) > 5);
  await page.close();
});

test("an edited scenario runs, and a mistake is marked where it is", async () => {
  const page = await play("edit.html");
  const text = readFileSync(join(root, "scenarios/truncation/high-watermark.json"), "utf8");
  const evil = "<img src=x onerror=alert(1)></script><b>";
  await write(page, JSON.stringify({ ...JSON.parse(text), title: evil }));
  await run(page);
  const view = page.frameLocator("iframe");
  assert.equal(await view.locator("h1").innerText(), evil);
  assert.equal(await view.locator("img").count(), 0);
  await write(page, text.replace('"brokers"', '"borkers"'));
  await page.locator(".cm-lintRange-error").waitFor();
  assert.equal(await page.locator(".cm-lintRange-error").innerText(), '"borkers"');
  await page.getByRole("button", { name: "Run", exact: true }).click();
  assert.match(await page.locator(".problems").innerText(), /there is no key borkers[^]*did you mean brokers/);
  await page.close();
});

test("a link contains a scenario, and opening it runs nothing", async () => {
  const page = await play("#story=truncation/high-watermark&era=0.11.0.3&set=acks%3D1&beside=0.10.2&profile=network");
  await page.locator(".cm-content").click();
  await page.keyboard.press("Control+End");
  await page.keyboard.insertText("\n");
  await page.getByRole("button", { name: "Link" }).click();
  await page.waitForURL(/#name=/);
  const other = await play(new URL(page.url()).hash);
  await other.getByText("Nothing runs until you press Run").waitFor();
  assert.equal(await other.getByLabel("Kafka").inputValue(), "0.11.0.3");
  assert.equal(await other.getByRole("button", { name: "acks=1" }).count(), 1);
  assert.deepEqual(
    [await other.getByLabel("Beside").inputValue(), await other.getByLabel("Profile").inputValue()],
    ["0.10.2", "network"],
  );
  await other.waitForTimeout(500);
  assert.equal(await other.locator("iframe, .hash").count(), 0);
  assert.equal(await run(other), await run(page));
  await Promise.all([other.close(), page.close()]);
});

test("an endless run can be stopped, and the page still works", async () => {
  const page = await play("edit.html");
  const endless = {
    title: "Endless",
    cluster: { brokers: 9, topics: { orders: { partitions: 30, "replication-factor": 3 } } },
    steps: [{ run_for: "24h" }],
    verdicts: { 2.8: "holds" },
  };
  await write(page, JSON.stringify(endless));
  await page.getByRole("button", { name: "Run", exact: true }).click();
  await page.waitForTimeout(300);
  await page.getByRole("button", { name: "Stop" }).click();
  await page.getByRole("status").filter({ hasText: "stopped" }).waitFor();
  await page.getByLabel("Scenario", { exact: true }).first().selectOption("truncation/high-watermark");
  await page.getByText("Press Run to run the scenario").waitFor();
  assert.match(await run(page), /^[0-9a-f]{16}$/);
  await page.close();
});

test("a scenario runs in every release and can be shrunk", async () => {
  const page = await play("#story=truncation/high-watermark");
  await page.getByRole("button", { name: "Every release" }).click();
  await page.getByText(/^\d+ runs$/).waitFor({ timeout: 60_000 });
  const [bad, good] = [page.locator("tr.bad"), page.locator("tr.good")];
  assert.match(await bad.innerText(), /loses m2/);
  assert.match(await good.innerText(), /no promise was broken/);
  await good.getByRole("button").last().click();
  await page.locator(".hash").waitFor({ timeout: 60_000 });
  await page.getByLabel("Kafka").selectOption("");
  await page.getByRole("button", { name: "Shrink" }).click();
  await page.getByText(/shrunk to \d+ steps from \d+/).waitFor({ timeout: 120_000 });
  assert.match(await run(page), /^[0-9a-f]{16}$/);
  await page.close();
});

test("two releases side by side, on the page that trial view writes", async () => {
  const page = await play("#story=truncation/high-watermark");
  await page.getByLabel("Kafka").selectOption("0.10.2.2");
  await page.getByLabel("Beside").fill("0.11.0");
  assert.equal(await run(page), hashOf("truncation/high-watermark", "--era", "0.10.2.2"));
  assert.equal(await page.locator(".hash").last().innerText(), hashOf("truncation/high-watermark", "--era", "0.11.0"));
  const view = page.frameLocator("iframe");
  await view.getByRole("button", { name: "Skip the questions" }).click();
  await view.getByRole("button", { name: "Last event (End)" }).click();
  const table = await view.locator(".parting").innerText();
  assert(table.includes("Kafka 0.10.2.2") && table.includes("Kafka 0.11.0.3"), table);
  await page.getByLabel("Beside").fill("0.11.7");
  await page.getByRole("button", { name: "Run", exact: true }).click();
  assert.match(await page.locator(".problems").innerText(), /0\.11\.7/);
  await page.close();
});

test("random failures use the selected profile, if the release supports it", async () => {
  const page = await play("#story=truncation/high-watermark");
  const search = page.getByRole("button", { name: "random failures" });
  await page.getByLabel("Profile").selectOption("elections");
  await search.click();
  await page.getByText(/^Kafka .*, profile elections$/).waitFor({ timeout: 60_000 });
  await page.locator(".groups tbody tr").first().waitFor({ timeout: 60_000 });
  await page.getByRole("button", { name: "Stop" }).click();
  await page.getByLabel("Profile").selectOption("quorum");
  await search.click();
  assert.match(
    await page.locator(".problems").innerText(),
    /has no KRaft controller quorum, which the profile quorum needs/,
  );
  await page.close();
});

test("a cell of the matrix opens its scenario in that release", async () => {
  const page = await open("reference/matrix.html");
  await page.getByTitle(/^truncation\/high-watermark in 0\.10\.2/).click();
  await page.getByRole("button", { name: "Run", exact: true }).waitFor();
  assert.match(await page.getByLabel("Kafka").inputValue(), /^0\.10\.2/);
  await page.close();
});

test("a click kills a leader, and the saved scenario has the same hash on the command line", async () => {
  const page = await play("#story=tour/hands-on");
  await page.getByRole("button", { name: "Hands on" }).click();
  await page.locator(".diagram .cell").first().waitFor({ timeout: 60_000 });
  await inject(page, "Kill", "broker-0");
  await page.locator(".card", { hasText: "keeps the session of broker-0" }).waitFor({ timeout: 60_000 });
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Save" }).click(),
  ]);
  assert.match(await page.locator(".notice").innerText(), new RegExp(hashOf(await download.path())));
  assert.deepEqual(await accessibilityViolations(page), []);
  await page.close();
});

test("the manual leads to a lesson, and the lesson to its challenge", async () => {
  const page = await open("tour.html");
  await page.emulateMedia({ reducedMotion: "reduce" });
  await page.locator("main table a").first().click();
  await page.getByText("Lesson 1 of 15").waitFor();
  while (!(await page.getByText("Your turn").isVisible())) await page.keyboard.press("ArrowRight");
  await page.getByRole("button", { name: "Start the challenge" }).click();
  await page.getByText("Challenge 1").waitFor({ timeout: 60_000 });
  await page.getByRole("link", { name: "Course" }).click();
  await page.getByRole("link", { name: "Continue with lesson 1" }).waitFor();
  await page.close();
});
