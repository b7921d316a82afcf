// Generates the guided tour: for each numbered scenario of the folder `tour`, the page of its run, opened as slides.

import { withTrace } from "./embed.js";

/** Returns whether a built-in scenario is a lesson of the tour. @param {string} story */
export const isLesson = (story) => /^tour\/\d/.test(story);

/**
 * Returns the pages of the lessons by their site paths.
 * @param {string[]} stories the names of all built-in scenarios
 * @param {(question: object) => any} ask sends a request to Trial
 * @returns {[string, string][]}
 */
export function lessonPages(stories, ask) {
  const [lessons, page] = [stories.filter(isLesson).sort(), ask({ do: "page" })];
  const link = (/** @type {number} */ index) => lessons[index] && `../${lessons[index]}.html`;
  return lessons.map((name, index) => {
    const { trace } = ask({ do: "run", subject: { name, text: ask({ do: "story", name }) } });
    const contents = "../tour.html";
    const tour = { lesson: index + 1, lessons: lessons.length, previous: link(index - 1) ?? contents, next: link(index + 1) ?? "../play/#story=tour/hands-on", contents, playground: `../play/#story=${name}` };
    return [`${name}.html`, withTrace(page, { ...trace, tour })];
  });
}
