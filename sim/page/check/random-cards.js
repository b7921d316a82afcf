// Compares the cards of random sessions with two other accounts: `trial why` on the saved file, and `trial run` on that
// file without each step. The argument is the number of sessions. `TRIAL` selects the binary.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { launch, serve, trial } from "./browser.js";

const BROKERS = ["broker-0", "broker-1", "broker-2"];
const NODES = [...BROKERS, ...BROKERS, "controller-101", "consumer-1", "consumer-2", "producer-1"];
const RELEASES = ["4.4.0", "4.4.0", "4.0.2", "3.9.2", "2.8.2"];

/** The number of waits whose step `trial why` has named. */
let comparedWaits = 0;

/** Returns a seeded function that chooses an item. @param {number} seed */
function chooser(seed) {
  let state = seed * 7919 + 1;
  return /** @type {<T>(items: T[]) => T} */ (
    (items) => {
      state = (state * 48271) % 2147483647;
      return items[(state >> 8) % items.length];
    }
  );
}

/** Returns a session with up to five steps, each of which the page offers at its time. @param {number} seed */
function randomSession(seed) {
  const choose = chooser(seed);
  const era = choose(RELEASES);
  /** The repair of each node and link that has a fault. @type {Map<string, object>} */
  const repairs = new Map();
  const moves = [];
  let time = 0;
  for (let left = choose([1, 2, 3, 4, 5]); left > 0; left--) {
    time += choose([500, 1300, 2700, 4100, 8300, 15900]) * 1000;
    const node = choose(NODES.filter((name) => era.startsWith("4") || name !== "controller-101"));
    const verb = choose(BROKERS.includes(node) ? ["kill", "pause", "shutdown", "cut"] : ["kill", "pause", "cut"]);
    const link = { from: node, to: choose(BROKERS.filter((other) => other !== node)) };
    const own = verb === "cut" ? [link.from, link.to].sort().join() : node;
    const subject = repairs.has(own) || repairs.size === 0 ? own : choose([own, own, choose([...repairs.keys()])]);
    const repair = repairs.get(subject);
    if (repair) repairs.delete(subject);
    else repairs.set(own, verb === "cut" ? { heal: link } : { [verb === "pause" ? "resume" : "restart"]: node });
    moves.push({ after_us: time, step: repair ?? { [verb]: verb === "cut" ? link : node } });
  }
  return { era, set: choose([{}, {}, { acks: "1" }]), moves, lasts_us: time + 55e6 };
}

/**
 * Runs in the page. Returns the saved file of a session, and its cards at its end.
 * @param {object} changes
 * @returns {Promise<{ text: string, cards: { step: number | undefined, text: string }[] }>}
 */
async function cardsOf(changes) {
  const names = ["../run.js", "./cards.js", "./clerk.js", "./needs.js", "./session.js"];
  const modules = await Promise.all(names.map((name) => import(new URL(name, location.href).href)));
  const { Run, Cards, Clerk, Needs, answerTo, beginOf, freshSession, requestOf } = Object.assign({}, ...modules);
  const clerk = new Clerk();
  const file = { name: "session.json", text: await answerTo(clerk, { do: "story", name: "tour/hands-on" }) };
  const session = requestOf(file, {
    ...freshSession(await answerTo(clerk, { do: "open", subject: file })),
    ...changes,
  });
  /** @type {import("../play/session.js").Picture[]} */
  const pictures = [];
  const costs = await answerTo(clerk, { do: "play", session, from_us: 0 }, pictures.push.bind(pictures));
  const needs = new Needs(() => {});
  await needs.check(session);
  const [run, { actions }] = [new Run(pictures[0].trace), pictures[0]];
  const cards = new Cards(
    { run, actions, costs, needs },
    { begins: beginOf(pictures[0]), micros: run.ends, partition: "" },
  );
  const steps = [...cards.steps.keys()].reverse();
  return {
    text: (await answerTo(clerk, { do: "save", session })).text,
    cards: cards.render().map((/** @type {Element} */ card, /** @type {number} */ index) => ({
      step: steps[index],
      text: card.textContent,
    })),
  };
}

/** Returns the output of `trial` as JSON, also if it reports an unexpected verdict. @param {string[]} words */
function jsonOf(...words) {
  try {
    return JSON.parse(trial(...words, "--format", "json"));
  } catch (error) {
    return JSON.parse(/** @type {{ stdout: string }} */ (error).stdout || "null");
  }
}

