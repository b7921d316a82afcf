// Finds the Trial binary.

"use strict";

const process = require("node:process");

/** @returns {string} $TRIAL, or else the binary in the package for this platform. */
function findBinary() {
  if (process.env.TRIAL) return process.env.TRIAL;
  const name = `trial-kafka-${process.platform}-${process.arch}`;
  try {
    return require.resolve(`${name}/trial-kafka`);
  } catch (cause) {
    throw new Error(`the Trial binary is missing: install the tarball of ${name}, or set TRIAL to its path`, { cause });
  }
}

module.exports = { findBinary };
