// The page of the editor: a scenario's text, run options and results.

import { h } from "../dom.js";
import { LONGEST, packed, read, written } from "./address.js";
import { Clerk, RUNS_IN_BROWSER, Stopped } from "./clerk.js";
import { editor } from "./editor.js";
import { download, fetchFile, messageOf } from "./files.js";
import { Results } from "./results.js";

/** @typedef {import("./address.js").Subject} Subject */
/**
 * @typedef {{
 *   releases: string[],
 *   profiles: { name: string, about: string }[],
 *   rules: { name: string, about: string, values: string[] }[],
 *   stories: { story: string, chapter: string, title: string, first: boolean }[],
 *   schema: object,
 *   settings: Record<string, string[]>,
 *   version: string,
 * }} About
 */

/** The number of seeds, or of random plans, to try. */
const SEEDS = 200;
/** The default file name of a scenario that the user wrote. */
const OWN = "scenario.json";

class Workbench {
  /**
   * @param {Clerk} clerk validates the editor's text
   * @param {Clerk} runner runs scenarios
   * @param {About} about
   */
  constructor(clerk, runner, about) {
    this.clerk = clerk;
    this.runner = runner;
    this.about = about;
    this.name = OWN;
    /** The unedited text of the selected built-in scenario. */
    this.original = "";
    /** Overrides of rules and settings, as NAME=VALUE. @type {string[]} */
    this.changes = [];

    const option = (/** @type {string} */ value, /** @type {string} */ text = value) => h("option", { value }, text);
    const chapters = [...new Set(about.stories.map(({ chapter }) => chapter))];
    const chosen = (/** @type {(story: About["stories"][0]) => boolean} */ fits) =>
      about.stories.filter(fits).map(({ story, title }) => option(story, `${story}: ${title}`));
    this.story = h(
      "select",
      { id: "story", onchange: () => this.open(this.story.value) },
      option("", "your own scenario"),
      h("optgroup", { label: "start here" }, ...chosen(({ first }) => first)),
      ...chapters.map((chapter) =>
        h(
          "optgroup",
          { label: chapter || "measurements" },
          ...chosen((story) => story.chapter === chapter && !story.first),
        ),
      ),
    );
    this.era = h(
      "select",
      { id: "era" },
      option("", "from the file"),
      ...about.releases.map((release) => option(release)),
    );
    this.seed = h("input", { id: "seed", type: "text", inputmode: "numeric", size: 8, placeholder: "from file" });
    const known = about.rules.flatMap(({ name, about: what, values }) =>
      values.map((value) => option(`${name}=${value}`, what)),
    );
    this.change = h("input", {
      id: "change",
      type: "text",
      list: "known",
      placeholder: "min.insync.replicas=1",
      onkeydown: (/** @type {KeyboardEvent} */ event) => event.key === "Enter" && this.add(),
    });
    this.chips = h("span", { class: "chips" });
    this.beside = h("input", { id: "beside", type: "text", list: "releases", placeholder: "2.8 or acks=1" });
    this.profile = h(
      "select",
      { id: "profile" },
      ...about.profiles.map(({ name, about: what }) => option(name, `${name}: ${what}`)),
    );
    const button = (
      /** @type {string} */ text,
      /** @type {string} */ title,
      /** @type {() => void} */ onclick,
      more = {},
    ) => h("button", { type: "button", title, onclick, ...more }, text);
    this.stop = button("Stop", "Stop the current run or search", () => this.runner.stop("stopped"), {
      class: "stop",
      hidden: true,
    });
    this.works = h(
      "span",
      { class: "works" },
      button("Run", "Ctrl-Enter", () => this.run(), { class: "first" }),
      button("Hands on", "Play this scenario in the playground, where a click injects a fault", () =>
        this.startHandsOn(),
      ),
      button("Every release", "Run the scenario in each release for which the file has a verdict", () =>
        this.releases(),
      ),
      button(`${SEEDS} seeds`, "Run the scenario with different seeds, which vary the network delays", () =>
        this.seeds(),
      ),
      button(`${SEEDS} random failures`, "Run random plans on this cluster, ignoring the scenario's steps", () =>
        this.explore(),
      ),
      button("Shrink", "Find the smallest scenario that fails in the same way", () => this.shrink()),
    );
    this.file = h("input", {
      type: "file",
      accept: ".json,application/json",
      hidden: true,
      onchange: () => this.load(),
    });
    const place = h("div", { class: "editor" });
    this.results = new Results();
    document.body.append(
      h(
        "section",
        { class: "choices", "aria-label": "Options" },
        h("label", { for: "story" }, "Scenario"),
        this.story,
        h("span", {}, h("label", { for: "era" }, "Kafka"), this.era),
        h("span", {}, h("label", { for: "seed" }, "Seed"), this.seed),
        h(
          "span",
          {},
          h("label", { for: "change", title: "Override a setting or a rule: SETTING=VALUE or RULE=VALUE" }, "Change"),
          this.change,
        ),
        h("datalist", { id: "known" }, ...known),
        this.chips,
        h(
          "span",
          {},
          h(
            "label",
            { for: "beside", title: "Compare with a second run, in another release or with another setting" },
            "Beside",
          ),
          this.beside,
        ),
        h("datalist", { id: "releases" }, ...about.releases.map((release) => option(release))),
        h(
          "span",
          {},
          h("label", { for: "profile", title: "The kinds of random failures to inject" }, "Profile"),
          this.profile,
        ),
      ),
      h(
        "section",
        { class: "actions", "aria-label": "Actions" },
        this.works,
        this.stop,
        h(
          "span",
          { class: "keep" },
          button("Link", "Copy a link that contains this scenario", () => this.link()),
          button("Save", "Save the scenario to a file", () => this.save()),
          button("Open", "Open a scenario file", () => this.file.click()),
          this.file,
        ),
      ),
      h("main", {}, place, this.results.element),
    );
    this.editor = editor(
      place,
      about,
      (text) => this.check(text),
      () => this.named(),
    );
    addEventListener(
      "keydown",
      (event) => {
        if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey) || this.works.hidden) return;
        event.preventDefault();
        this.run();
      },
      { capture: true },
    );
    addEventListener("hashchange", () => this.follow());
  }

  /** Loads the scenario from the URL, or the first built-in scenario. Nothing runs until the user starts it. */
  async follow() {
    this.works.hidden = true;
    try {
      const found = await read(location.hash);
      if (!found) {
        if (!this.editor.text()) await this.open(this.about.stories.find(({ first }) => first)?.story ?? "");
        return;
      }
      if (found.text) this.fill(found.name, found.text);
      else await this.open(found.name);
      choose(this.era, found.era);
      this.seed.value = found.seed;
      this.beside.value = found.beside;
      choose(this.profile, found.profile || this.about.profiles[0].name);
      this.changes = [...found.rules, ...found.set];
      this.draw();
      this.results.say(
        found.text
          ? "This scenario was loaded from the link. Nothing runs until you press Run."
          : "Press Run to run the scenario.",
      );
    } catch (error) {
      this.results.say(`Cannot read the scenario in this link: ${messageOf(error)}`, true);
    } finally {
      // If a run is in progress, the buttons stay hidden until it ends.
      this.works.hidden = !this.stop.hidden;
    }
  }

  /** @param {string} story */
  async open(story) {
    if (!story) return;
    this.works.hidden = true;
    const { answer, problems } = await this.clerk
      .ask({ do: "story", name: story })
      .finally(() => (this.works.hidden = !this.stop.hidden));
    if (problems) {
      this.results.problems(problems);
      return;
    }
    this.fill(story, answer);
    this.original = answer;
    this.named();
    this.results.say("Press Run to run the scenario.");
  }

  /**
   * Replaces the editor's text and resets the run options.
   * @param {string} name
   * @param {string} text
   */
  fill(name, text) {
    this.name = name;
    this.original = "";
    this.editor.fill(text);
    this.era.value = this.seed.value = this.beside.value = "";
    this.changes = [];
    this.draw();
    this.named();
  }

  get isStory() {
    return this.original !== "" && this.editor?.text() === this.original;
  }

  named() {
    this.story.value = this.isStory ? this.name : "";
  }

  /** @returns {Subject} */
  get subject() {
    const isRule = (/** @type {string} */ change) =>
      this.about.rules.some(({ name }) => name === change.split("=")[0].trim());
    this.add();
    return {
      name: this.name,
      text: this.editor.text(),
      era: this.era.value,
      seed: this.seed.value.trim(),
      rules: this.changes.filter(isRule),
      set: this.changes.filter((change) => !isRule(change)),
      beside: this.beside.value.trim(),
    };
  }

  /** Moves the text of the "Change" field into the list of overrides. */
  add() {
    const text = this.change.value.trim();
    if (text) this.changes.push(text);
    this.change.value = "";
    this.draw();
  }

  draw() {
    const remove = (/** @type {string} */ change) => {
      this.changes = this.changes.filter((other) => other !== change);
      this.draw();
    };
    this.chips.replaceChildren(
      ...this.changes.map((change) =>
        h("button", { type: "button", title: "Remove this override", onclick: () => remove(change) }, `${change} ×`),
      ),
    );
  }

  /** @param {string} text */
  async check(text) {
    if (!text.trim()) return [];
    const { problems } = await this.clerk
      .ask({ do: "check", subject: { name: this.name, text } })
      .catch(() => ({ problems: [] }));
    return problems ?? [];
  }

  /**
   * Sends a request to the runner. If it fails, shows the error.
   * @param {object} question
   * @param {(progress: any) => void} onProgress
   * @returns {Promise<any>} the response, or null if the request failed
   */
  async ask(question, onProgress = () => {}) {
    this.works.hidden = true;
    this.stop.hidden = false;
    this.stop.focus();
    try {
      const { answer, problems } = await this.runner.ask(question, onProgress);
      if (!problems) return { answer };
      this.results.problems(problems, (at) => this.editor.goTo(at));
    } catch (error) {
      if (error instanceof Stopped) this.results.add(error.message);
      else this.results.say(`Internal error in Trial: ${messageOf(error)}`, true);
    } finally {
      this.works.hidden = false;
      this.stop.hidden = true;
    }
    return null;
  }

  async run() {
    this.results.say("Running…");
    const { subject } = this;
    const found = await this.ask({ do: "run", subject });
    if (found) await this.results.run(found.answer);
    const hasZstd = /compression\.type["\s]*[:=]["\s]*zstd/.test(
      [subject.text, ...subject.set, subject.beside].join("\n"),
    );
    if (found && hasZstd && RUNS_IN_BROWSER)
      this.results.add(
        "Batches compressed with zstd are larger in the browser, so this run has a different hash on the command line.",
      );
  }

  /** Opens the editor's text in the playground, with the release and the settings. */
  async startHandsOn() {
    const { name, text, era, seed, rules, set } = this.subject;
    if (seed || rules.length > 0) {
      this.results.note(
        "The playground takes the seed and the rules from the file. Write them there, and clear these fields.",
      );
      return;
    }
    const address = new URLSearchParams(this.isStory ? { open: name } : { open: name, packed: await packed(text) });
    const settings = set.map((setting) => setting.split(/=(.*)/s, 2).map((part) => part.trim()));
    if (era || set.length > 0)
      address.set("session", JSON.stringify({ ...(era && { era }), set: Object.fromEntries(settings) }));
    // The address of this page keeps the text, for the way back.
    history.replaceState(null, "", await written({ ...this.subject, profile: "" }, this.isStory));
    location.assign(`./#${address}`);
  }

  async releases() {
    const groups = this.results.groups("result", "releases", (era) => this.again({ era }));
    const found = await this.ask({ do: "releases", subject: this.subject }, (came) =>
      groups.add(came.in_words, came.era, came.is_broken),
    );
    if (found) groups.end();
  }

  async seeds() {
    const groups = this.results.groups("result", "seeds", (seed) => this.again({ seed }));
    const found = await this.ask({ do: "seeds", subject: this.subject, from: 1, count: SEEDS }, (came) =>
      groups.add(came.in_words, String(came.seed), came.is_broken),
    );
    if (found) groups.end();
  }

  async explore() {
    /** @type {Map<string, string>} */
    const plans = new Map();
    const groups = this.results.groups("random plans", "failing seeds (click to open)", (seed) =>
      this.fill(`found-${seed}.json`, plans.get(seed) ?? ""),
    );
    const question = { do: "explore", subject: this.subject, profile: this.profile.value, from: 1, count: SEEDS };
    const found = await this.ask(question, ({ era, profile, notes, seed, fails_by, why, scenario }) => {
      if (profile) {
        groups.about([`Kafka ${era}, profile ${profile}`, ...notes]);
        return;
      }
      if (scenario) plans.set(String(seed), scenario);
      groups.add(
        scenario ? (why ?? fails_by.join(", ")) : "no promise was broken",
        scenario ? String(seed) : null,
        Boolean(scenario),
      );
    });
    if (found) groups.end();
  }

  async shrink() {
    this.results.say("Searching for a smaller scenario with the same failure…");
    const found = await this.ask({ do: "shrink", subject: this.subject }, ({ pass, tries, steps }) =>
      this.results.say(`${steps} steps, ${tries} tries: ${pass}`),
    );
    if (!found) return;
    const { scenario, in_words, cut_short } = found.answer;
    this.fill("shrunk.json", scenario);
    this.results.say(
      [
        ...in_words,
        cut_short
          ? "The time limit was reached. Press Shrink again to continue."
          : "Nothing more can be removed. Undo (Ctrl-Z) restores the longer scenario.",
      ].join("\n"),
    );
  }

  /**
   * Repeats one run from a table of releases or seeds, and shows it in full.
   * @param {{ era?: string, seed?: string }} which
   */
  again({ era, seed }) {
    if (era) this.era.value = era;
    if (seed) this.seed.value = seed;
    this.run();
  }

  async link() {
    const profile = this.profile.value === this.about.profiles[0].name ? "" : this.profile.value;
    const hash = await written({ ...this.subject, profile }, this.isStory);
    const address = new URL(hash, location.href).href;
    if (address.length > LONGEST) {
      this.results.note(
        `The scenario is too long for a link (${address.length} characters). Save it, and send the file.`,
      );
      return;
    }
    history.replaceState(null, "", hash);
    const isCopied = await navigator.clipboard?.writeText(address).then(
      () => true,
      () => false,
    );
    this.results.note(
      isCopied
        ? "Link copied. The scenario is in the part after #, which is not sent to any server."
        : "The URL of this page now contains the scenario.",
    );
  }

  save() {
    const { name, text, era, seed, rules, set } = this.subject;
    download(
      `${name
        .split("/")
        .pop()
        ?.replace(/\.json$/, "")}.json`,
      text,
      "application/json",
    );
    const options = [
      era && `--era ${era}`,
      seed && `--seed ${seed}`,
      ...rules.map((rule) => `--rule ${rule}`),
      ...set.map((setting) => `--set ${setting}`),
    ].filter(Boolean);
    if (options.length > 0)
      this.results.note(
        `The file has the editor's text. For the same run, give trial run these options: ${options.join(" ")}`,
      );
  }

  async load() {
    const file = this.file.files?.[0];
    this.file.value = "";
    if (file) this.fill(file.name, await file.text());
  }
}

/**
 * Selects a value from the URL. A value that is not in the list is added, and Trial validates it later.
 * @param {HTMLSelectElement} select
 * @param {string} value
 */
function choose(select, value) {
  if (![...select.options].some((option) => option.value === value)) select.append(h("option", { value }, value));
  select.value = value;
}

const waiting = h("p", { class: "waiting", role: "status" }, "Loading Trial…");
document.body.append(waiting);
try {
  const workbench = new Workbench(new Clerk(), new Clerk(), await (await fetchFile("about.json")).json());
  waiting.remove();
  workbench.results.say("Loading Trial…");
  await workbench.follow();
} catch (error) {
  waiting.textContent = `The editor cannot start: ${messageOf(error)}. It needs a current browser and must be served over HTTP, not opened from disk.`;
  document.body.append(waiting);
}
