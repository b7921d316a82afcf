// Tests the page of a run in a real browser: at random events, the page must show the state that the trace records.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { root } from "./browser.js";
import { folder, open, view } from "./pages.js";

/** @typedef {import("playwright-core").Page} Page */
/** @typedef {import("../run.js").Trace} Trace */

/** The scenarios to test, from different subjects. */
const STORIES = [
  "truncation/high-watermark",
  "quorum/quick-restart-after-kill",
  "groups/cooperative",
  "replication/min-isr",
  "durability/page-cache",
];
/** The number of events to compare in each scenario. */
const MOMENTS = 12;

/** Returns a seeded pseudo-random number generator. */
function chance(seed = 1) {
  return (/** @type {number} */ below) => {
    seed = (seed * 48271) % 2147483647;
    return seed % below;
  };
}

/**
 * Returns the replica states after an event. It reads the trace as docs/internals/trace.md specifies, without the
 * page's code.
 * @param {Trace} trace
 * @param {number} event
 */
function expectedReplicas(trace, event) {
  /** @type {<T>(changes: [number, T][]) => T | undefined} */
  const is = (changes) => changes.filter(([from]) => from <= event).at(-1)?.[1];
  const partition = trace.partitions[0];
  const agreed = is(partition.agreed);
  const drawn = partition.replicas.filter(
    ({ node, log }) =>
      agreed?.assigned.includes(node) ||
      log.some(([from, until]) => from <= event && (until === null || until > event)),
  );
  const replicas = drawn.map(({ node, part, log }) => {
    const { name, life } = trace.nodes[node];
    const runs = is(life);
    const there = log
      .filter(([from, until]) => from <= event && (until === null || until > event))
      .sort((one, other) => one[2] - other[2]);
    const cells = there.slice(-8).map(([, , , , epoch, text]) => (epoch < 0 ? text : `${text}${epoch}`));
    const own = is(part)?.[0] ?? "neither";
    return {
      name,
      part: runs === "up" ? own : runs === "paused" ? "paused" : own === "unknown" ? own : "down",
      inSync: agreed?.isr.includes(node),
      cells: own === "unknown" ? [] : cells,
    };
  });
  return replicas.sort((one, other) => one.name.localeCompare(other.name));
}

/** @param {Page} page @param {string} partition */
function shown(page, partition) {
  return page.evaluate((name) => {
    const rows = [...document.querySelectorAll(`.diagram .copy[data-partition="${name}"]`)].map((row) => ({
      name: row.getAttribute("data-node") ?? "",
      part: row.getAttribute("data-part"),
      inSync: row.querySelector(".in") !== null,
      cells: [...row.querySelectorAll(".cell:not(.gone)")].map((cell) => cell.textContent),
    }));
    return {
      event: Number(document.querySelector(".state")?.getAttribute("data-event")),
      replicas: rows.sort((one, other) => one.name.localeCompare(other.name)),
    };
  }, partition);
}

for (const story of STORIES) {
  test(`${story}: leader, ISR and logs match the trace`, async () => {
    /** @type {Trace} */
    const trace = JSON.parse(readFileSync(view(story, "trace"), "utf8"));
    const page = await open(view(story, "html"));
    const skip = page.getByRole("button", { name: "Skip the questions" });
    if (await skip.isVisible()) await skip.click();
    await page.getByRole("button", { name: "Cluster", exact: true }).click();
    if (trace.partitions.length > 1)
      await page.getByLabel("Partition", { exact: true }).selectOption(trace.partitions[0].name);
    const rows = await page.locator(".rows > li").count();
    assert(rows > 5, `${rows} rows`);
    const next = chance();
    const compared = new Set();
    for (let moment = 0; moment < MOMENTS; moment++) {
      await page.evaluate((event) => (location.hash = `#${event}`), next(trace.times.length));
      const { event, replicas } = await shown(page, trace.partitions[0].name);
      compared.add(event);
      assert.deepEqual(replicas, expectedReplicas(trace, event), `after event ${event}`);
    }
    assert(compared.size > MOMENTS / 3, `only ${compared.size} distinct events were compared`);
    await page.close();
  });
}

