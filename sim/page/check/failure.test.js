// Tests the page of a failed `trial test` in a real browser.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { accessibilityViolations } from "./browser.js";
import { open, view } from "./pages.js";

/** @typedef {import("playwright-core").Page} Page */

/** A session in which instance 1 is killed after its commit at 15.4 s, and loses order-11. */
const LOSS = "sim/tests/stored/ef072fcf/billing-3.session";

/** @param {Page} page @param {string} name */
const press = (page, name) => page.getByRole("button", { name, exact: true }).click();

/** Returns the position and size of the first element that matches. @param {Page} page @param {string} selector */
async function boxOf(page, selector) {
  const box = await page.locator(selector).first().boundingBox();
  assert(box, `${selector} is not visible`);
  return box;
}

test("the page of a lost record opens on its sequence diagram, and shows the real owners", async () => {
  const page = await open(view(LOSS, "html"));
  assert.equal(await page.locator("h1").innerText(), "Failed test: order-11 never reached invoices");
  assert.doesNotMatch(await page.locator(".seq").innerText(), /`/);
  assert.match(await page.locator(".seq h2").innerText(), /order-11 never reached invoices/);
  assert.match(await page.locator(".clock").innerText(), /^15\.[45]/);
  assert.match(await page.locator(".seq-mistake").innerText(), /OffsetCommit request .* moved past order-11/);
  assert.match(await page.locator(".seq .is-mistake").innerText(), /OffsetCommit[^]*the mistake/);
  assert.match(await page.locator(".seq .is-fault", { hasText: "KILLED" }).innerText(), /instance 1/);
  assert.match(await page.locator(".seq-missing").innerText(), /no Produce request had order-11/);
  const [lane, arrow] = [
    await boxOf(page, ".seq-names b:text-is('instance 1')"),
    await boxOf(page, ".is-mistake .seq-arrow"),
  ];
  assert(Math.abs(lane.x + lane.width / 2 - arrow.x) < 2, "the commit starts at the lane of instance 1");
  assert.deepEqual(await accessibilityViolations(page), []);

  const fetch = page.locator("button.seq-row", { hasText: "Fetch" }).first();
  await fetch.click();
  assert.match(await page.locator(".clock").innerText(), /^15\.[23]/);
  await page.keyboard.press("ArrowRight");
  assert.equal(await page.locator(".seq [aria-current]:focus").count(), 1);
  assert.equal(await fetch.getAttribute("aria-current"), null);
  await page.keyboard.press("ArrowLeft");

  await press(page, "Groups");
  assert(await page.locator(".story").isVisible());
  assert.match(await page.locator('[data-track="orders-0"] > :last-child').innerText(), /^instance.1/);
  assert.doesNotMatch(await page.locator(".view").innerText(), /not subscribed/);
  await page.getByText("Key moment", { exact: true }).click();
  assert(await page.locator(".seq").isVisible());
  await page.close();
});

test("the service's output is text, lies between its rows, and is folded", async () => {
  const file = view(LOSS, "html");
  const html = readFileSync(file, "utf8");
  const json = /id="trace">(.*)<\/script>/.exec(html)?.[1] ?? "";
  /** @type {import("../run.js").Trace} */
  const trace = JSON.parse(json);
  assert(trace.failure);
  // The stored session has no output.
  const commit = trace.failure.rows.find((row) => row.is_mistake);
  assert(commit?.kind === "request");
  const text = `<img src=x onerror=document.title=1> ${"long ".repeat(50)}`;
  trace.failure.output = Array.from({ length: 20 }, () => ({ at: commit.at - 1, lane: commit.from, text }));
  writeFileSync(
    file,
    html.replace(json, () => JSON.stringify(trace).replaceAll("<", "\\u003c")),
  );

  const page = await open(file);
  const lines = page.locator(".seq-output p:visible");
  assert.equal(await page.locator("img").count(), 0);
  assert.equal(await lines.count(), 2);
  const [output, before, after] = [
    await boxOf(page, ".seq-output"),
    await boxOf(page, ".seq-arrow"),
    await boxOf(page, ".is-mistake .seq-arrow"),
  ];
  assert(
    before.y - 4 < output.y && output.y + output.height < after.y + 4,
    "the output lies between the fetch and the commit",
  );
  await press(page, "⋯ 18 more lines");
  assert.equal(await lines.count(), 20);
  await page.setViewportSize({ width: 390, height: 844 });
  assert(
    await page
      .locator(".state")
      .evaluate((state) => state.scrollWidth <= state.clientWidth && state.clientWidth <= 390),
  );
  await page.close();
});
