// The bar in which a learner acts: they select a node or a link, and then choose what happens to it.

import { after } from "../run.js";
import { h, offer, patch } from "../dom.js";
import { impairmentsAt } from "../network.js";

/** @typedef {import("../run.js").ViewContext} ViewContext */

/** Each fault of a process, with its label and what distinguishes it. @type {Record<string, [string, string]>} */
const FAULTS = {
  kill: ["Kill", "The process ends at once, as in a crash. The page cache survives."],
  pause: ["Pause", "The process stops responding, and keeps its memory and connections."],
  shutdown: ["Shut down", "The process hands over its work, and then ends."],
  power_off: ["Power off", "The machine stops responding, and loses its page cache."],
};
const NEW_ADDRESS = "It keeps its name and its disk, as a pod does in Kubernetes. Nobody answers at its old address.";

/** The buttons change with each step. For this many milliseconds they take no click, which would be a double one. */
const DOUBLE_CLICK = 500;

/** @param {string} kind */
const isClient = (kind) => ["producer", "consumer"].includes(kind);

/** Returns whether Trial can inject a fault into a kind of process. @param {string} fault @param {string} kind */
function appliesTo(fault, kind) {
  if (kind === "zookeeper") return fault === "pause";
  return ["kill", "pause"].includes(fault) || ["broker", "controller"].includes(kind);
}

/** Returns the servers of a run, and the clients that have started. @param {ViewContext} context */
function nodesOf({ run, event }) {
  const servers = run.ofKind(run.ofKind("controller").length > 0 ? "controller" : "zookeeper");
  const hasStarted = (/** @type {number} */ node) =>
    run.trace.nodes[node].life.some(([at, status]) => at <= event && status !== "down");
  const clients = [...run.ofKind("producer"), ...run.ofKind("consumer")].filter(hasStarted);
  return [...run.ofKind("broker"), ...servers, ...clients];
}

export class ActionBar {
  /**
   * @param {import("./session.js").Opening} opening
   * @param {import("./network.js").NetworkFaults} network
   * @param {() => void} onChange
   */
  constructor(opening, network, onChange) {
    this.opening = opening;
    this.network = network;
    this.onChange = onChange;
    /** The names of the selected node, and of the other end of its selected link. A release changes the indexes. */
    this.selected = { node: "", peer: "" };
    /** Whether a step is on its way, or has only just been taken. */
    this.isBusy = false;
    /** @type {HTMLSelectElement} */
    this.nodes = h("select", { "aria-label": "Node", onchange: () => this.select(this.nodes.value, "") });
    /** @type {HTMLSelectElement} */
    this.peers = h("select", {
      "aria-label": "Link to",
      onchange: () => this.select(this.selected.node, this.peers.value),
    });
    this.ofNode = h("span", { class: "buttons" });
    this.ofLink = h("span", { class: "buttons" });
    this.nodeRow = h("div", { class: "row" }, this.nodes, this.ofNode);
    this.linkRow = h("div", { class: "row" }, h("label", {}, "Link to ", this.peers), this.ofLink);
    this.instruction = h("p", { class: "instruction" }, this.instructionText());
    this.element = h(
      "div",
      { class: "actions", role: "group", "aria-label": "Actions" },
      this.instruction,
      this.nodeRow,
      this.linkRow,
    );
  }

  instructionText() {
    const { faults, nodes } = this.opening;
    const verbs = faults.map((fault) => (fault in FAULTS ? FAULTS[fault][0].toLowerCase() : "cut a link"));
    const either = (/** @type {string[]} */ words) => new Intl.ListFormat("en", { type: "disjunction" }).format(words);
    if (verbs.length === 0) return "Change a switch to play the run again.";
    return `Select ${nodes ? either(nodes) : "a box"}, and then choose: ${either(verbs)}.`;
  }

  /** @param {string} node @param {string} peer */
  select(node, peer) {
    this.selected = { node, peer };
    this.onChange();
  }

  /** Selects a node, or a link, if the learner may act on it. @param {ViewContext} context @param {number[]} ends */
  selectInDiagram(context, ends) {
    const [node, peer] = ends;
    if (peer === undefined ? !this.maySelect(context, node) : !this.peersOf(context, node).includes(peer)) return;
    this.select(context.run.name(node), peer === undefined ? "" : context.run.name(peer));
  }

  /** Takes a step, unless the previous one is too recent. @param {() => Promise<void>} take */
  async once(take) {
    if (this.isBusy) return;
    this.isBusy = true;
    await Promise.all([take(), new Promise((resolve) => setTimeout(resolve, DOUBLE_CLICK))]);
    this.isBusy = false;
    this.onChange();
  }

  /** @param {import("../run.js").Run} run @param {number} node */
  isListed(run, node) {
    return this.opening.nodes?.includes(run.name(node)) ?? true;
  }

  /** @param {ViewContext} context @param {number} node */
  faultsOf({ run }, node) {
    const applies = (/** @type {string} */ fault) => fault in FAULTS && appliesTo(fault, run.trace.nodes[node].kind);
    return this.isListed(run, node) ? this.opening.faults.filter(applies) : [];
  }

