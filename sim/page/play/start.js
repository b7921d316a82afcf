// Starts the playground with the scenario that the address names, or else with that of `trial play FILE`, or else with
// a healthy cluster.

import { h } from "../dom.js";
import { unpacked } from "./address.js";
import { Clerk } from "./clerk.js";
import { fetchFile, messageOf } from "./files.js";
import { Playground } from "./learn.js";
import { answerTo } from "./session.js";

/** The built-in scenario that the page opens by default. */
const HANDS_ON = "tour/hands-on";

/**
 * @param {Clerk} clerk
 * @param {URLSearchParams} address
 * @returns {Promise<import("./session.js").ScenarioFile>}
 */
async function chosenFile(clerk, address) {
  const name = address.get("open");
  const packed = address.get("packed");
  if (packed) {
    const text = await unpacked(packed).catch((cause) => {
      throw new Error("The link is incomplete or too large. Copy the whole address.", { cause });
    });
    return { name: name || "scenario.json", text };
  }
  const given = name ? null : await (await fetchFile("start.json")).json();
  if (given?.error) throw new Error(given.error);
  return given ?? { name: name ?? HANDS_ON, text: await answerTo(clerk, { do: "story", name: name ?? HANDS_ON }) };
}

/** @param {URLSearchParams} address */
async function start(address) {
  const status = h("main", { class: "starting" }, h("h1", {}, "Starting a cluster…"));
  document.body.append(status);
  try {
    const clerk = new Clerk();
    const file = await chosenFile(clerk, address);
    const playground = new Playground(clerk, file, await answerTo(clerk, { do: "open", subject: file }));
    await playground.begin();
    return playground;
  } catch (error) {
    status.replaceChildren(
      h("h1", {}, "This scenario cannot be played"),
      h("p", { role: "alert" }, messageOf(error)),
      h("a", { href: `#open=${HANDS_ON}` }, "Open a healthy cluster"),
    );
    document.body.replaceChildren(status);
    return null;
  }
}

const address = new URLSearchParams(location.hash.slice(1));
/** @type {Playground | null} */
let playground = null;
addEventListener("popstate", () => {
  const next = new URLSearchParams(location.hash.slice(1));
  const isSameFile = ["open", "packed", "story", "text"].every((name) => next.get(name) === address.get(name));
  if (playground && isSameFile) playground.onAddress();
  else location.reload();
});
// Earlier versions had the editor at this address, and their links still lead to it.
if (address.has("story") || address.has("text")) location.replace(`edit.html${location.hash}`);
else playground = await start(address);
