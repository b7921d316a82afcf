// Tests what a class relies on in `trial play`: true cards, verdicts, kept progress, and controls on any screen.
// `TRIAL_FULL=1` runs each test in Chromium and Firefox, at each width. Otherwise, it runs in Chromium on a phone.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { changeLink, inject, launch, root, seek, serve, serveAsGiven, trial } from "./browser.js";

/** @typedef {import("playwright-core").Page} Page */

const isFull = Boolean(process.env["TRIAL_FULL"]);
/** @type {("CHROMIUM" | "FIREFOX")[]} */
const BROWSERS = isFull ? ["CHROMIUM", "FIREFOX"] : ["CHROMIUM"];
const SCREENS = [
  { width: 390, height: 844 },
  { width: 1024, height: 768 },
  { width: 1280, height: 800 },
].slice(0, isFull ? undefined : 1);

const folder = mkdtempSync(join(tmpdir(), "trial-class-"));
const large = join(folder, "large.json");
trial("new", large, "--brokers", "9", "--partitions", "48");
const failure = join(folder, "failure.html");
trial("view", "era=2.8.0", "profile=elections", "seed=23", "-o", failure);
const [server, largeServer] = await Promise.all([serve(), serve(large)]);
after(async () => {
  await Promise.all([server.stop(), largeServer.stop()]);
  rmSync(folder, { recursive: true });
});

/**
 * Returns the address of a session.
 * @param {string} name a built-in scenario
 * @param {[seconds: number, step: object][]} moves
 */
function addressOf(name, moves) {
  const lasts = ((moves.at(-1)?.[0] ?? 0) + 30) * 1e6;
  const session = { moves: moves.map(([seconds, step]) => ({ after_us: seconds * 1e6, step })), lasts_us: lasts };
  return `${server.address}play/#${new URLSearchParams({ open: name, session: JSON.stringify(session) })}`;
}

/** @param {Page} page @param {string} title */
const cardOf = (page, title) => page.locator(".card", { has: page.locator("h3", { hasText: title }) });

/** Returns the controls that lie outside the screen, or that a click on their centre misses. @param {Page} page */
function unreachableControls(page) {
  return page.evaluate(() => {
    const controls = [...document.querySelectorAll("a, button, select, input, summary")];
    const isReached = (/** @type {Element} */ control) => {
      control.scrollIntoView({ block: "nearest" });
      const { left, right, top, bottom } = control.getBoundingClientRect();
      const isInside = left >= 0 && top >= -1 && right <= innerWidth && bottom <= innerHeight + 1;
      return isInside && control.contains(document.elementFromPoint((left + right) / 2, (top + bottom) / 2));
    };
    const missed = controls.filter((control) => control.checkVisibility() && !isReached(control));
    const isTooWide = [...document.querySelectorAll("html, .stage, .scrolling, .sidebar")].filter(
      (part) => part.scrollWidth > part.clientWidth && part.clientWidth > 0,
    );
    return [...missed, ...isTooWide].map(
      (element) => `${element.tagName}.${element.className}: ${element.textContent?.slice(0, 60)}`,
    );
  });
}

/** Returns whether an element is in view without scrolling. @param {import("playwright-core").Locator} locator */
const isInView = (locator) =>
  locator.evaluate((element) => {
    const { left, right, top, bottom } = element.getBoundingClientRect();
    return element.contains(document.elementFromPoint((left + right) / 2, (top + bottom) / 2));
  });

/** Returns for each link the point of the window that is halfway along it. @param {Page} page */
const middlesOfLinks = (page) =>
  page.evaluate(() =>
    [...document.querySelectorAll("[data-link]")].map((link) => {
      const path = /** @type {SVGPathElement} */ (link.querySelector("path"));
      const { x, y } = path.getPointAtLength(path.getTotalLength() / 2);
      const origin = /** @type {Element} */ (link.parentElement).getBoundingClientRect();
      return { title: link.querySelector("title")?.textContent ?? "", x: origin.x + x, y: origin.y + y };
    }),
  );

/**
 * Each test gets a function that opens a page.
 * @type {Record<string, (open: (address: string) => Promise<Page>) => Promise<void>>}
 */
