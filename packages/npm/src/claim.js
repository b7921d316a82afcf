// Detects tests that use one joined cluster at the same time, and would reset it under each other.
//
// Test runners give each file its own process, and Node has no file locks. So a test first creates an empty file with
// its process id in the name, and then looks for those of other tests. Of two tests, at least one sees the other.

"use strict";

const { randomUUID } = require("node:crypto");
const fs = require("node:fs");
const { tmpdir } = require("node:os");
const path = require("node:path");
const process = require("node:process");

/**
 * Claims a joined cluster, and throws if another test has claimed it.
 * @param {string} controlUrl
 * @param {"test" | "suite"} holder A suite need not close a joined cluster, so its claim binds only other processes.
 * @returns {() => void} Ends the claim. The end of the process also does.
 */
function claim(controlUrl, holder) {
  // Under `trial test`, seeds run side by side with equal addresses, but each has its own directory.
  const directory = path.join(process.env.TRIAL_INSTANCE_DIR || tmpdir(), `trial-kafka-${process.getuid?.()}`);
  const cluster = encodeURIComponent(controlUrl);
  const own = [cluster, process.pid, holder, randomUUID()].join("+");
  /** @type {(name: string) => void} */
  const remove = (name) => fs.rmSync(path.join(directory, name), { force: true });
  try {
    fs.mkdirSync(directory, { recursive: true, mode: 0o700 });
    fs.writeFileSync(path.join(directory, own), "", { flag: "wx" });
  } catch {
    // Tests that run one at a time must also work without a writable directory.
    return () => {};
  }
  for (const name of fs.readdirSync(directory)) {
    const [otherCluster, pid, otherHolder] = name.split("+");
    if (name === own || otherCluster !== cluster) continue;
    if (!isRunning(Number(pid))) {
      remove(name);
    } else if (Number(pid) !== process.pid || otherHolder === "test") {
      remove(own);
      throw new Error(
        `the joined cluster is in use by another test, in process ${pid}: run one test at a time, with ` +
          "`node --test --test-concurrency=1`, `jest --runInBand` or `vitest --no-file-parallelism`",
      );
    }
  }
  return () => remove(own);
}

/**
 * @param {number} pid
 * @returns {boolean} Whether this user has a process with that id.
 */
function isRunning(pid) {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

module.exports = { claim };
