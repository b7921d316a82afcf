// Tests `trial play` in a real browser, against the real command.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { accessibilityViolations, changeLink, inject, launch, linksThroughBoxes } from "./browser.js";
import { root, seek, serve, trial } from "./browser.js";

/** @typedef {import("playwright-core").Page} Page */

const folder = mkdtempSync(join(tmpdir(), "trial-play-"));
/** @type {import("playwright-core").Browser} */
let browser;
/** @type {Awaited<ReturnType<typeof serve>>} */
let server;

before(async () => {
  [browser, server] = await Promise.all([launch(), serve()]);
});

after(async () => {
  await browser?.close();
  server?.stop();
  rmSync(folder, { recursive: true });
});

/**
 * Opens a page. Any request to another server, and any error, fails the test.
 * @param {string} address
 * @param {import("playwright-core").BrowserContextOptions} options
 */
async function open(address, options = {}) {
  const page = await browser.newPage({ viewport: { width: 1400, height: 900 }, ...options });
  const { origin } = new URL(address);
  page.on("pageerror", (error) => assert.fail(error));
  page.on("request", (sent) =>
    assert(new URL(sent.url()).origin === origin || sent.url().startsWith("data:"), `the page loads ${sent.url()}`),
  );
  await page.goto(address);
  return page;
}

/**
 * Opens the playground, and waits for its cluster.
 * @param {string} fragment
 * @param {import("playwright-core").BrowserContextOptions} options
 */
async function play(fragment = "", options = {}) {
  const page = await open(`${server.address}play/${fragment}`, options);
  await page.locator(".node").first().waitFor();
  return page;
}

/** Presses Save, and returns the path of the file. @param {Page} page */
async function save(page) {
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "Save" }).click(),
  ]);
  const file = join(folder, "session.json");
  await download.saveAs(file);
  return file;
}

/** Returns the kinds of message that travel during a time. @param {Page} page @param {number} millis */
function travellingKinds(page, millis) {
  return page.evaluate(async (millis) => {
    const kinds = new Set();
    const note = () => document.querySelectorAll(".packet .sign").forEach((sign) => kinds.add(sign.classList[1]));
    new MutationObserver(note).observe(document.body, { childList: true, subtree: true });
    // A slow machine draws fewer frames, so the wait is for the page's own clock.
    const clock = () => parseFloat(document.querySelector(".clock")?.textContent ?? "");
    const until = clock() + millis / 1000;
    while (clock() < until) await new Promise(requestAnimationFrame);
    return [...kinds];
  }, millis);
}

test("a click kills the leader, a switch plays that again, and the saved file has the same run", async () => {
  const page = await open(server.address);
  await page.locator(".copy.leader .cell").first().waitFor();
  const controls = page.locator(":is(a, button, select, input, summary):not(.diagram *):visible");
  assert((await controls.count()) <= 8, String(await controls.allInnerTexts()));
  const kinds = await travellingKinds(page, 2100);
  assert.deepEqual(
    ["writes", "records", "fetches", "acknowledgements", "heartbeats"].filter((kind) => !kinds.includes(kind)),
    [],
  );

  await inject(page, "Kill", "broker-0");
  await page
    .locator(".sentence", {
      hasText: /Writes to orders-\d wait: controller-\d+ keeps the session of broker-0, because broker-0 is down/,
    })
    .waitFor();
  assert.match(await page.getByRole("timer").innerText(), /broker\.session\.timeout\.ms = 9 s/);
  await page.locator(".faster").waitFor();
  await page.locator(".sentence", { hasText: "has elected broker-1 as the leader of orders-0" }).waitFor();
  await page.locator(".card", { hasText: / waited/ }).waitFor();
  const card = await page.locator(".card").innerText();
  const [, seconds] =
    /kill broker-0[^]*?A write to orders-0 waited (\d+\.\d s)[^]*broker\.session\.timeout\.ms=9000/.exec(card) ?? [];
  assert(seconds, card);
  const why = trial("why", await save(page), "--failure", "write-wait");
  assert(card.includes(/a write of producer-1 to orders-\d waited (\d+\.\d s)/.exec(why)?.[1] ?? why), card);
  assert.match(await page.locator(".notice").innerText(), /trial why session.json --failure write-wait/);

  // The page asks for a longer run as its clock goes on, so the hash to compare is that of the last run before Save.
  const hashes = await page.evaluateHandle(() => {
    /** @type {string[]} */
    const seen = [];
    const parse = JSON.parse;
    JSON.parse = (text) => {
      const value = parse(text);
      if (value?.progress?.trace) seen.push(value.progress.trace.head.hash);
      return value;
    };
    return seen;
  });
  await page.getByLabel("Kafka release").selectOption("2.8.2");
  await page.getByLabel("acks").selectOption("1");
  await page.locator(".comparison", { hasText: /acksall1/ }).waitFor();
  await page.getByRole("button", { name: "Freeze" }).click();
  const result = JSON.parse(trial("run", await save(page), "--format", "json"));
  assert.deepEqual([result.era, result.as_expected, result.hash], ["2.8.2", true, (await hashes.jsonValue()).at(-1)]);
  assert.match(await page.locator(".notice").innerText(), new RegExp(result.hash));
  await page.close();
});

