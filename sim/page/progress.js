// Remembers how far the learner has come in the course. It uses cookies, because the browser's other stores belong to
// one port, and `trial play` can get another at its next start.

/** The longest life that browsers give a cookie, in seconds. */
const COOKIE_LIFE = 400 * 24 * 3600;

/** @param {string} name */
function readCookie(name) {
  const cookie = document.cookie.split("; ").find((one) => one.startsWith(`${name}=`));
  return new URLSearchParams(cookie?.slice(name.length + 1));
}

/** @param {string} name @param {URLSearchParams} value */
function writeCookie(name, value) {
  // Both the lessons and the playground are one folder below the root of the site.
  const root = new URL("..", location.href).pathname;
  document.cookie = `${name}=${value}; Path=${root}; Max-Age=${COOKIE_LIFE}; SameSite=Strict`;
}

/** Returns the names of the course's challenges that were solved in this browser. */
export const solvedChallenges = () => readCookie("trial-solved").getAll("name");

/** @param {string} name */
export function rememberSolved(name) {
  const names = new Set([...solvedChallenges(), name]);
  writeCookie("trial-solved", new URLSearchParams([...names].map((one) => ["name", one])));
}

/** Returns the lesson that was open last, and the key of its slide. */
export function lastSlide() {
  const words = readCookie("trial-slide");
  return { lesson: words.get("lesson"), key: words.get("key") ?? "" };
}

/** @param {string} lesson @param {string} key */
export function rememberSlide(lesson, key) {
  writeCookie("trial-slide", new URLSearchParams({ lesson, key }));
}