/**
 * Returns the harm of a file's run, each with the words that a card has for it. Waits are in seconds.
 * @param {string} file
 */
function harmOf(file) {
  const { clients } = jsonOf("run", file);
  const [reader] = clients.readers;
  const notable = (/** @type {number | null} */ micros) => ((micros ?? 0) >= 1e6 ? (micros ?? 0) / 1e6 : 0);
  return [
    { words: /A write to/, amount: notable(clients.longest_wait_us), isWait: true },
    { words: /A record of/, amount: notable(reader.processing_latency?.max_us), isWait: true },
    { words: /of \S+ lost/, amount: clients.records_lost },
    { words: /not acknowledged/, amount: clients.records_failed },
    { words: /processed again/, amount: reader.records_processed_twice },
    { words: /skipped/, amount: reader.records_skipped },
  ];
}

/**
 * Returns where the cards disagree with the runs without their steps.
 * @param {string} file
 * @param {Awaited<ReturnType<typeof cardsOf>>} session
 */
function disagreementsWithRuns(file, { text, cards }) {
  const harm = harmOf(file);
  const problems = [];
  for (const card of cards.filter(({ step }) => step !== undefined)) {
    const scenario = JSON.parse(text);
    scenario.steps.splice(card.step, 1);
    // Without a fault, its repair is impossible.
    for (const step of scenario.steps.slice(card.step)) if (!step.run_for) step.allow_no_effect = true;
    writeFileSync(`${file}.without`, JSON.stringify(scenario));
    for (const [index, { amount: without }] of harmOf(`${file}.without`).entries()) {
      const { words, amount, isWait } = harm[index];
      const tolerance = isWait && amount > 0 && without > 0 ? Math.max(1, Math.max(amount, without) / 5) : 0;
      const claim = `${words}: ${amount}, and ${without} without step ${card.step}. Its card: ${card.text}`;
      if (amount - without > tolerance && !words.test(card.text)) problems.push(`a cost is missing. ${claim}`);
      else if (Math.abs(amount - without) > tolerance && card.text.includes("No cost"))
        problems.push(`the harm differs. ${claim}`);
    }
  }
  return problems;
}

/**
 * Returns where the cards disagree with `trial why`, which names a step by its line.
 * @param {string} file
 * @param {Awaited<ReturnType<typeof cardsOf>>} session
 */
function disagreementsWithWhy(file, { text, cards }) {
  const firstLine = text.split("\n").findIndex((line) => line.includes('"steps"')) + 2;
  return ["write-wait", "read-wait"].flatMap((kind) => {
    const wait = jsonOf("why", file, "--failure", kind, "--budget", "1ms")?.wait;
    // A card lists the sends of an outage one by one.
    if (!wait || wait.lasted_us < 1e6 || !wait.fault_line || wait.text.includes(" failed, ")) return [];
    comparedWaits++;
    const card = cards.find(({ step }) => step === wait.fault_line - firstLine)?.text ?? "";
    const seconds = `${(wait.lasted_us / 1e6).toFixed(1)} s`;
    return card.includes(seconds) ? [] : [`${wait.text}, because of line ${wait.fault_line}. Its card: ${card}`];
  });
}

const count = Number(process.argv[2] ?? 200);
const folder = mkdtempSync(join(tmpdir(), "trial-cards-"));
const [server, browser] = await Promise.all([serve(), launch()]);
const page = await browser.newPage();
await page.goto(`${server.address}play/course.html`);
let [cardCount, wrong] = [0, 0];
for (let seed = 1; seed <= count; seed++) {
  const session = await page.evaluate(cardsOf, randomSession(seed));
  const file = join(folder, `${seed}.json`);
  writeFileSync(file, session.text);
  const problems = [...disagreementsWithRuns(file, session), ...disagreementsWithWhy(file, session)];
  for (const problem of problems) console.log(`${file}: ${problem}`);
  cardCount += session.cards.length;
  wrong += Number(problems.length > 0);
}
await Promise.all([browser.close(), server.stop()]);
console.log(`${count} sessions with ${cardCount} cards, and ${comparedWaits} waits of trial why: ${wrong} disagree`);
if (wrong > 0 || comparedWaits === 0) process.exitCode = 1;
else rmSync(folder, { recursive: true });