test("the f key reaches the violation, and the page lists its causes", async () => {
  const page = await open(view(STORIES[0], "html"));
  const skip = page.getByRole("button", { name: "Skip the questions" });
  if (await skip.isVisible()) await skip.click();
  await page.keyboard.press("Home");
  const now = page.locator("[aria-current=step]");
  for (let steps = 0; steps < 20 && !/VIOLATED/.test(await now.innerText()); steps++) await page.keyboard.press("f");
  assert.match(await now.innerText(), /VIOLATED/);
  const causes = page.locator(".why li");
  assert((await causes.count()) > 2);
  await causes.first().getByRole("button").click();
  assert.doesNotMatch(await now.innerText(), /VIOLATED/);
  // The URL identifies the selected event, so another page opens at the same event.
  const other = await open(view(STORIES[0], "html"), new URL(page.url()).hash);
  assert.equal(await other.locator("[aria-current=step]").innerText(), await now.innerText());
  await other.close();
  await page.close();
});

test("a question stops the page until it is answered", async () => {
  const page = await open(view(STORIES[1], "html"));
  await page.keyboard.press("End");
  const now = page.locator("[aria-current=step]");
  assert.match(await now.innerText(), /How long is orders-0 without a leader/);
  assert.equal(await page.getByText("as without a restart").count(), 0);
  await page.getByLabel("Your guess").fill("two seconds");
  await page.getByRole("button", { name: "Continue" }).click();
  assert.equal(await page.getByText("Your guess: two seconds").count(), 1);
  await page.keyboard.press("End");
  assert.equal(await page.locator(".answers").count(), 1);
  await page.close();
});

test("a run with described machines has a chart for each broker, with the extremes of the trace", async () => {
  /** @type {Trace} */
  const trace = JSON.parse(readFileSync(view("load/handler-threads", "trace"), "utf8"));
  const points = trace.charts?.metrics.find(({ name }) => name === "RequestQueueSize")?.points["broker-0"]?.map(Number);
  assert(points && Math.max(...points) > 1);
  const page = await open(view("load/handler-threads", "html"));
  const row = page.locator('[data-chart="RequestQueueSize"] [data-process="broker-0"]');
  assert.deepEqual((await row.locator("td").allInnerTexts()).slice(2).map(Number), [
    Math.min(...points),
    Math.max(...points),
  ]);
  assert.equal((await row.locator("path:not(.selected)").getAttribute("d"))?.match(/H/g)?.length, points.length);
  await page.close();
});

test("user input is shown as text, not as markup", async () => {
  const scenario = JSON.parse(readFileSync(join(root, "scenarios", `${STORIES[0]}.json`), "utf8"));
  const evil = "<img src=x onerror=document.title=1></script><b>";
  scenario.title = evil;
  scenario.steps.unshift({ say: evil });
  const file = join(folder, "evil.json");
  writeFileSync(file, JSON.stringify(scenario));
  const page = await open(view(file, "html"));
  assert.equal(await page.locator("h1").innerText(), evil);
  assert.equal(await page.locator("img, b b").count(), 0);
  assert.equal(await page.title(), evil);
  await page.close();
});

test("the page fits a phone in landscape and portrait, and a large screen", async () => {
  const page = await open(view(STORIES[0], "html"));
  for (const [width, height] of [
    [844, 390],
    [390, 844],
    [1920, 1080],
  ]) {
    await page.setViewportSize({ width, height });
    const wide = await page.evaluate(() => document.documentElement.scrollWidth);
    assert(wide <= width, `${wide} of ${width} px`);
    for (const part of [".state", ".timeline"]) {
      const box = await page.locator(part).boundingBox();
      assert(box && box.height > 120 && box.width > 250, `${part} at ${width} px: ${JSON.stringify(box)}`);
    }
  }
  await page.close();
});