const TESTS = {
  "a cost stands on each fault that it needs, and only a harmless step has no cost": async (open) => {
    const page = await open(
      addressOf("tour/hands-on", [
        [2, { cut: { from: "broker-2", to: "producer-1" } }],
        [4, { kill: "controller-101" }],
        [8, { kill: "broker-0" }],
      ]),
    );
    await seek(page, 25);
    await cardOf(page, "kill controller-101").getByText("Shared with “kill broker-0”").first().waitFor();
    await cardOf(page, "kill broker-0").getByText("Shared with “kill controller-101”").first().waitFor();
    await cardOf(page, "cut").getByText("No cost so far").waitFor();
    assert.doesNotMatch(await page.locator(".timers").innerText(), /can remove|can fence/);

    await page.getByLabel("Kafka release").selectOption("4.0.2");
    await page.locator(".comparison", { hasText: "4.0.2" }).waitFor();
    await page.getByLabel("Kafka release").selectOption("3.9.2");
    await page.locator(".comparison", { hasText: /4\.4\.0\s*3\.9\.2/ }).waitFor();
    await page.reload();
    await page
      .getByText(/kill controller-101 is impossible in the run in Kafka 3.9.2.*Both runs leave it out/)
      .waitFor();
    assert.deepEqual(await unreachableControls(page), []);
  },

  "each attempt gets a verdict that stays in view, and no tick outlives its truth": async (open) => {
    const page = await open(addressOf("challenges/05-acks", [[2, { kill: "broker-0" }]]));
    const verdict = page.locator(".verdict");
    await seek(page, 15);
    await verdict.getByText(/no record is lost, because .* have every acknowledged record/).waitFor();
    await page.getByText("Hint").click();
    await page.getByRole("button", { name: "Watch a solution" }).click();
    await verdict.getByText("A solution is playing").waitFor();
    await seek(page, 20);
    await verdict.getByText("That is one solution.").waitFor();
    await seek(page, 5);
    await inject(page, "Restart", "broker-0");
    await seek(page, 4);
    await inject(page, "Kill", "broker-0");
    await seek(page, 20);
    await verdict.getByText("Solved.", { exact: true }).waitFor();
    assert.deepEqual(await unreachableControls(page), []);
    await page.getByLabel("acks").selectOption("all");
    await verdict.getByText("Not solved yet.").waitFor();
    assert.equal(await page.locator(".goals .met").count(), 0);
    assert(await isInView(verdict));
    assert(await isInView(page.locator(".goals li")));
  },

  "progress, bookmarks and the slide survive a reload and a new start": async (open) => {
    const first = await serveAsGiven("tour");
    const page = await open(first.address);
    await page.getByRole("link", { name: "Start the first lesson" }).waitFor();
    await page.goto(addressOf("challenges/11-keys", [[2, { kill: "broker-1" }]]));
    await seek(page, 18);
    await page.getByText("Solved.", { exact: true }).waitFor();
    await page.goto(new URL("../tour/05-acks.html", first.address).href);
    await page.getByRole("button", { name: "Next" }).click();
    await page.getByText("screen 2 of").waitFor();
    await page.reload();
    await page.getByText("screen 2 of").waitFor();
    await first.stop();

    const second = await serveAsGiven("tour");
    assert.equal(second.address, first.address);
    await page.goto(second.address);
    await page.getByText("✓ Solved").waitFor();
    await page.getByRole("link", { name: "Continue with lesson 5" }).click();
    await page.getByText("screen 2 of").waitFor();
    await page.getByRole("button", { name: "Back" }).click();
    await page.getByRole("button", { name: "Back" }).click();
    await page.getByText(/Lesson 4 of 15, screen (\d+) of \1/).waitFor();
    await second.stop();
  },

  "no action erases steps without a word and a way back": async (open) => {
    const file = join(folder, "own.json");
    const text = readFileSync(join(root, "scenarios/tour/hands-on.json"), "utf8");
    writeFileSync(file, text.replace("A healthy", "My"));
    const own = await serve(file);
    const page = await open(own.address);
    await seek(page, 5);
    await inject(page, "Kill", "broker-1");
    await seek(page, 2);
    await inject(page, "Pause", "broker-2");
    await page.getByText("This step replaces the step after").waitFor();
    await page.getByRole("button", { name: "Undo" }).click();
    await page.waitForURL(/broker-1/);
    await page.locator(".is-paused").waitFor({ state: "detached" });
    await page.getByRole("button", { name: "Start again" }).click();
    await page.getByRole("button", { name: "Undo" }).waitFor();
    await page.evaluate(() => history.back());
    await page.getByRole("button", { name: "Details" }).click();
    await page.locator("iframe").waitFor();
    await page.evaluate(() => history.back());
    await seek(page, 6);
    await cardOf(page, "kill broker-1").waitFor();

    writeFileSync(file, text.replace("A healthy", "Our"));
    await page.reload();
    await page.getByText("made with another text of the file").waitFor();
    await cardOf(page, "kill broker-1").waitFor();
    await page.goto(page.url().slice(0, -30));
    await page.getByText("the link is incomplete").waitFor();
    await own.stop();
  },

  "every control of a large cluster is in reach, and the page explains the partition that was hit": async (open) => {
    const page = await open(largeServer.address);
    await seek(page, 4);
    for (const node of ["broker-0", "broker-8"]) {
      await page.getByRole("button", { name: node, exact: true }).click();
      await page.getByLabel("Link to").selectOption("broker-4");
      assert.deepEqual(await unreachableControls(page), [], node);
    }
    await inject(page, "Kill", "broker-8");
    await seek(page, 6);
    await page.locator(".is-down .copy").waitFor();
    const hit = /(\S+), following the faults/.exec(await page.getByLabel("Partition").innerText())?.[1] ?? "";
    await cardOf(page, "kill broker-8").getByText(`A write to ${hit} `).waitFor();
    await page.getByLabel("Partition").selectOption({ index: 1 });
    await page.getByText(/Roles and lines are those of \S+-0;/).waitFor();
    assert.deepEqual(await unreachableControls(page), []);
  },

  "a click selects the link under it, and a double click is one action": async (open) => {
    const page = await open(`${server.address}play/#open=challenges/05-acks`);
    await seek(page, 2);
    await page.locator(".diagram").scrollIntoViewIfNeeded();
    const between = (await middlesOfLinks(page)).filter(({ title }) => /broker-\d and broker/.test(title));
    assert.equal(between.length, 3);
    for (const { title, x, y } of between) {
      await page.mouse.click(x, y);
      await page.getByRole("button", { name: `Cut ${title}` }).waitFor();
    }
    await page.getByRole("button", { name: "broker-1", exact: true }).click();
    const { x = 0, y = 0 } = (await page.getByRole("button", { name: "Kill broker-1" }).boundingBox()) ?? {};
    await page.mouse.dblclick(x + 9, y + 9, { delay: 150 });
    await page.locator(".actions [aria-disabled=false]").first().waitFor();
    assert.equal(await page.locator(".card h3").count(), 1);
  },

  "a broker returns with a new address, and TCP backs off after a heal": async (open) => {
    const page = await open(addressOf("tour/hands-on", [[2, { cut: { from: "broker-0", to: "producer-1" } }]]));
    await seek(page, 11);
    await changeLink(page, "Heal", "broker-0", "producer-1");
    await seek(page, 13);
    await page.locator(".link-labels", { hasText: "waits for TCP" }).waitFor();
    assert.match(await page.getByRole("timer").innerText(), /retransmits to/);
    await inject(page, "Pause", "broker-2");
    await inject(page, "Kill", "broker-2");
    assert.deepEqual(await unreachableControls(page), []);
    await inject(page, "Restart with a new address:", "broker-2");
    await page.locator(".badge", { hasText: "new address" }).waitFor();
  },

  "the page of a saved failure opens at its violation, with its cause and its fix in view": async (open) => {
    const page = await open(pathToFileURL(failure).href);
    assert.match(await page.locator(".caption").innerText(), /VIOLATED/);
    assert(await isInView(page.locator(".diagnosis p", { hasText: /Fixed in 2\.8\.1 \(KAFKA-13141\)/ })));
  },
};

for (const name of BROWSERS) {
  describe(name.toLowerCase(), () => {
    /** @type {import("playwright-core").Browser} */
    let browser;
    before(async () => void (browser = await launch(name)));
    after(() => browser?.close());
    for (const viewport of SCREENS) {
      for (const [title, run] of Object.entries(TESTS)) {
        test(`${title}, at ${viewport.width} px`, async (context) => {
          const page = await browser.newPage({ viewport });
          context.after(() => page.close());
          /** @type {Error[]} */
          const errors = [];
          page.on("pageerror", (error) => errors.push(error));
          await run(async (address) => {
            await page.goto(address);
            return page;
          });
          assert.ifError(errors[0]);
        });
      }
    }
  });
}
