// Sends requests to `trial play`. The site replaces this module with site/clerk.js, which runs Trial in the browser.

/**
 * An error in a request or in its scenario.
 * @typedef {{ what: string, help: string[], line?: number, column?: number, from?: number, to?: number }} Problem
 */
/** @typedef {{ answer?: any, problems?: Problem[], text?: string }} Answer */

/** Whether Trial runs as WebAssembly. */
export const RUNS_IN_BROWSER = false;

/** The error of a pending request that the user has stopped. */
export class Stopped extends Error {}

/** Sends one request at a time. */
export class Clerk {
  constructor() {
    /** @type {AbortController | null} */
    this.pending = null;
    /** @type {Promise<unknown>} */
    this.last = Promise.resolve();
  }

  /**
   * Sends a request after all earlier ones have completed.
   * @param {object} question
   * @param {(progress: any) => void} onProgress
   * @returns {Promise<Answer>}
   */
  ask(question, onProgress = () => {}) {
    const answer = this.last.then(() => {
      this.pending = new AbortController();
      return post(question, onProgress, this.pending.signal);
    });
    this.last = answer.catch(() => {});
    return answer;
  }

  /** Ends the pending request. The server stops its run when the connection closes. @param {string} why */
  stop(why) {
    this.pending?.abort(new Stopped(why));
  }
}

/**
 * @param {object} question
 * @param {(progress: any) => void} onProgress
 * @param {AbortSignal} signal
 * @returns {Promise<Answer>}
 */
async function post(question, onProgress, signal) {
  const unreachable = () => {
    signal.throwIfAborted();
    throw new Error("`trial play` does not answer. Start it again, and open the address that it prints");
  };
  const response = await fetch("ask", {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(question),
    signal,
  }).catch(unreachable);
  if (!response.ok || !response.body) throw new Error(await response.text());
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  /** @type {Answer | undefined} */
  let answer;
  let unfinished = "";
  for (;;) {
    const { done, value } = await reader.read().catch(unreachable);
    if (done) return answer ?? unreachable();
    const lines = value.split("\n");
    lines[0] = unfinished + lines[0];
    unfinished = lines.pop() ?? "";
    for (const line of lines) {
      const { progress, ended } = JSON.parse(line);
      if (ended) answer = ended;
      else onProgress(progress);
    }
  }
}
