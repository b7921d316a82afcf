// Embeds a trace in the page of a run, as `trial view` does.

/**
 * @param {string} page the page without a trace
 * @param {object} trace
 */
export function withTrace(page, trace) {
  const data = JSON.stringify(trace).replaceAll("<", "\\u003c");
  return page.replace('id="trace">null', () => `id="trace">${data}`);
}