test("the keyboard cuts links and kills, a card names the lost records, and a fault in the past replaces later ones", async () => {
  const page = await play("#open=challenges/05-acks", { reducedMotion: "reduce" });
  assert.deepEqual(await travellingKinds(page, 1100), []);
  await seek(page, 2);
  await page.getByRole("button", { name: "Play" }).click();
  await page.getByRole("button", { name: "Freeze" }).click();
  await seek(page, 2);
  const press = async (/** @type {string[]} */ ...keys) => {
    for (const key of keys) await page.keyboard.press(key);
  };
  const isReady = () => page.locator(".actions [aria-disabled=false]").first().waitFor();
  await page.getByRole("button", { name: "broker-0", exact: true }).press("Enter");
  await press("Tab", "Tab", "ArrowDown", "Tab", "Enter");
  await page.getByRole("button", { name: "Heal the link between broker-0 and broker-1" }).waitFor();
  await isReady();
  await press("Shift+Tab", "ArrowDown", "Tab", "Enter");
  await page.getByRole("button", { name: "Heal the link between broker-0 and broker-2" }).waitFor();
  await isReady();
  await seek(page, 5);
  await page.getByRole("button", { name: "broker-0", exact: true }).press("Enter");
  await press("Tab", "Enter");
  await page.locator(".is-down").waitFor();
  // The loss stays on the card of the leader's crash, although another step precedes it.
  await seek(page, 7);
  await changeLink(page, "Heal", "broker-0", "broker-1");
  await seek(page, 20);
  await page.getByText("Solved.").waitFor();
  const crash = page.locator(".card", { has: page.locator("h3", { hasText: "kill broker-0" }) });
  await crash.locator(".cost.lost").waitFor();
  assert.deepEqual(await crash.locator(".lost .cell").allInnerTexts(), ["#3", "#4", "#5"]);
  await page.getByLabel("acks").selectOption("all");
  assert.match(await page.locator(".comparison").innerText(), /Records lost\s+3\s+#3\.\.#5 of orders-0\s+none/);

  await seek(page, 20);
  assert.doesNotMatch(await page.locator("body").innerText(), /`/);
  assert.deepEqual(await accessibilityViolations(page), []);
  await page.setViewportSize({ width: 390, height: 844 });
  await page.getByRole("button", { name: "broker-2", exact: true }).click();
  assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), 390);
  assert.deepEqual(await linksThroughBoxes(page), []);
  assert.deepEqual(await accessibilityViolations(page), []);

  await seek(page, 1);
  assert.equal(await page.locator(".is-down, .card").count(), 0);
  await inject(page, "Kill", "broker-2");
  await page.locator(".is-down").waitFor();
  assert.deepEqual(
    JSON.parse(readFileSync(await save(page), "utf8")).steps.flatMap(
      (/** @type {any} */ step) => step.kill ?? step.cut ?? [],
    ),
    ["broker-2"],
  );
  await page.reload();
  await page.locator(".card", { hasText: "kill broker-2" }).waitFor();
  await page.close();
});

test("a user's file opens on the partition that suffered, in the playground and in its details", async () => {
  const title = "<img src=x onerror=alert(1)> `racks`";
  const brokers = Object.fromEntries([0, 1, 2, 3, 4, 5].map((id) => [`broker-${id}`, { "broker.rack": `r${id % 3}` }]));
  const topics = {
    orders: {
      assignment: [
        [0, 1, 2],
        [1, 2, 0],
        [2, 0, 1],
        [4, 5, 3],
        [0, 2, 1],
      ],
    },
  };
  const steps = [
    { workload: { to: [0, 1, 2, 3, 4].map((number) => `orders-${number}`), every: "200ms", for: "40s" } },
    { run_for: "10s" },
    { kill: "broker-4" },
    { run_for: "15s" },
    { restart: "broker-4" },
    { run_for: "10s" },
  ];
  const file = join(folder, "own.json");
  writeFileSync(file, JSON.stringify({ title, cluster: { brokers, topics }, steps, verdicts: { 4.4: "holds" } }));
  const own = await serve(file);
  const page = await open(own.address);
  await page.locator('.copy[data-partition="orders-3"]').first().waitFor();
  assert.equal(await page.locator("h1").innerText(), "<img src=x onerror=alert(1)> racks");
  await page.getByRole("button", { name: "Freeze" }).click();
  for (const width of [390, 900, 1400]) {
    await page.setViewportSize({ width, height: 900 });
    await page.evaluate(() => new Promise(requestAnimationFrame));
    assert.deepEqual(await linksThroughBoxes(page), [], `${width} px`);
  }
  await page.getByRole("button", { name: "Details" }).click();
  const details = page.frameLocator("iframe");
  assert.equal(await details.getByLabel("Partition", { exact: true }).inputValue(), "orders-3");
  assert.equal(await details.locator(".tabs [aria-pressed=true]").innerText(), "Cluster");
  assert.equal((await page.getByRole("slider").count()) + (await details.getByRole("slider").count()), 1);

  await page.getByRole("link", { name: "Open it in the editor" }).click();
  await page.getByRole("button", { name: "Run", exact: true }).click();
  assert.match(await page.locator(".hash").innerText(), /^[0-9a-f]{16}$/);
  await page.getByRole("textbox", { name: "Scenario" }).fill('{ "titel": "" }');
  await page.getByText("there is no key titel").waitFor();
  assert.deepEqual(await accessibilityViolations(page), []);
  await page.close();
  own.stop();
});

test("the course leads through each lesson to its challenge, and a slide draws the messages that it is about", async () => {
  const page = await open(`${server.address}play/course.html`, { reducedMotion: "reduce" });
  await page.getByRole("link", { name: "Start the first lesson" }).waitFor();
  assert.deepEqual(await accessibilityViolations(page), []);
  const lessons = await page
    .locator(".lessons li > a")
    .evaluateAll((links) => links.map((link) => /** @type {HTMLAnchorElement} */ (link).href));
  assert.equal(lessons.length, 15);
  for (const [index, address] of lessons.entries()) {
    await page.goto(address);
    if (index === 0) assert.deepEqual(await accessibilityViolations(page), []);
    let drawsMessages = false;
    for (const { say, ask, answer, introduce } of JSON.parse(
      readFileSync(join(root, address.replace(/.*(tour\/.*)\.html/, "scenarios/$1.json")), "utf8"),
    ).steps) {
      drawsMessages ||= String(introduce).includes("latest-");
      const text = ask ? `Question: ${ask}` : (say ?? answer);
      if (!text) continue;
      assert.equal(await page.locator(".caption").innerText(), text);
      assert.equal((await page.locator(".packet:visible").count()) > 0, drawsMessages, text);
      if (text.startsWith("Every 2 s"))
        assert.deepEqual(await page.locator(".packet").allInnerTexts(), Array(3).fill("heartbeat"));
      drawsMessages = false;
      await page.keyboard.press("ArrowRight");
    }
    await page.getByText(`Challenge ${index + 1}`).waitFor();
  }
  await page.close();
});

test("trial view writes the whole tour as one file", async () => {
  const file = join(folder, "tour.html");
  trial("view", "tour", "-o", file);
  const page = await open(pathToFileURL(file).href, { reducedMotion: "reduce" });
  await page.getByText("Contents").click();
  await page.getByRole("link", { name: "The controller replaces a failed leader" }).click();
  await page.getByText("Lesson 4 of 15").waitFor();
  while (!(await page.getByText("trial play challenges/04-failover").isVisible()))
    await page.keyboard.press("ArrowRight");
  await page.getByRole("button", { name: "Next lesson" }).click();
  await page.getByText("Lesson 5 of 15, screen 1").waitFor();
  await page.close();
});

/** Returns the status of a request to the server. @param {string} path @param {Record<string, string>} headers */
function statusOf(path, headers = {}, method = "GET") {
  const { hostname, port } = new URL(server.address);
  return new Promise((resolve, reject) =>
    request({ hostname, port, path, method, headers }, (response) => resolve(response.resume().statusCode))
      .on("error", reject)
      .end(),
  );
}

test("the server refuses other hosts and origins, and serves no file from the disk", async () => {
  assert.equal(new URL(server.address).hostname, "127.0.0.1");
  assert.equal(await statusOf("/play/"), 200);
  assert.equal(await statusOf("/play/", { host: "other.example" }), 403);
  assert.equal(
    await statusOf("/play/ask", { origin: "http://other.example", "content-type": "application/json" }, "POST"),
    403,
  );
  assert.equal(await statusOf("/play/ask", { "content-type": "text/plain" }, "POST"), 415);
  for (const path of ["/README.md", "/play/../../Cargo.toml", "/scenarios/tour/hands-on.json"])
    assert.equal(await statusOf(path), 404, path);
  assert.throws(() => trial("play", "--no-open", "--port", new URL(server.address).port), {
    status: 2,
    stderr: /cannot listen on 127\.0\.0\.1/,
  });
  assert.throws(() => trial("play", "--no-open", join(folder, "missing.json")), { status: 2 });
});

test("the network's faults are offered outside a challenge, and the diagram shows them", async () => {
  const page = await play("#open=tour/11-keys", { reducedMotion: "reduce" });
  await seek(page, 0);
  await inject(page, "Kill", "broker-1");
  await page.getByText("Network faults").click();
  await page.getByLabel("A cut link").selectOption("answers with resets");
  await changeLink(page, "Cut", "broker-0", "broker-2");
  await page.locator(".link-labels", { hasText: "resets" }).waitFor();
  await inject(page, "Restart with a new address:", "broker-1");
  await page.locator(".badge", { hasText: "new address" }).waitFor();
  assert.deepEqual(await accessibilityViolations(page), []);
  await page.close();
  const challenge = await play("#open=challenges/05-acks");
  await seek(challenge, 2);
  await changeLink(challenge, "Cut", "broker-0", "broker-1");
  await challenge.getByRole("button", { name: "Save" }).waitFor();
  assert(await challenge.getByText("Network faults").isHidden());
  await challenge.close();
});
