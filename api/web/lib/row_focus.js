// Keeps the keyboard's place in any list. If a redraw removes the focused control and does not pass the focus on, its row
// gets the focus, or the next row if that one has left. The row's buttons never do, because the next Enter would act on
// something that the user has not chosen.

import { find, findAll } from "./dom.js";

export const ROW = "li, tbody tr, [data-booking]";

/** Return what tells a row from the others: its first data attribute, which is usually an ID, or else its text. */
export const rowKey = (row) => Object.values(row.dataset)[0] ?? row.textContent;

/** @type {{ node: Element, scope: Element, key: string, position: number } | null} The last focus, if it was in a row. */
let last = null;

const rowsIn = (scope) => findAll(scope, ROW).filter((row) => row.offsetParent);

/** Return whether a node is in a dialog that will return the focus to the row. */
const isAside = (node) => Boolean(node.closest("dialog")) && !last?.scope.contains(node);

addEventListener("focusin", (/** @type {any} */ { target: node }) => {
  const row = node.closest(ROW);
  const scope = row?.closest("dialog, .view");
  if (scope) last = { node, scope, key: rowKey(row), position: rowsIn(scope).indexOf(row) };
  else if (!isAside(node)) last = null;
});

addEventListener("pointerdown", ({ target }) => {
  if (!isAside(target)) last = null;
});

function restore() {
  if (!last?.scope.isConnected || last.node.isConnected || document.activeElement !== document.body) return;
  const { key, position, scope } = last;
  const rows = rowsIn(scope);
  const same = rows.filter((row) => rowKey(row) === key);
  const next = same.length === 1 ? same[0] : (rows[position] ?? rows.at(-1) ?? find(scope, "h1, h2"));
  next?.setAttribute("tabindex", "-1");
  next?.focus({ preventScroll: true });
}

// The redraw has until the next frame to pass the focus on.
new MutationObserver(() => last && !last.node.isConnected && requestAnimationFrame(restore)).observe(
  document.body,
  { subtree: true, childList: true },
);
