// Takes the picture of the README, docs/view.png, from a run of its story.

import { join } from "node:path";
import { launch, root, trial } from "./browser.js";

const browser = await launch();
const page = await browser.newPage({ viewport: { width: 1366, height: 700 }, reducedMotion: "reduce" });
await page.setContent(trial("view", "election/unclean", "-o", "-"));
await page.getByText("Skip the questions").click();
await page.locator(".rows > li", { hasText: "leads orders-0, epoch 1" }).click();
await page.screenshot({ path: join(root, "docs/view.png") });
await browser.close();
