// Runs Trial in a web worker, so that the page stays responsive and the user can stop an endless run.

import { Trial } from "./trial.js";

/**
 * A request to the worker, with its time limit in milliseconds.
 * @typedef {{ module: WebAssembly.Module, question: object, time: number }} Order
 */

/** @type {Trial | undefined} */
let trial;
let until = 0;

addEventListener("message", (/** @type {MessageEvent<Order>} */ { data: { module, question, time } }) => {
  until = performance.now() + time;
  try {
    trial ??= new Trial(module, (progress) => {
      postMessage({ progress });
      return performance.now() < until;
    });
    postMessage({ ended: trial.ask(question) });
  } catch (error) {
    // Discard the instance, because its state is undefined after an error.
    trial = undefined;
    postMessage({ broke: error instanceof Error ? error.message : String(error) });
  }
});
