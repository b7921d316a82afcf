// Implements index.d.ts. The package is CommonJS, so that Jest loads it without configuration.

"use strict";

const { AssertionError } = require("node:assert");
const { once } = require("node:events");
const http = require("node:http");
const process = require("node:process");
const { text } = require("node:stream/consumers");
const { claim } = require("./claim.js");
const { joinServer, startServer } = require("./server.js");

/** @import * as api from "../index.js" */

/** @type {typeof api.withCluster} */
async function withCluster(test, options) {
  const cluster = await openCluster("test", options);
  try {
    if (process.env.TRIAL_CONTROL) await cluster.reset();
    await test(cluster);
    await cluster.check();
  } finally {
    await cluster.close();
  }
}

/** @type {typeof api.startCluster} */
function startCluster(options) {
  return openCluster("suite", options);
}

/**
 * @param {"test" | "suite"} holder Whether one test uses the cluster, or several.
 * @param {api.Options} [options]
 * @returns {Promise<api.Cluster>}
 */
async function openCluster(holder, options = {}) {
  const args = serveArguments(options);
  const { TRIAL_CONTROL: joinedUrl, TRIAL_TOKEN: token } = process.env;
  const { bootstrapServers, controlUrl, stop } = joinedUrl ? joinServer(joinedUrl, args) : await startServer(args);
  /** @type {(() => void) | undefined} */
  let release;
  /** @type {api.Cluster} */
  const cluster = {
    bootstrapServers,
    brokers: bootstrapServers.split(","),
    controlUrl,
    async steps(...steps) {
      const { warnings } = await call(`${controlUrl}/steps`, token, steps);
      for (const warning of warnings) process.emitWarning(warning, "TrialWarning");
    },
    async report(report) {
      await call(`${controlUrl}/report`, token, report);
    },
    state: () => call(`${controlUrl}/state`, token),
    verdict: () => call(`${controlUrl}/verdict`, token),
    async check() {
      const { ok, summary } = await cluster.verdict();
      if (!ok) throw new AssertionError({ message: summary.join("\n"), operator: "fail" });
    },
    async reset() {
      // Only a reset claims the cluster, because the instances of a service may all join it to send reports.
      if (joinedUrl) release ??= claim(controlUrl, holder);
      await call(`${controlUrl}/reset`, token, {});
    },
    async close() {
      release?.();
      release = undefined;
      await stop();
    },
  };
  return cluster;
}

/**
 * @param {api.Options} options
 * @returns {string[]} The options as arguments of `trial serve`.
 */
function serveArguments({ release, scenario, arguments: further = [], ...others }) {
  const [unknown] = Object.keys(others);
  if (unknown) throw new TypeError(`there is no option \`${unknown}\`; use release, scenario or arguments`);
  if (!Array.isArray(further)) throw new TypeError("`arguments` must be an array of strings");
  const args = [];
  if (scenario) args.push(scenario);
  if (release) args.push(`--era=${release}`);
  return [...args, ...further];
}

/**
 * Sends a request to the control API. It has no timeout, because steps have their own time limits.
 * @param {string} url
 * @param {string | undefined} token
 * @param {unknown} [body] The body of a POST request. Without it, the request is a GET.
 * @returns {Promise<any>} The body of the response.
 */
async function call(url, token, body) {
  const json = JSON.stringify(body);
  // The global agent and `fetch` can be configured to use a proxy.
  const request = http.request(url, { method: body === undefined ? "GET" : "POST", agent: new http.Agent() });
  request.setHeader("Content-Type", "application/json");
  if (token) request.setHeader("Authorization", `Bearer ${token}`);
  let response;
  let result;
  try {
    [response] = await once(request.end(json), "response");
    result = JSON.parse(await text(response));
  } catch (cause) {
    throw new Error(`no valid response from ${url}: ${cause}`, { cause });
  }
  if (response.statusCode !== 200) throw new Error(result.error);
  return result;
}

module.exports = { startCluster, withCluster };
