// Generates the HTML pages of the site: the manual, a page for each story, and the matrix of stories and releases.

import { existsSync, readFileSync, readdirSync } from "node:fs";
import { dirname, join, posix, sep } from "node:path";
import { Marked, Renderer } from "marked";

/** @typedef {{ story: string, title: string, lesson: string, read: string[] }} Story */
/**
 * @typedef {{
 *   releases: string[],
 *   letters: [string, string][],
 *   stories: { story: string, cells: [number, string, string][] }[],
 * }} Matrix
 */

/** Returns whether a built-in scenario is a lesson of the tour. @param {string} story */
const isLesson = (story) => /^tour\/\d/.test(story);

const escaped = (/** @type {string} */ text) =>
  text.replaceAll("&", "&amp;").replaceAll("<", "&lt;").replaceAll(">", "&gt;").replaceAll('"', "&quot;");

/** Returns the site path of a repository file, or null if the file is not published. @param {string} path */
function placeOf(path) {
  if (path === "README.md") return "index.html";
  if (path === "docs/README.md") return "manual.html";
  const page =
    /^docs\/(.+)\.md$/.exec(path) ?? /^([^/]+)\.md$/.exec(path) ?? /^(packages\/[^/]+)\/README\.md$/.exec(path);
  if (page) return `${page[1].toLowerCase()}.html`;
  const story = /^scenarios\/(.+)\.json$/.exec(path);
  if (story) return isLesson(story[1]) ? `${story[1]}.html` : `stories/${story[1]}.html`;
  return /^docs\/.+\.(png|gif)$/.test(path)
    ? path.slice("docs/".length)
    : path === "scenarios"
      ? "reference/course.html"
      : null;
}

/** Returns the relative path from a page to the root of the site. @param {string} place */
const rootFrom = (place) => "../".repeat(place.split("/").length - 1);

/**
 * Wraps a body in a complete HTML page with the navigation bar.
 * @param {string} place
 * @param {string} title
 * @param {string} body
 */
function page(place, title, body) {
  const top = rootFrom(place);
  const links = [
    ["index.html", "Trial"],
    ["play/", "Playground"],
    ["play/course.html", "Course"],
    ["reference/course.html", "Stories"],
    ["reference/matrix.html", "What breaks where"],
    ["manual.html", "Manual"],
  ];
  return `<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'self'; img-src 'self' data:">
<title>${escaped(title)}</title>
<link rel="icon" href="data:,">
<link rel="stylesheet" href="${top}site.css">
</head>
<body>
<nav>${links.map(([to, text]) => `<a href="${top}${to}">${text}</a>`).join("\n")}</nav>
<main>
${body}
</main>
</body>
</html>
`;
}

