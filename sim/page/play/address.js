// Encodes a scenario in the URL fragment (after `#`), which browsers do not send to the server.

/**
 * The scenario and options that the user chose. Mirrors `Subject` in sim/src/commands/playground/subject.rs.
 * @typedef {{
 *   name: string,
 *   text: string,
 *   era: string,
 *   seed: string,
 *   rules: string[],
 *   set: string[],
 *   beside: string,
 * }} Subject
 */
/**
 * A `Subject` with the profile for random failures, which is empty for the default profile.
 * @typedef {Subject & { profile: string }} Choices
 */

/** The maximum URL length. Mail and chat programs truncate longer URLs. */
export const LONGEST = 8000;
/** The maximum size of a decompressed scenario. */
const MOST_BYTES = 1_000_000;

/**
 * Returns the URL fragment. A built-in scenario is given by name; any other text is compressed.
 * @param {Choices} choices
 * @param {boolean} isStory whether the text is an unedited built-in scenario
 */
export async function written({ name, text, era, seed, rules, set, beside, profile }, isStory) {
  const words = new URLSearchParams(isStory ? { story: name } : { name, text: await packed(text) });
  if (era) words.set("era", era);
  if (seed) words.set("seed", seed);
  rules.forEach((rule) => words.append("rule", rule));
  set.forEach((setting) => words.append("set", setting));
  if (beside) words.set("beside", beside);
  if (profile) words.set("profile", profile);
  return `#${words}`;
}

/**
 * Parses a URL fragment. `text` is empty if it only names a built-in scenario. Returns null if it has no scenario.
 * @param {string} hash
 * @returns {Promise<Choices | null>}
 */
export async function read(hash) {
  const words = new URLSearchParams(hash.slice(1));
  const [story, text] = [words.get("story"), words.get("text")];
  if (!story && !text) return null;
  const word = (/** @type {string} */ name) => words.get(name) ?? "";
  return {
    name: story ?? (word("name") || "scenario.json"),
    text: text ? await unpacked(text) : "",
    era: word("era"),
    seed: word("seed"),
    rules: words.getAll("rule"),
    set: words.getAll("set"),
    beside: word("beside"),
    profile: word("profile"),
  };
}

/** @param {string} text */
export async function packed(text) {
  const stream = new Blob([text]).stream().pipeThrough(new CompressionStream("deflate-raw"));
  const bytes = new Uint8Array(await new Response(stream).arrayBuffer());
  const letters = Array.from(bytes, (byte) => String.fromCharCode(byte)).join("");
  return btoa(letters).replaceAll("+", "-").replaceAll("/", "_").replaceAll("=", "");
}

/** @param {string} packed */
export async function unpacked(packed) {
  const letters = atob(packed.replaceAll("-", "+").replaceAll("_", "/"));
  const bytes = Uint8Array.from(letters, (letter) => letter.charCodeAt(0));
  const reader = new Blob([bytes]).stream().pipeThrough(new DecompressionStream("deflate-raw")).getReader();
  const decoder = new TextDecoder("utf-8", { fatal: true });
  let [text, length] = ["", 0];
  for (;;) {
    const { done, value } = await reader.read();
    if (done) return text + decoder.decode();
    // Limit the output, because a small compressed input can expand enormously.
    length += value.length;
    if (length > MOST_BYTES) throw new Error("it exceeds the maximum size of a scenario");
    text += decoder.decode(value, { stream: true });
  }
}
