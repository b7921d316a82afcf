#!/usr/bin/env node
// The command `trial-kafka`, which runs the Trial binary.

"use strict";

const { spawn } = require("node:child_process");
const { once } = require("node:events");
const { existsSync, realpathSync } = require("node:fs");
const { constants } = require("node:os");
const process = require("node:process");
const { isatty } = require("node:tty");
const { findBinary } = require("./binary.js");

/** @returns {Promise<void>} */
async function main() {
  // If TRIAL names this script, the script would start itself without end.
  const override = process.env.TRIAL ?? "";
  if (override === "trial-kafka" || (existsSync(override) && realpathSync(override) === __filename)) {
    delete process.env.TRIAL;
  }
  const child = spawn(findBinary(), process.argv.slice(2), { argv0: "trial-kafka", stdio: "inherit" });
  process.on("SIGTERM", () => child.kill("SIGTERM"));
  process.on("SIGHUP", () => child.kill("SIGHUP"));
  process.on("SIGINT", () => {
    // A terminal sends Ctrl-C to the child too, and a second signal would end Trial without a verdict.
    if (![0, 1, 2].some(isatty)) child.kill("SIGINT");
  });
  await once(child, "exit");
  process.exitCode = child.signalCode ? 128 + constants.signals[child.signalCode] : child.exitCode;
}

main().catch((/** @type {Error} */ error) => {
  console.error(`error: ${error.message}`);
  process.exitCode = 2;
});