/** Returns the anchor that GitHub generates for a heading. @param {string} text */
const anchor = (text) =>
  text
    .toLowerCase()
    .replace(/<[^>]*>/g, "")
    .replace(/&#?\w+;/g, "")
    .replace(/[^\p{L}\p{N}\s_-]/gu, "")
    .trim()
    .replaceAll(" ", "-");

/**
 * Converts a Markdown file of the repository to HTML, and rewrites its links to point into the site.
 * @param {string} path
 * @param {string} text
 */
function manual(path, text) {
  const place = placeOf(path) ?? "";
  const renderer = new Renderer();
  renderer.heading = function ({ tokens, depth }) {
    const text = this.parser.parseInline(tokens);
    return `<h${depth} id="${anchor(text)}">${text}</h${depth}>\n`;
  };
  const siteLink = (/** @type {string} */ href) => {
    if (/^[a-z]+:/.test(href) || href.startsWith("#")) return href;
    const [file, hash] = href.split("#");
    const found = placeOf(posix.join(posix.dirname(path), file).replace(/\/$/, ""));
    return found && rootFrom(place) + found + (hash ? `#${hash}` : "");
  };
  renderer.link = function ({ href, tokens }) {
    const [to, text] = [siteLink(href), this.parser.parseInline(tokens)];
    // A link to a file that is not published, such as source code, becomes plain text.
    return to ? `<a href="${escaped(to)}">${text}</a>` : text;
  };
  renderer.image = ({ href, text }) => `<img src="${escaped(siteLink(href) ?? "")}" alt="${escaped(text)}">`;
  const table = renderer.table;
  renderer.table = function (token) {
    return `<div class="wide">${table.call(this, token)}</div>`;
  };
  const body = String(new Marked({ renderer }).parse(text));
  return { place, title: /^# (.*)$/m.exec(text)?.[1] ?? "Trial", body };
}

/** @param {string} root @param {string} story @param {string} ending */
function snapshot(root, story, ending) {
  const file = join(root, "snapshots", `${story}.${ending}`);
  return existsSync(file) ? readFileSync(file, "utf8").replace(/^---\n[^]*?\n---\n/, "") : "";
}

/**
 * Returns the path and HTML of a story's page: the story's text, and its result in each release.
 * @param {string} root
 * @param {Story} story
 * @returns {[string, string]}
 */
function storyPage(root, { story, title, lesson, read }) {
  const place = `stories/${story}.html`;
  const play = `${rootFrom(place)}play/edit.html#story=${encodeURIComponent(story)}`;
  const [text, eras] = [snapshot(root, story, "snap"), snapshot(root, story, "eras.snap")];
  const parts = [
    `<h1>${escaped(title)}</h1>`,
    lesson && `<p>${escaped(lesson)}</p>`,
    `<p><a class="run" href="${play}">Run it, and change it</a></p>`,
    text && `<pre>${escaped(text)}</pre>`,
    eras && `<h2>In other releases</h2>\n<pre>${escaped(eras)}</pre>`,
    read.length > 0 && `<p>Further reading: ${escaped(read.join(", "))}</p>`,
  ];
  return [place, page(place, title, parts.filter(Boolean).join("\n"))];
}

/**
 * Returns the table of stories by release. Each cell links to the editor, with that story and release.
 * @param {Matrix} matrix
 */
function table({ releases, letters, stories }) {
  const chapter = (/** @type {string} */ story) => (story.includes("/") ? dirname(story) : "");
  let last = "";
  const rows = stories.map(({ story, cells }) => {
    const own = releases.map((release, place) => {
      const cell = cells.find(([at]) => at === place);
      if (!cell) return "<td></td>";
      const address = `../play/edit.html#story=${encodeURIComponent(story)}&amp;era=${release}`;
      return `<td class="${/[·-]/.test(cell[1]) ? "" : "bad"}"><a href="${address}" title="${escaped(`${story} in ${release}: ${cell[2]}`)}">${escaped(cell[1])}</a></td>`;
    });
    const head =
      chapter(story) === last
        ? ""
        : `<tr><th class="chapter" colspan="${releases.length + 1}">${escaped((last = chapter(story)))}</th></tr>\n`;
    return `${head}<tr><th><a href="../stories/${story}.html">${escaped(story.split("/").pop() ?? story)}</a></th>${own.join("")}</tr>`;
  });
  const sorted = [...letters].sort(([one], [other]) => (one < other ? -1 : 1));
  const legend = [
    ["·", "holds"],
    ["-", "only loses records that the settings put at risk"],
    ...sorted,
    ["+", "more properties are violated"],
  ];
  return `<p>Each cell opens the story in that release. A dot (·) means that the scenario holds, a dash (-) that it only loses records that its settings put at risk, and a letter that a property is violated.</p>
<details><summary>What the letters mean</summary>
<ul class="legend">${legend.map(([sign, means]) => `<li><b>${escaped(sign)}</b> ${escaped(means)}</li>`).join("\n")}</ul></details>
<div class="wide matrix"><table>
<thead><tr><th></th>${releases.map((release) => `<th><span>${release}</span></th>`).join("")}</tr></thead>
<tbody>
${rows.join("\n")}
</tbody></table></div>`;
}

/**
 * Returns all pages and images by their site paths. Throws if a link is broken.
 * @param {string} root
 * @param {Story[]} stories
 * @param {Matrix} matrix
 * @param {{ course: string, matrix: string }} lists the Markdown of the two pages that only the site has
 * @param {[string, string][]} served the files of the playground and the tour
 * @returns {Map<string, string | Uint8Array>}
 */
export function pages(root, stories, matrix, lists, served) {
  /** @type {Map<string, string | Uint8Array>} */
  const all = new Map(served);
  const docs = readdirSync(join(root, "docs"), { encoding: "utf8", recursive: true })
    .map((name) => name.replaceAll(sep, "/"))
    .sort();
  /** Functions that add site-only content to a page. @type {Record<string, (body: string) => string>} */
  const more = {
    "README.md": (body) => body.replace("</p>", '</p>\n<p><a class="run" href="play/">Try it in your browser</a></p>'),
    "docs/tour.md": (body) => body.replace(/<code>(tour\/\d[\w-]+)<\/code>/g, '<a href="$1.html">$1</a>'),
    "docs/reference/matrix.md": (body) => body.replace(/<ul>|<h2/, (tag) => `${table(matrix)}${tag}`),
  };
  const libraries = readdirSync(join(root, "packages")).map((name) => `packages/${name}/README.md`);
  const chapters = docs.filter((name) => name.endsWith(".md")).map((name) => `docs/${name}`);
  const written = [
    "README.md",
    "ARCHITECTURE.md",
    "CHANGELOG.md",
    "CONTRIBUTING.md",
    "SECURITY.md",
    ...libraries,
    ...chapters,
  ];
  const texts = new Map(written.map((path) => [path, readFileSync(join(root, path), "utf8")]));
  texts.set("docs/reference/course.md", lists.course);
  texts.set("docs/reference/matrix.md", lists.matrix);
  for (const [path, text] of texts) {
    const { place, title, body } = manual(path, text);
    all.set(place, page(place, title, more[path]?.(body) ?? body));
  }
  stories.forEach((story) => all.set(...storyPage(root, story)));
  docs
    .filter((name) => /\.(png|gif)$/.test(name))
    .forEach((name) => all.set(name, readFileSync(join(root, "docs", name))));
  for (const link of brokenLinks(all)) throw new Error(`broken link: ${link}`);
  return all;
}

/**
 * Returns the links whose target page or anchor does not exist on the site.
 * @param {Map<string, string | Uint8Array>} all
 */
function brokenLinks(all) {
  const found = [];
  for (const [place, content] of all) {
    if (typeof content !== "string" || place.startsWith("play/")) continue;
    for (const [, href] of content.matchAll(/<a (?:class="\w+" )?href="([^"]*)"/g)) {
      if (/^[a-z]+:/.test(href)) continue;
      const [file, hash] = href.split("#");
      const target = file ? posix.join(posix.dirname(place), file) : place;
      if (target.startsWith("play/")) continue;
      const there = all.get(target);
      if (there === undefined || (hash && !String(there).includes(`id="${hash}"`))) found.push(`${place}: ${href}`);
    }
  }
  return found;
}
