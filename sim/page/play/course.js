// The table of contents of the course: the lessons of the tour with their challenges, and then all built-in stories.

import { h } from "../dom.js";
import { lastSlide, solvedChallenges } from "../progress.js";
import { fetchFile } from "./files.js";

/** @typedef {{ story: string, chapter: string, title: string }} Story */

/** @type {{ lessons: import("../run.js").Lesson[], chapters: { name: string, about: string }[], stories: Story[] }} */
const { lessons, chapters, stories } = await (await fetchFile("about.json")).json();
const solved = solvedChallenges();

/** @param {import("../run.js").Lesson} lesson */
function lessonEntry({ name, title, challenge }) {
  const isSolved = solved.includes(challenge.name);
  const task = h("a", { href: `./#open=${challenge.name}` }, challenge.title);
  return h(
    "li",
    { class: isSolved ? "solved" : undefined },
    h("a", { href: `../${name}.html` }, title),
    h("small", {}, isSolved ? "✓ Solved: " : "Challenge: ", task),
  );
}

/** @param {{ name: string, about: string }} chapter */
function chapterEntry({ name, about }) {
  const links = stories
    .filter(({ chapter }) => chapter === name)
    .map(({ story, title }) => h("li", {}, h("a", { href: `./#open=${story}` }, title)));
  return h("details", {}, h("summary", {}, h("b", {}, name), `: ${about}`), h("ul", {}, ...links));
}

/** Renders the link to the slide that was open last, or else to the next lesson whose challenge is not solved. */
function startLink() {
  const { lesson, key } = lastSlide();
  const last = lessons.findIndex(({ name }) => name === lesson);
  const unsolved = lessons.filter(({ challenge }) => !solved.includes(challenge.name));
  if (unsolved.length === 0) return h("b", {}, "You have solved every challenge.");
  const next = unsolved.find((one) => lessons.indexOf(one) >= last) ?? unsolved[0];
  const isBegun = next.name === lesson;
  return h(
    "a",
    { class: "start", href: `../${next.name}.html${isBegun ? `#${key}` : ""}` },
    next === lessons[0] && !isBegun ? "Start the first lesson" : `Continue with lesson ${lessons.indexOf(next) + 1}`,
  );
}

document.body.append(
  h(
    "main",
    {},
    h("h1", {}, "Learn Kafka by breaking it"),
    h(
      "p",
      {},
      "Each lesson is a few slides. It ends in a running cluster, with a challenge that Trial's checks judge.",
    ),
    h("p", {}, startLink()),
    h("ol", { class: "lessons" }, ...lessons.map(lessonEntry)),
    h("h2", {}, "More stories"),
    h("p", {}, "Each one plays in the playground, where you can add your own faults."),
    ...chapters.filter(({ name }) => !["tour", "challenges"].includes(name)).map(chapterEntry),
  ),
);
