// Records the README's animation, docs/play.gif, from `trial play`. It needs ffmpeg, and uses the font Inter if that is
// installed.

import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { launch, root, serve } from "./browser.js";

const SIZE = { width: 1180, height: 720 };
const FRAMES_PER_SECOND = 12;

/** Adds a drawn pointer, because a recording does not have the real one. */
function drawPointer() {
  const pointer = document.createElement("div");
  pointer.style.cssText =
    "position:fixed;z-index:99;left:900px;top:560px;width:16px;height:22px;background:#000;clip-path:polygon(0 0,100% 68%,46% 68%,0 100%);pointer-events:none";
  document.body.append(pointer);
  addEventListener("mousemove", ({ x, y }) => Object.assign(pointer.style, { left: `${x}px`, top: `${y}px` }));
}

const server = await serve();
const browser = await launch();
const folder = mkdtempSync(join(tmpdir(), "trial-animation-"));
const page = await browser.newPage({ viewport: SIZE });
await page.goto(server.address);
await page.locator(".copy .cell", { hasText: "#1" }).first().waitFor();
await page.evaluate(drawPointer);
await page.mouse.move(900, 560);

/** Moves the pointer to an element as a hand would. @param {import("playwright-core").Locator} target */
async function pointAt(target) {
  const { x = 0, y = 0, width = 0, height = 0 } = (await target.boundingBox()) ?? {};
  await page.mouse.move(x + width / 2, y + height / 2, { steps: 20 });
  await page.waitForTimeout(500);
}

/** @type {{ file: string, at: number }[]} */
const frames = [];
const devTools = await page.context().newCDPSession(page);
devTools.on("Page.screencastFrame", ({ data, metadata, sessionId }) => {
  const file = join(folder, `${frames.length}.png`);
  writeFileSync(file, data, "base64");
  frames.push({ file, at: metadata.timestamp ?? 0 });
  devTools.send("Page.screencastFrameAck", { sessionId }).catch(() => {});
});
await devTools.send("Page.startScreencast", { format: "png" });
await page.waitForTimeout(2500);
await pointAt(page.getByRole("button", { name: "broker-0", exact: true }));
await page.getByRole("button", { name: "broker-0", exact: true }).click();
await pointAt(page.getByRole("button", { name: "Kill broker-0" }));
await page.getByRole("button", { name: "Kill broker-0" }).click();
await page.mouse.move(50, 560, { steps: 20 });
await page.getByText("has elected").waitFor();
await page.waitForTimeout(3500);
await devTools.send("Page.stopScreencast");
await browser.close();
server.stop();

const list = frames.map(
  ({ file, at }, index) => `file '${file}'\nduration ${Math.max(0.001, (frames[index + 1]?.at ?? at) - at)}\n`,
);
writeFileSync(join(folder, "frames.txt"), list.join(""));
const filter = `fps=${FRAMES_PER_SECOND},split[frames][copy];[copy]palettegen=max_colors=96[palette];[frames][palette]paletteuse=dither=none`;
execFileSync(
  "ffmpeg",
  [
    "-y",
    "-loglevel",
    "error",
    "-f",
    "concat",
    "-safe",
    "0",
    "-i",
    join(folder, "frames.txt"),
    "-filter_complex",
    filter,
    join(root, "docs/play.gif"),
  ],
  { stdio: "inherit" },
);
rmSync(folder, { recursive: true });
