// Finds the way of a link between two boxes of the diagram, so that it crosses no box.

/** @typedef {[x: number, y: number]} Point */
/** The points of a line, from its start to its end. @typedef {Point[]} Route */

/** The distances that a link keeps from the boxes which it passes, in pixels. The first one with room is used. */
const CLEARANCES = [12, 4, 2];
/** A link may leave the diagram by this many pixels to each side. Every page has that much room there. */
const MARGIN = 4;
/** The number of straight pieces that draw a curve. */
const PIECES = 20;
/** Neighbours in a row are joined by a straight line if their gap has at least this many pixels. */
const NARROWEST_GAP = 30;

/** @param {DOMRect} box */
const middleOf = (box) => box.left + box.width / 2;

/** @param {Point} one @param {Point} other */
const distance = (one, other) => Math.hypot(one[0] - other[0], one[1] - other[1]);

/**
 * Returns whether a straight line passes through the inside of a box.
 * @param {Point} start
 * @param {Point} end
 * @param {DOMRect} box
 */
function passesThrough(start, end, box) {
  // Narrow the part of the line that is inside the box, first horizontally and then vertically.
  let enters = 0;
  let leaves = 1;
  for (const [axis, low, high] of [
    [0, box.left + 0.5, box.right - 0.5],
    [1, box.top + 0.5, box.bottom - 0.5],
  ]) {
    const length = end[axis] - start[axis];
    if (length === 0) {
      if (start[axis] <= low || start[axis] >= high) return false;
      continue;
    }
    const atLow = (low - start[axis]) / length;
    const atHigh = (high - start[axis]) / length;
    enters = Math.max(enters, Math.min(atLow, atHigh));
    leaves = Math.min(leaves, Math.max(atLow, atHigh));
  }
  return enters < leaves;
}

/** @param {Route} route @param {DOMRect[]} boxes */
const crossedBoxes = (route, boxes) =>
  boxes.filter((box) => route.slice(1).some((end, index) => passesThrough(route[index], end, box)));

/**
 * Returns a cubic curve that leaves and reaches its ends vertically.
 * @param {Point} start
 * @param {number} startPull the height towards which the curve leaves its start
 * @param {number} endPull
 * @param {Point} end
 * @returns {Route}
 */
function verticalCurve(start, startPull, endPull, end) {
  return Array.from({ length: PIECES + 1 }, (_, piece) => {
    const t = piece / PIECES;
    const weights = [(1 - t) ** 3, 3 * t * (1 - t) ** 2, 3 * t ** 2 * (1 - t), t ** 3];
    const blend = (/** @type {number[]} */ values) =>
      values.reduce((sum, value, index) => sum + value * weights[index], 0);
    return [blend([start[0], start[0], end[0], end[0]]), blend([start[1], startPull, endPull, end[1]])];
  });
}

/**
 * Returns the routes that look best, the best first: a curve between rows, and a line or an arc within a row.
 * @param {DOMRect} one
 * @param {DOMRect} other
 * @returns {Route[]}
 */
function usualRoutes(one, other) {
  if (other.bottom <= one.top) return usualRoutes(other, one).map((route) => route.reverse());
  if (one.bottom <= other.top) {
    // Move each end towards the other box, so that the links of one box do not meet in a point.
    const x = (/** @type {DOMRect} */ box, /** @type {DOMRect} */ to) =>
      middleOf(box) + Math.tanh((middleOf(to) - middleOf(box)) / 400) * box.width * 0.28;
    const halfway = (one.bottom + other.top) / 2;
    return [verticalCurve([x(one, other), one.bottom], halfway, halfway, [x(other, one), other.top])];
  }
  if (other.left < one.left) return usualRoutes(other, one).map((route) => route.reverse());
  const gap = other.left - one.right;
  const level = (Math.max(one.top, other.top) + Math.min(one.bottom, other.bottom)) / 2;
  /** @type {Route[]} */
  const routes =
    gap >= NARROWEST_GAP
      ? [
          [
            [one.right, level],
            [other.left, level],
          ],
        ]
      : [];
  // An arc starts near the corners, apart from the links to the next row.
  // A longer arc is higher and starts further in, so that the arcs of a row can be told apart.
  const inset = Math.min(12 + gap / 14, one.width / 4);
  const depth = Math.min(64, 18 + gap / 4);
  const above = Math.min(one.top, other.top) - depth;
  const below = Math.max(one.bottom, other.bottom) + depth;
  routes.push(verticalCurve([one.right - inset, one.top], above, above, [other.left + inset, other.top]));
  routes.push(verticalCurve([one.right - inset, one.bottom], below, below, [other.left + inset, other.bottom]));
  return routes;
}

/** @param {DOMRect} box @returns {Point[]} */
const sideCentres = (box) => [
  [middleOf(box), box.top],
  [middleOf(box), box.bottom],
  [box.left, box.top + box.height / 2],
  [box.right, box.top + box.height / 2],
];

