// The page's client for a web worker that runs Trial. The worker handles one request at a time and can be stopped.

/** @typedef {import("./trial.js").Answer} Answer */

/** The error for a pending request when the user presses "Stop" or the worker times out. */
export class Stopped extends Error {}

/** A worker that reports nothing for this many milliseconds is stopped. */
const SILENCE = 75_000;

export class Clerk {
  /** @param {Promise<WebAssembly.Module>} module */
  constructor(module) {
    this.module = module;
    /** @type {Worker | null} */
    this.worker = null;
    /** Rejects the pending request. @type {((why: Error) => void) | null} */
    this.leave = null;
    /** @type {Promise<unknown>} */
    this.last = Promise.resolve();
  }

  /**
   * Sends a request after all earlier requests have completed.
   * @param {object} question
   * @param {number} time the time limit of a search, in milliseconds
   * @param {(progress: any) => void} onProgress
   * @returns {Promise<Answer>}
   */
  ask(question, time, onProgress = () => {}) {
    const answer = this.last.then(async () => this.now(await this.module, question, time, onProgress));
    this.last = answer.catch(() => {});
    return answer;
  }

  /**
   * @param {WebAssembly.Module} module
   * @param {object} question
   * @param {number} time
   * @param {(progress: any) => void} onProgress
   * @returns {Promise<Answer>}
   */
  now(module, question, time, onProgress) {
    const worker = (this.worker ??= new Worker(new URL("worker.js", import.meta.url), { type: "module" }));
    const wait = () => setTimeout(() => this.stop(`stopped after ${SILENCE / 1000} s without progress: the run may never end`), SILENCE);
    let late = wait();
    /** @type {Promise<Answer>} */
    const answer = new Promise((resolve, reject) => {
      this.leave = reject;
      worker.onmessage = ({ data }) => {
        if (data.progress) {
          clearTimeout(late);
          late = wait();
          onProgress(data.progress);
        } else if (data.ended) resolve(data.ended);
        else this.stop(data.broke, Error);
      };
      worker.onerror = (event) => this.stop(event.message || "the worker cannot be loaded", Error);
      worker.postMessage({ module, question, time });
    });
    return answer.finally(() => clearTimeout(late));
  }

  /**
   * Terminates the worker and rejects the pending request. The next request starts a new worker.
   * @param {string} why
   * @param {new (why: string) => Error} Kind
   */
  stop(why, Kind = Stopped) {
    this.worker?.terminate();
    this.worker = null;
    this.leave?.(new Kind(why));
  }
}
