// Tests the library with the binary in $TRIAL.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import http from "node:http";
import process from "node:process";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";
import { startCluster, withCluster } from "trial-kafka";

const cwd = new URL("..", import.meta.url);

function setEnv(t, name, value) {
  const former = process.env[name] ?? "";
  process.env[name] = value;
  t.after(() => (process.env[name] = former));
}

function isListening(controlUrl) {
  return fetch(`${controlUrl}/state`).then(Boolean, () => false);
}

test("options describe the cluster", async () => {
  const cluster = await startCluster({ release: "3.9.1", arguments: ["--brokers", "4"] });
  const releases = (await cluster.state()).brokers.map((broker) => broker.release);
  assert.deepEqual(releases, Array(4).fill("3.9.1"));
  await cluster.close();
  await assert.rejects(cluster.state(), /no valid response/);
});

test("the verdict fails a test", async () => {
  const losing = withCluster((cluster) => cluster.report({ acknowledged: ["order-1"] }));
  await assert.rejects(losing, { name: "AssertionError", message: /"order-1": reported as acknowledged/ });
});

test("errors name their cause", async (t) => {
  await withCluster((cluster) => assert.rejects(cluster.steps({ kil: "broker-0" }), /did you mean `kill`/));
  await assert.rejects(startCluster({ scenario: "missing.json" }), /did not start.*missing\.json/s);
  await assert.rejects(startCluster({ era: "3.9" }), /no option `era`/);
  setEnv(t, "TRIAL", "./missing");
  await assert.rejects(startCluster(), /cannot run \.\/missing/);
  process.env.TRIAL = "";
  await assert.rejects(startCluster(), /binary is missing/);
});

test("joins with a token, resets, and refuses options", async (t) => {
  setEnv(t, "TRIAL_TOKEN", "secret");
  await withCluster(async (outer) => {
    setEnv(t, "TRIAL_CONTROL", outer.controlUrl);
    setEnv(t, "BOOTSTRAP_SERVERS", outer.bootstrapServers);
    await assert.rejects(startCluster({ release: "3.9" }), /no effect/);
    setEnv(t, "TRIAL_IGNORE_OPTIONS", "1");
    await outer.report({ acknowledged: ["forgotten in the reset"] });
    await withCluster((joined) => joined.steps({ create_topic: { topic: "orders" } }), { release: "3.9" });
    assert.ok((await outer.state()).topics.orders);
  });
});

/** Starts a cluster that later calls, and child processes, join. */
async function startOuter(t) {
  const outer = await startCluster();
  t.after(() => outer.close());
  setEnv(t, "TRIAL_CONTROL", outer.controlUrl);
  setEnv(t, "BOOTSTRAP_SERVERS", outer.bootstrapServers);
  return outer;
}

for (const [name, opening] of [
  ["withCluster", "trial.withCluster(hold)"],
  ["startCluster", "trial.startCluster().then((cluster) => cluster.reset().then(() => hold(cluster)))"],
]) {
  test(`a joined cluster is refused while another process uses it with ${name}`, { timeout: 30_000 }, async (t) => {
    const outer = await startOuter(t);
    const program = `
      const trial = require("trial-kafka");
      async function hold(cluster) {
        await cluster.steps({ create_topic: { topic: "orders" } });
        console.log("ready");
        await require("node:events").once(process.stdin, "data");
      }
      ${opening};`;
    const other = spawn(process.execPath, ["-e", program], { cwd });
    t.after(() => other.kill());
    await once(other.stdout, "data");
    await assert.rejects(withCluster(assert.fail), new RegExp(`in use .* process ${other.pid}: .*concurrency=1`));
    const reporter = await startCluster();
    await assert.rejects(reporter.reset(), /in use/);
    assert.ok((await outer.state()).topics.orders);

    other.kill("SIGKILL");
    await once(other, "exit");
    await withCluster(async (joined) => assert.deepEqual((await joined.state()).topics, {}));
  });
}

test("in one process, only a running test keeps others from a joined cluster", async (t) => {
  await startOuter(t);
  const unclosed = await startCluster();
  t.after(() => unclosed.close());
  await unclosed.reset();
  await withCluster(() => assert.rejects(withCluster(assert.fail), /in use/));
  await assert.doesNotReject(withCluster((cluster) => cluster.reset()));
});

test("avoids the global agent, which may use a proxy", async (t) => {
  t.mock.method(http.globalAgent, "addRequest", () => assert.fail("the global agent was used"));
  await withCluster(() => {});
});

test("the server ends when its owner is killed", { timeout: 30_000 }, async (t) => {
  const program = `
    require("trial-kafka").startCluster().then((cluster) => console.log(cluster.controlUrl));
    process.stdin.resume();`;
  const owner = spawn(process.execPath, ["-e", program], { cwd });
  t.after(() => owner.kill());
  const controlUrl = String(await once(owner.stdout, "data")).trim();
  assert.ok(await isListening(controlUrl));
  owner.kill("SIGKILL");
  while (await isListening(controlUrl)) await setTimeout(20, undefined, { signal: t.signal });
});

test("the command passes on its arguments and the exit code", () => {
  const { status, stderr } = spawnSync(process.execPath, ["src/cli.js", "serve", "--era=99"], { cwd });
  assert.equal(status, 2);
  assert.match(String(stderr), /no Kafka release called `99`/);
});