/** @param {DOMRect} box @param {number} by @returns {Point[]} */
const cornersAround = ({ left, top, right, bottom }, by) => [
  [left - by, top - by],
  [right + by, top - by],
  [left - by, bottom + by],
  [right + by, bottom + by],
];

/**
 * Returns the shortest route along the corners of `obstacles`, by Dijkstra's algorithm.
 * @param {DOMRect} one
 * @param {DOMRect} other
 * @param {DOMRect[]} obstacles including the two ends
 * @param {{ clearance: number, width: number }} room the distance from the obstacles, and the width of the diagram
 * @returns {Route | null}
 */
function shortestAround(one, other, obstacles, { clearance, width }) {
  const stop = (/** @type {Point} */ point, /** @type {number} */ length, isEnd = false) => ({
    point,
    length,
    isEnd,
    route: [point],
  });
  const unvisited = [
    ...sideCentres(one).map((point) => stop(point, 0)),
    ...obstacles
      .flatMap((box) => cornersAround(box, clearance))
      .filter(([x]) => x >= -MARGIN && x <= width + MARGIN)
      .map((point) => stop(point, Infinity)),
    ...sideCentres(other).map((point) => stop(point, Infinity, true)),
  ];
  for (;;) {
    const nearest = unvisited.sort((first, second) => first.length - second.length || 0).shift();
    if (!nearest || nearest.length === Infinity) return null;
    if (nearest.isEnd) return nearest.route;
    for (const next of unvisited) {
      const length = nearest.length + distance(nearest.point, next.point);
      if (length >= next.length || obstacles.some((box) => passesThrough(nearest.point, next.point, box))) continue;
      next.length = length;
      next.route = [...nearest.route, next.point];
    }
  }
}

/**
 * Returns a route from one box to another that crosses none of the `boxes`.
 * @param {DOMRect} one
 * @param {DOMRect} other
 * @param {DOMRect[]} boxes
 * @param {number} width that of the diagram
 * @returns {Route}
 */
export function routeBetween(one, other, boxes, width) {
  const usual = usualRoutes(one, other);
  const free = usual.find((route) => crossedBoxes(route, boxes).length === 0);
  if (free) return free;
  for (const clearance of CLEARANCES) {
    // A large cluster has many boxes, so only those that an attempt has crossed become obstacles.
    const obstacles = [one, other];
    for (;;) {
      const route = shortestAround(one, other, obstacles, { clearance, width });
      if (!route) break;
      const crossed = crossedBoxes(route, boxes);
      if (crossed.length === 0) return route;
      obstacles.push(...crossed);
    }
  }
  return usual[0];
}

/**
 * Returns the point that lies at a fraction of a route's length.
 * @param {Route} route
 * @param {number} fraction
 * @returns {Point}
 */
export function pointAlong(route, fraction) {
  const lengths = route.slice(1).map((end, index) => distance(route[index], end));
  let left = fraction * lengths.reduce((sum, length) => sum + length, 0);
  for (const [index, length] of lengths.entries()) {
    if (left < length) {
      const between = (/** @type {0 | 1} */ axis) =>
        route[index][axis] + ((route[index + 1][axis] - route[index][axis]) * left) / length;
      return [between(0), between(1)];
    }
    left -= length;
  }
  return route[route.length - 1];
}

/** Returns how far a point is from a route. @param {Route} route @param {Point} point */
export function distanceFrom(route, point) {
  const distances = route.slice(1).map((end, index) => {
    const [x, y] = route[index];
    const [width, height] = [end[0] - x, end[1] - y];
    const along = ((point[0] - x) * width + (point[1] - y) * height) / (width ** 2 + height ** 2 || 1);
    const fraction = Math.max(0, Math.min(1, along));
    return distance(point, [x + fraction * width, y + fraction * height]);
  });
  return Math.min(...distances);
}

/**
 * Returns a place on a route for the centre of a label, at which it covers no earlier label, and adds it to those.
 * @param {Route} route
 * @param {number} preferred the fraction of the route at which the label looks best
 * @param {{ width: number, height: number }} size
 * @param {DOMRect[]} taken the earlier labels
 * @returns {Point}
 */
export function placeLabel(route, preferred, { width, height }, taken) {
  const boxAt = (/** @type {Point} */ [x, y]) => new DOMRect(x - width / 2, y - height / 2, width, height);
  const isFree = (/** @type {DOMRect} */ { left, right, top, bottom }) =>
    taken.every((other) => other.right <= left || right <= other.left || other.bottom <= top || bottom <= other.top);
  const points = [preferred, 0.5, 0.7, 0.3, 0.85, 0.15].map((fraction) => pointAlong(route, fraction));
  let point = points.find((one) => isFree(boxAt(one))) ?? points[0];
  while (!isFree(boxAt(point))) point = [point[0], point[1] - height];
  taken.push(boxAt(point));
  return point;
}
