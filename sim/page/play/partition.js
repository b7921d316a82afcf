// Chooses the partition that the page explains: the learner's choice, or else the one that the latest fault has hit.

import { after } from "../run.js";
import { h, offer } from "../dom.js";

/** @typedef {import("./session.js").Action} Action */

/**
 * Returns the partitions that the nodes of an action led or owned just before it.
 * @param {import("../run.js").Run} run
 * @param {Action} action
 */
export function partitionsHitBy(run, { at_us: at, nodes }) {
  const event = run.eventAt(at - 1);
  const led = run.trace.partitions.filter(({ agreed }) => nodes.includes(after(agreed, event)?.leader ?? -1));
  const owners = run.trace.owners.filter(({ node }) => nodes.includes(node));
  return [...led.map(({ name }) => name), ...owners.flatMap(({ owns }) => after(owns, event)?.partitions ?? [])];
}

/**
 * Returns the partition on which an action has had the worst effect, if it has had one.
 * @param {import("../run.js").Run} run
 * @param {Action} action
 * @param {import("./session.js").Costs | null} costs
 */
function worstOf(run, action, costs) {
  const losses = costs?.records.filter(({ kind }) => kind === "lost") ?? [];
  const longest = [...(costs?.waits ?? [])].sort((one, other) => other.lasted_us - one.lasted_us);
  const harmed = [...losses, ...longest.filter(({ kind }) => kind === "write-wait"), ...longest]
    .filter(({ steps }) => steps.some(({ step }) => step === action.step))
    .map(({ partition }) => partition);
  const hit = partitionsHitBy(run, action);
  const isDrawn = (/** @type {string} */ name) => run.trace.partitions.some((partition) => partition.name === name);
  return [...harmed.filter((name) => hit.includes(name)), ...harmed, ...hit].find(isDrawn);
}

export class PartitionChoice {
  /** @param {() => void} onChange */
  constructor(onChange) {
    /** The learner's choice. It is empty while the page follows the faults. */
    this.chosen = "";
    /** @type {HTMLSelectElement} */
    this.select = h("select", {
      "aria-label": "Partition",
      onchange: () => {
        this.chosen = this.select.value;
        onChange();
      },
    });
    this.element = h("label", { class: "partition", hidden: true }, "Partition ", this.select);
  }

  /**
   * Returns the name of the partition to explain at a moment.
   * @param {{ run: import("../run.js").Run, actions: Action[], costs: import("./session.js").Costs | null }} history
   * @param {number} micros
   */
  at({ run, actions, costs }, micros) {
    if (this.chosen) return this.chosen;
    const past = actions.filter(({ at_us: at }) => at <= micros).reverse();
    for (const action of [...past, ...actions.slice(past.length)]) {
      const worst = worstOf(run, action, costs);
      if (worst) return worst;
    }
    return run.trace.partitions[0]?.name ?? "";
  }

  /**
   * @param {import("../run.js").ViewContext} context
   * @param {boolean} isNeeded whether the diagram leaves out partitions
   */
  show({ run, partition }, isNeeded) {
    this.element.hidden = !isNeeded;
    const names = run.trace.partitions.map(({ name }) => name);
    const following = this.chosen ? "the one that a fault has hit" : `${partition?.name}, following the faults`;
    if (isNeeded) offer(this.select, ["", ...names], this.chosen, following);
  }
}
