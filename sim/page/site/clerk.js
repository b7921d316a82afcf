// Sends requests to a web worker that runs Trial as WebAssembly. On the site, this module replaces play/clerk.js.

import { fetchFile } from "../play/files.js";

/** @typedef {import("../play/clerk.js").Answer} Answer */

/** Whether Trial runs as WebAssembly. */
export const RUNS_IN_BROWSER = true;

/** The error for a pending request when the user presses "Stop" or the worker times out. */
export class Stopped extends Error {}

/** A worker that reports nothing for this many milliseconds is stopped. */
const SILENCE = 75_000;
/** The time limit of a search, in milliseconds. */
const SEARCH_TIME = 60_000;

/** Loads the WebAssembly module. The file is gzipped, but some servers deliver it decompressed. */
async function loadModule() {
  const bytes = await (await fetchFile("trial.wasm.gz")).arrayBuffer();
  const isPacked = new Uint8Array(bytes)[0] === 0x1f;
  return WebAssembly.compile(
    isPacked
      ? await new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).arrayBuffer()
      : bytes,
  );
}

/** The module that all workers share. @type {Promise<WebAssembly.Module> | undefined} */
let sharedModule;

/** Sends one request at a time. */
export class Clerk {
  constructor() {
    sharedModule ??= loadModule();
    this.module = sharedModule;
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
   * @param {(progress: any) => void} onProgress
   * @returns {Promise<Answer>}
   */
  ask(question, onProgress = () => {}) {
    const answer = this.last.then(async () => this.now(await this.module, question, onProgress));
    this.last = answer.catch(() => {});
    return answer;
  }

  /**
   * @param {WebAssembly.Module} module
   * @param {object} question
   * @param {(progress: any) => void} onProgress
   * @returns {Promise<Answer>}
   */
  now(module, question, onProgress) {
    const worker = (this.worker ??= new Worker(new URL("worker.js", import.meta.url), { type: "module" }));
    const wait = () =>
      setTimeout(() => this.stop(`stopped after ${SILENCE / 1000} s without progress: the run may never end`), SILENCE);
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
      worker.postMessage({ module, question, time: SEARCH_TIME });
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
