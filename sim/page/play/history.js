// Keeps a learner's session in the address of the page, so that it survives a reload and can be sent as a link. An
// action that erases steps begins a new entry of the browser's history, so that Back undoes it.

/** @typedef {import("./session.js").Session} Session */
/**
 * What an entry of the history has besides its address: the moment that was shown when the learner left it, and whether
 * it shows the details.
 * @typedef {{ micros?: number, hasDetails?: boolean }} Entry
 */

/** Returns a checksum of a text, by the function FNV-1a. @param {string} text */
function checksum(text) {
  let sum = 0x811c9dc5;
  for (const byte of new TextEncoder().encode(text)) sum = Math.imul(sum ^ byte, 0x01000193);
  return (sum >>> 0).toString(36);
}

export class SessionHistory {
  /** @param {string} text the scenario file */
  constructor(text) {
    this.checksum = checksum(text);
    /** Whether the browser has gone to another entry, which the page has not read yet. */
    this.isAhead = false;
    /** Whether the address has steps that the page could not play. */
    this.isUnplayed = false;
  }

  /** @returns {Entry} */
  get entry() {
    return history.state ?? {};
  }

  /**
   * Returns the session of the address, and whether it was made with another text of the scenario file.
   * @returns {{ session: Partial<Session>, isOfOtherText: boolean }}
   * @throws if the address has only a part of a session
   */
  read() {
    this.isAhead = false;
    try {
      const words = new URLSearchParams(location.hash.slice(1));
      const { checksum: kept, ...session } = JSON.parse(words.get("session") ?? "{}");
      return { session, isOfOtherText: kept !== undefined && kept !== this.checksum };
    } catch (cause) {
      throw new Error("the link is incomplete", { cause });
    }
  }

  /**
   * Begins a new entry with the same address.
   * @param {number} micros the moment to which Back returns
   * @param {Entry} entry
   */
  beginEntry(micros, entry = {}) {
    if (this.isAhead) return;
    history.replaceState({ micros }, "");
    history.pushState(entry, "");
  }

  /**
   * Writes a session into the address. It never replaces steps that the page is not showing.
   * @param {Partial<Session> | null} session null if the learner has done nothing
   */
  keep(session) {
    if (this.isAhead || (this.isUnplayed && !session)) return;
    if (this.isUnplayed) history.pushState({}, "");
    this.isUnplayed = false;
    const words = new URLSearchParams(location.hash.slice(1));
    words.delete("session");
    if (session) words.set("session", JSON.stringify({ ...session, checksum: this.checksum }));
    history.replaceState(history.state, "", words.size > 0 ? `#${words}` : location.pathname);
  }
}
