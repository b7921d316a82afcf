// Starts `trial serve`, and calls its control API. Copy this file into your project.

import { spawn } from "node:child_process";
import { once } from "node:events";
import process from "node:process";
import { createInterface } from "node:readline";

/**
 * Starts `trial serve`, and resolves when it has printed its addresses.
 * @param {string[]} options Command-line options of `trial serve`.
 */
export async function startTrial(...options) {
  const server = spawn(process.env.TRIAL ?? "trial", ["serve", ...options], { stdio: ["ignore", "pipe", "inherit"] });
  await once(server, "spawn");
  const lines = createInterface({ input: server.stdout })[Symbol.asyncIterator]();

  /** @param {string} prefix The text before the address in the next line of output. */
  async function readAddress(prefix) {
    const { value } = await lines.next();
    if (!value?.startsWith(prefix)) throw new Error(`trial serve did not print ${prefix}`);
    return value.slice(prefix.length);
  }
  const brokers = (await readAddress("bootstrap.servers=")).split(",");
  const control = await readAddress("control=");

  /**
   * @param {string} path
   * @param {unknown} [body] The body of a POST request. Without it, the request is a GET.
   */
  async function call(path, body) {
    const post = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
    const response = await fetch(control + path, body === undefined ? {} : post);
    if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
    return response.json();
  }

  return {
    brokers,
    /** @param {object[]} steps The scenario steps to execute. The promise resolves when they are done. */
    steps: (...steps) => call("/steps", steps),
    verdict: () => call("/verdict"),
    reset: () => call("/reset", {}),
    stop: () => server.kill("SIGKILL"),
  };
}