  /** Returns the nodes whose link to a node may be cut. @param {ViewContext} context @param {number} node */
  peersOf(context, node) {
    const { run } = context;
    if (!this.opening.faults.includes("cut")) return [];
    const talksTo = (/** @type {number} */ peer) => {
      const kinds = [node, peer].map((end) => run.trace.nodes[end].kind);
      return peer !== node && (kinds.includes("broker") || !kinds.some(isClient));
    };
    return nodesOf(context).filter((peer) => talksTo(peer) && [node, peer].some((end) => this.isListed(run, end)));
  }

  /** @param {ViewContext} context @param {number} node */
  maySelect(context, node) {
    if (!nodesOf(context).includes(node)) return false;
    return this.faultsOf(context, node).length > 0 || this.peersOf(context, node).length > 0;
  }

  /**
   * Returns what the diagram shows of the learner's hands.
   * @param {ViewContext} context
   * @param {import("./session.js").Action[]} actions
   * @returns {import("../run.js").Hands}
   */
  handsIn(context, actions) {
    const { run, event } = context;
    const nodes = nodesOf(context);
    const [node, peer] = [this.selected.node, this.selected.peer].map((name) =>
      nodes.find((one) => run.name(one) === name),
    );
    const isShuttingDown = (/** @type {number} */ own) => {
      const isOwn = (/** @type {import("./session.js").Action} */ action) =>
        action.at_us <= run.times[event] && ["shutdown", "restart"].includes(action.verb) && action.nodes.includes(own);
      return actions.findLast(isOwn)?.verb === "shutdown" && run.status(own, event) === "up";
    };
    return {
      isShuttingDown,
      maySelect: (own) => this.maySelect(context, own),
      selected: node === undefined ? [] : [node, peer].filter((one) => one !== undefined),
    };
  }

  /**
   * @param {{ label: string, name: string, title?: string, style?: string }} looks `name` says what it acts on
   * @param {object[]} steps
   */
  button({ label, name, title, style }, steps) {
    const attributes = {
      type: "button",
      class: style,
      title,
      "aria-label": name,
      "aria-disabled": String(this.isBusy),
    };
    return h("button", { ...attributes, "data-do": "step", "data-value": JSON.stringify(steps) }, label);
  }

  /** @param {ViewContext} context @param {number} node */
  nodeButtons(context, node) {
    const { run, event, hands } = context;
    const { name, kind } = run.trace.nodes[node];
    const faults = this.faultsOf(context, node);
    const inject = (/** @type {string} */ fault) => {
      const [label, title] = FAULTS[fault];
      return this.button({ label, name: `${label} ${name}`, title, style: fault }, [{ [fault]: name }]);
    };
    const repair = (/** @type {string} */ label, /** @type {object[]} */ steps) =>
      this.button({ label, name: `${label} ${name}`, style: "repair" }, steps);
    const status = run.status(node, event);
    if (faults.length === 0) return [];
    if (status === "up") return faults.filter((it) => it !== "shutdown" || !hands?.isShuttingDown(node)).map(inject);
    if (status === "paused") {
      const endings = faults.filter((fault) => ["kill", "power_off"].includes(fault));
      return [repair("Resume", [{ resume: name }]), ...endings.map(inject)];
    }
    if (kind !== "broker") return [repair("Restart", [{ restart: name }])];
    const moved = this.button(
      {
        label: "Restart with a new address",
        name: `Restart with a new address: ${name}`,
        title: NEW_ADDRESS,
        style: "repair",
      },
      [{ restart: { node: name, address: "new" } }],
    );
    const { challenge } = this.opening;
    if (challenge?.new_addresses) return [moved];
    return [repair("Restart", this.network.restartOf(name)), !challenge && moved];
  }

  /** @param {ViewContext} context @param {number[]} ends */
  linkButton({ run, event }, ends) {
    const link = { from: run.name(ends[0]), to: run.name(ends[1]) };
    const kinds = impairmentsAt(run, event, ends).map(({ kind }) => kind);
    const isCut = (after(run.trace.cuts, event) ?? []).some((cut) => ends.every((end) => cut.includes(end)));
    const button = (/** @type {string} */ label, /** @type {string} */ style, /** @type {object} */ step) =>
      this.button({ label, name: `${label} the link between ${link.from} and ${link.to}`, style }, [step]);
    if (isCut || kinds.some((kind) => kind !== "loss")) return button("Heal", "repair", { heal: link });
    if (kinds.length > 0 && !this.opening.challenge)
      return button("Heal", "repair", { slow_link: { ...link, loss: "0%" } });
    return button("Cut", "kill", this.network.cutOf(link));
  }

  /** @param {ViewContext} context */
  show(context) {
    const names = (/** @type {number[]} */ nodes) => nodes.map((node) => context.run.name(node));
    const selected = context.hands?.selected ?? [];
    const [node, peer] = [selected.at(0), selected.at(1)];
    const peers = node === undefined ? [] : this.peersOf(context, node);
    const selectable = nodesOf(context).filter((one) => this.maySelect(context, one));
    this.instruction.hidden = node !== undefined;
    this.nodeRow.hidden = node === undefined;
    this.linkRow.hidden = peers.length === 0;
    if (node === undefined) return;
    offer(this.nodes, names(selectable), this.selected.node);
    offer(this.peers, ["", ...names(peers)], peer === undefined ? "" : this.selected.peer, "choose…");
    patch(this.ofNode, this.nodeButtons(context, node));
    patch(this.ofLink, [peer !== undefined && this.linkButton(context, selected)]);
  }
}
