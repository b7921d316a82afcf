// A benchmark: the time from a click in `trial play` until the new picture is painted, after five virtual minutes of
// play. `TRIAL` selects the binary.

import { launch, serve } from "./browser.js";

const FIVE_MINUTES = 300e6;
const CLICKS = 11;
/** The real time between two clicks, in which the page computes the costs of the first one. */
const PAUSE = 3000;

/** Returns a session in which a broker was killed or restarted every 20 s. */
function playedSession() {
  const moves = [];
  for (let index = 0; index < 14; index++) {
    const broker = `broker-${Math.floor(index / 2) % 3}`;
    moves.push({
      after_us: (index + 1) * 20e6 + 500e3,
      step: index % 2 === 0 ? { kill: broker } : { restart: broker },
    });
  }
  return { moves, lasts_us: FIVE_MINUTES + 30e6 };
}

/**
 * Clicks a button of the page, and returns the milliseconds until a frame has shown the broker in its new state.
 * @param {{ label: string, isDown: boolean }} click
 */
async function timeClick({ label, isDown }) {
  const nextFrame = () => new Promise(requestAnimationFrame);
  const began = performance.now();
  /** @type {HTMLElement} */ (document.querySelector(`[aria-label="${label}"]`)).click();
  while ((document.querySelector(".is-down") !== null) !== isDown) await nextFrame();
  // The frame that has the change is painted before the next one begins.
  await nextFrame();
  return performance.now() - began;
}

const server = await serve();
const browser = await launch();
const page = await browser.newPage({ viewport: { width: 1400, height: 900 } });
await page.goto(`${server.address}play/#${new URLSearchParams({ session: JSON.stringify(playedSession()) })}`);
const slider = page.getByRole("slider");
await slider.fill(
  String(Math.ceil((Number(await slider.getAttribute("max")) * FIVE_MINUTES) / playedSession().lasts_us)),
);
await page.getByRole("button", { name: "Play" }).click();
await page.getByRole("button", { name: "broker-0", exact: true }).click();
const times = [];
for (let click = 0; click < CLICKS; click++) {
  await page.waitForTimeout(PAUSE);
  const isDown = click % 2 === 0;
  times.push(await page.evaluate(timeClick, { label: `${isDown ? "Kill" : "Restart"} broker-0`, isDown }));
}
const clock = await page.locator(".clock").innerText();
times.sort((one, other) => one - other);
console.log(
  `from a click to the new picture: median ${times[CLICKS >> 1].toFixed(0)} ms, longest ${times[CLICKS - 1].toFixed(0)} ms (${CLICKS} clicks, until ${clock})`,
);
await browser.close();
server.stop();
