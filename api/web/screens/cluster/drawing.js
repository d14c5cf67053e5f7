// SVG graphics for the cluster screen: a ring of the members, and sparklines of their load. Elements are created once
// and updated in place, so that changes can be animated. Every graphic has a text label, and no information is conveyed
// by colour alone.

import { clear, el, svg } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";

const [WIDTH, HEIGHT] = [340, 270];
const RADIUS = 94;
const SMALL_RING = 3; // A three-node ring is drawn lower, because a triangle is not vertically centred on its circle.
const CROWN = "M-13 5 L-15 -7 L-7 -1 L0 -10 L7 -1 L15 -7 L13 5 Z";
const [LINE_WIDTH, LINE_HEIGHT, MARGIN] = [160, 40, 3];

/**
 * Build the ring diagram of the cluster's members. `name` is its accessible label until the first `update(members,
 * linked, roleName, details)`, which draws the current state.
 */
export function ring(name) {
  const links = svg("g", { class: "links" });
  const nodes = svg("g");
  const box = svg(
    "svg",
    { class: "ring", viewBox: `0 0 ${WIDTH} ${HEIGHT}`, role: "img", "aria-label": name },
    links,
    nodes,
  );
  let drawnIds = "";
  /** @type {any[]} The parts of each member, in the order of the members. */
  let drawn = [];

  function arrange(members) {
    const size = members.length > SMALL_RING + 2 ? 26 : 34;
    const places = members.map((_, at) => {
      const angle = -Math.PI / 2 + (2 * Math.PI * at) / members.length;
      return members.length === 1
        ? [WIDTH / 2, HEIGHT / 2]
        : [
            WIDTH / 2 + 1.3 * RADIUS * Math.cos(angle),
            HEIGHT / 2 + (members.length === SMALL_RING ? 31 : 8) + RADIUS * Math.sin(angle),
          ];
    });
    clear(links);
    clear(nodes);
    return members.map(({ id }, at) => {
      const [x, y] = places[at];
      const crown = svg("path", { class: "crown", d: CROWN, transform: `translate(0 ${-size - 9})` });
      const cross = svg("path", { class: "cross", d: `M${size * 0.55} ${-size - 1} l10 10 m0 -10 l-10 10` });
      const circle = svg("circle", { r: size });
      const label = svg("text", { dy: "-.05em", text: id.length > 6 ? `${id.slice(0, 5)}…` : id });
      const role = svg("text", { class: "role", dy: "1.5em" });
      const node = svg(
        "g",
        { class: "node", transform: `translate(${x} ${y})` },
        circle,
        crown,
        cross,
        label,
        role,
      );
      const lines = places.slice(0, at).map(([x2, y2]) => svg("line", { x1: x, y1: y, x2, y2 }));
      nodes.append(node);
      links.append(...lines);
      return { node, role, lines };
    });
  }

  function update(members, linked, roleName, details) {
    const ids = members.map((each) => each.id).join(" ");
    if (ids !== drawnIds) drawn = arrange(members);
    drawnIds = ids;
    for (const [at, member] of members.entries()) {
      const { node, role, lines } = drawn[at];
      node.dataset.role = member.role;
      role.textContent = roleName(member);
      for (const [before, other] of members.slice(0, at).entries()) {
        const broken = !member.heard || !other.heard || linked(member.id, other.id) === false;
        lines[before].dataset.link = broken ? "broken" : "healthy";
      }
    }
    box.setAttribute("aria-label", details);
  }

  return { box, update };
}

/**
 * Build a sparkline of the last `length` readings, with a text for the latest value.
 * `add(value, textOf)` appends one, and null leaves a gap. It is hidden while it has no line above zero.
 */
export function sparkline(title, length) {
  const area = svg("path", { class: "area" });
  const line = svg("path", { class: "line" });
  const ground = svg("path", { class: "ground", d: `M0 ${LINE_HEIGHT}H${LINE_WIDTH}` });
  // The dot is a zero-length path with a round cap, which stays round when the SVG is stretched.
  const dot = svg("path", { class: "now" });
  const box = svg(
    "svg",
    {
      class: "sparkline",
      viewBox: `0 0 ${LINE_WIDTH} ${LINE_HEIGHT}`,
      preserveAspectRatio: "none",
      "aria-hidden": "true",
    },
    ground,
    area,
    line,
    dot,
  );
  const words = el("b", { class: "numbers" });
  const whole = el(
    "div",
    { class: "reading", hidden: true },
    el("span", { class: "quiet", text: title }),
    words,
    box,
  );
  let values = [];

  function add(last, textOf) {
    values = [...values, last].slice(-length);
    words.textContent = last === null ? translate("cluster.unknown") : textOf(last);
    whole.hidden = !values.some((value, at) => at > 0 && value > 0 && values[at - 1] !== null);
    const top = Math.max(1, ...values.filter((each) => each !== null)) * 1.1;
    const x = (at) =>
      LINE_WIDTH - MARGIN - ((values.length - 1 - at) * (LINE_WIDTH - 2 * MARGIN)) / (length - 1);
    const y = (value) => LINE_HEIGHT - MARGIN - (value / top) * (LINE_HEIGHT - 2 * MARGIN);
    const chunks = [];
    values.forEach((value, at) => {
      if (value === null) return;
      if (at === 0 || values[at - 1] === null) chunks.push([]);
      chunks.at(-1).push([x(at).toFixed(1), y(value).toFixed(1)]);
    });
    const points = (chunk) => chunk.map((each) => each.join(" ")).join("L");
    const outline = (chunk) =>
      `M${chunk[0][0]} ${LINE_HEIGHT}L${points(chunk)}L${chunk.at(-1)[0]} ${LINE_HEIGHT}Z`;
    line.setAttribute("d", chunks.map((chunk) => `M${points(chunk)}`).join(""));
    area.setAttribute("d", chunks.map(outline).join(""));
    dot.setAttribute("d", last === null ? "" : `M${x(values.length - 1)} ${y(last)}h0`);
  }

  return { whole, add };
}
