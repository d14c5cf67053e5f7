// Lets the browser's Back button close a dialog or a ticket instead of leaving the screen.
//
// Each open layer has a history entry with the screen's own address. A layer that closes by itself leaves its entry for
// the next layer, because `history.back()` is asynchronous and would race with a navigation. Back skips such an entry.

/** @type {(() => unknown)[]} The functions that close the open layers, from the lowest to the top. */
const layers = [];

/**
 * Describe the current history entry. The entries of one visit to a screen share `visit`, and the lowest has depth 0.
 * @returns {{ visit?: number, depth: number, address: string }}
 */
const currentEntry = () => ({ depth: 0, ...history.state, address: location.href });

let entry = currentEntry();

/**
 * Change the address without a navigation.
 * @param {string} address
 */
export function replaceAddress(address) {
  history.replaceState(history.state, "", address);
  entry = currentEntry();
}

/**
 * Call `close` when the user presses Back. Return the function to call once the layer has closed, for whatever reason.
 * @param {() => unknown} close
 */
export function closeOnBack(close) {
  layers.push(close);
  if (!history.state?.visit)
    history.replaceState({ visit: performance.timeOrigin + performance.now(), depth: 0 }, "");
  const { visit, depth } = history.state;
  for (let next = depth + 1; next <= layers.length; next += 1) history.pushState({ visit, depth: next }, "");
  entry = currentEntry();
  return () => {
    if (layers.includes(close)) layers.splice(layers.indexOf(close), 1);
  };
}

addEventListener("popstate", () => {
  const before = entry;
  entry = currentEntry();
  if (!entry.visit || entry.visit !== before.visit || entry.depth === before.depth) return;
  replaceAddress(before.address); // The screen may have changed its address since this entry was made.
  if (entry.depth > before.depth) history.forward();
  else if (layers.length > entry.depth) layers.at(-1)?.();
  else history.back();
});

// The screen stays as it is if its address has been restored above. This listener precedes all others.
addEventListener(
  "hashchange",
  (event) => event.oldURL === location.href && entry.visit && event.stopImmediatePropagation(),
  true,
);
