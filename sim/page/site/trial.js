// Calls Trial's WebAssembly module with a JSON request and returns its JSON response. sim/browser/src/lib.rs is the
// Rust side.

/** @typedef {import("../play/clerk.js").Answer} Answer */

export class Trial {
  /**
   * @param {WebAssembly.Module} module
   * @param {(progress: any) => boolean} onProgress receives progress reports and returns whether to continue
   */
  constructor(module, onProgress) {
    /** @type {Answer} */
    this.ended = {};
    const text = (/** @type {number} */ at, /** @type {number} */ length) =>
      new TextDecoder().decode(new Uint8Array(this.memory.buffer, at, length));
    const page = {
      tell: (/** @type {number} */ at, /** @type {number} */ length) =>
        Number(onProgress(JSON.parse(text(at, length)))),
      end: (/** @type {number} */ at, /** @type {number} */ length, /** @type {number} */ isBroken) => {
        if (isBroken) throw new Error(text(at, length));
        this.ended = JSON.parse(text(at, length));
      },
    };
    const { exports } = new WebAssembly.Instance(module, { page });
    this.memory = /** @type {WebAssembly.Memory} */ (exports["memory"]);
    this.room = /** @type {(length: number) => number} */ (exports["room"]);
    this.call = /** @type {(at: number, length: number) => void} */ (exports["ask"]);
  }

  /**
   * @param {object} question
   * @returns {Answer}
   */
  ask(question) {
    const bytes = new TextEncoder().encode(JSON.stringify(question));
    // WebAssembly returns an address of 2^31 or more as a negative number.
    const at = this.room(bytes.length) >>> 0;
    new Uint8Array(this.memory.buffer).set(bytes, at);
    this.call(at, bytes.length);
    return this.ended;
  }
}
