// Runs `trial serve`, or joins the server that has started this process.

"use strict";

const { spawn } = require("node:child_process");
const process = require("node:process");
const { createInterface } = require("node:readline");
const { findBinary } = require("./binary.js");

const STOP_TIMEOUT_MS = 10_000;

/** @typedef {{ bootstrapServers: string, controlUrl: string, stop: () => Promise<void> }} Server */

/**
 * @param {string[]} args The arguments of `trial serve`.
 * @returns {Promise<Server>}
 */
function startServer(args) {
  const binary = findBinary();
  // `trial test` has this default, and reports must work under both commands.
  const defaults = args.some((argument) => argument.startsWith("--record-id")) ? [] : ["--record-id=key"];
  // The server ends with `cat`, whose input closes when this process ends, even by SIGKILL.
  const child = spawn(binary, ["serve", ...defaults, ...args, "--", "cat"]);
  const exited = new Promise((resolve) => child.once("exit", resolve));

  /** @returns {Promise<void>} Resolves when the server has finished the file of `--record`, and has ended. */
  async function stop() {
    child.ref();
    child.stdin.destroy();
    const timer = setTimeout(() => child.kill("SIGKILL"), STOP_TIMEOUT_MS);
    await exited;
    clearTimeout(timer);
  }

  return new Promise((resolve, reject) => {
    let started = false;
    let messages = "";
    let bootstrapServers = "";
    child.on("error", (cause) => {
      reject(new Error(`cannot run ${binary}: ${cause.message}; set TRIAL to the Trial binary's path`, { cause }));
    });
    child.on("close", () => reject(new Error(`trial serve did not start:\n${messages}`)));
    child.stderr.setEncoding("utf8").on("data", (text) => {
      if (started) process.stderr.write(text);
      else messages += text;
    });
    createInterface({ input: child.stdout }).on("line", (line) => {
      const [name, address] = line.split("=");
      if (started) {
        // The final verdict is left out, because the test has already checked it.
        if (!child.stdin.destroyed) process.stderr.write(`${line}\n`);
      } else if (name === "bootstrap.servers") {
        bootstrapServers = address;
      } else if (name === "control") {
        started = true;
        process.stderr.write(messages);
        unref(child);
        resolve({ bootstrapServers, controlUrl: address, stop });
      }
    });
  });
}

/**
 * Lets this process end even if a test has not closed its cluster.
 * @param {import("node:child_process").ChildProcess} child
 * @returns {void}
 */
function unref(child) {
  child.unref();
  for (const pipe of child.stdio) {
    /** @type {import("node:net").Socket} */ (pipe).unref();
  }
}

/**
 * @param {string} controlUrl
 * @param {string[]} args The arguments that a new server would get.
 * @returns {Server}
 */
function joinServer(controlUrl, args) {
  const bootstrapServers = process.env.BOOTSTRAP_SERVERS;
  if (!bootstrapServers) throw new Error("TRIAL_CONTROL is set, but BOOTSTRAP_SERVERS is not");
  // A warning would be lost, because `trial test` hides the output of a command that passes.
  if (args.length > 0 && process.env.TRIAL_IGNORE_OPTIONS !== "1") {
    throw new Error(
      `the options \`${args.join(" ")}\` have no effect on a joined cluster: ` +
        "pass them to `trial test` or `trial serve`, and set TRIAL_IGNORE_OPTIONS=1",
    );
  }
  return { bootstrapServers, controlUrl, stop: async () => {} };
}

module.exports = { joinServer, startServer };
