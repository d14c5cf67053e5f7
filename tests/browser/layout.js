// Opens a screen of the page and lists its layout faults. The script uses only the DOM, so any browser can run it.
//
// The file is one function expression. It takes a screen of layout.py, {route, taps, shows}, and resolves with a list
// of sentences. Without a route, it checks the page as it is.
async ({ route = "", taps = [], shows = "" }) => {
  const CONTROLS = "a[href], button, input, select, textarea, summary";
  // A booking on a timeline is as wide as its hours, whatever its name, and the account's button has the user's own
  // name. These may be cut.
  const MAY_BE_CUT = ".desk-row button, .rooms-timeline td, #account";
  const WAIT_MS = 30_000;
  const QUIET_MS = 120; // A screen is complete when it is not busy and has not changed for this long.
  const SLACK_PX = 1.5; // Browsers round differently.
  const PADDING_PX = 5; // The least room between a label and the outer edge of its button.
  const CLEAR = "rgba(0, 0, 0, 0)";
  const ARROW_PX = 16; // The room that a dropdown's arrow takes.

  const styleOf = (node) => getComputedStyle(node);
  const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
  const lineage = (node) => (node ? [node, ...lineage(node.parentElement)] : []);

  function describe(node) {
    const text = (node.getAttribute("aria-label") || node.textContent).trim().slice(0, 40);
    return `<${node.localName}> in .${node.closest("[class]:not([class=''])")?.classList[0]} "${text}"`;
  }

  /** Return whether an element is drawn. Text for screen readers and the content of a folded <details> are not. */
  function isShown(node) {
    const { width, height } = node.getBoundingClientRect();
    if (width <= 1 || height <= 1 || styleOf(node).visibility !== "visible") return false;
    if (node.closest(".skip, details:not([open]) > :not(summary)")) return false;
    return !lineage(node).some((box) => styleOf(box).clipPath === "inset(50%)");
  }

  const shownIn = (root, selector) => [...root.querySelectorAll(selector)].filter(isShown);

  // Opening a screen.

  async function waitFor(what, find) {
    const deadline = performance.now() + WAIT_MS;
    while (!find()) {
      if (performance.now() > deadline) throw new Error(`#/${route}: waited in vain for ${what}`);
      await pause(20);
    }
    return find();
  }

  /** Count the page's unanswered requests in `fetch.pending`, because a part may load without a placeholder. */
  function countRequests() {
    if ("pending" in fetch) return;
    const send = fetch;
    window.fetch = (...request) => {
      fetch.pending += 1;
      return send(...request).finally(async () => {
        await pause(QUIET_MS); // The page has yet to read the body and draw it.
        fetch.pending -= 1;
      });
    };
    fetch.pending = 0;
  }

  async function settle() {
    let changedAt = performance.now();
    const observer = new MutationObserver(() => {
      changedAt = performance.now();
    });
    observer.observe(document.body, { childList: true, subtree: true });
    const isBusy = () =>
      fetch.pending > 0 || shownIn(document, "[aria-busy=true]:not(button), .skeleton, [data-held]").length > 0;
    await waitFor("the screen to rest", () => performance.now() - changedAt > QUIET_MS && !isBusy());
    observer.disconnect();
    for (const animation of document.getAnimations())
      if (animation.effect.getComputedTiming().endTime !== Infinity) animation.finish();
  }

  const drawnView = () => [...document.querySelectorAll(".view")].find((view) => view.innerText);

  async function open() {
    for (const dialog of document.querySelectorAll("dialog[open]")) dialog.close();
    for (const menu of document.querySelectorAll(".menu > [aria-expanded=true]")) menu.click();
    for (const toast of document.querySelectorAll(".toast")) toast.remove();
    // A view writes its own address when it is first drawn, which could replace the route below.
    const before = await waitFor("the page", drawnView);
    history.replaceState(null, "", "#/"); // The same route must be shown anew too.
    location.hash = `#/${route}`;
    await waitFor("the view", () => !before.isConnected && drawnView());
    scrollTo(0, 0);
    for (const selector of taps) {
      await settle();
      const target = await waitFor(selector, () => {
        const [first] = shownIn(document, selector);
        return !first?.closest("[data-held]") && first;
      });
      target.scrollIntoView({ block: "center", behavior: "instant" });
      target.click();
    }
    if (shows) await waitFor(shows, () => shownIn(document, shows)[0]);
  }

  // Texts.

  function textNodes(root) {
    const walker = document.createTreeWalker(root, NodeFilter.SHOW_TEXT);
    const nodes = [];
    while (walker.nextNode()) nodes.push(walker.currentNode);
    return nodes.filter((node) => node.data.trim());
  }

  function rectsOf(text, start, end) {
    const range = document.createRange();
    range.setStart(text, start);
    range.setEnd(text, end);
    return [...range.getClientRects()].filter((rect) => rect.width > SLACK_PX);
  }

  /**
   * Find the words that continue on another line. Email addresses, and keys in <code>, may break anywhere.
   */
  function* brokenWords(texts) {
    for (const text of texts.filter((node) => !node.parentElement.closest("code, pre"))) {
      for (const { 0: word, index } of text.data.matchAll(/\S+@\S+|[\p{L}\d]{2,}/gu)) {
        if (word.includes("@")) continue;
        const [first, ...rest] = rectsOf(text, index, index + word.length);
        if (rest.some((rect) => rect.top > first.top + first.height / 2))
          yield `the word "${word}" breaks in ${describe(text.parentElement)}`;
      }
    }
  }

  /** Find the ranges of times that continue on another line. */
  function* brokenTimes(texts) {
    for (const text of texts) {
      for (const { 0: hours, index } of text.data.matchAll(/\d\d:\d\d–\d\d:\d\d/g)) {
        const [first, ...rest] = rectsOf(text, index, index + hours.length);
        if (rest.some((rect) => rect.top > first.top + first.height / 2))
          yield `the time "${hours}" breaks in ${describe(text.parentElement)}`;
      }
    }
  }

  const scrolls = (node) => /auto|scroll/.test(styleOf(node).overflowX);

  const isInside = (rect, box) =>
    rect.left >= box.left - SLACK_PX &&
    rect.right <= box.right + SLACK_PX &&
    rect.top + rect.height / 2 <= box.bottom;

  /** Return the beginning of a text that is not clipped. What the reader can scroll or pan to counts as visible. */
  function visiblePart(text) {
    const clip = lineage(text.parentElement).find((node) => styleOf(node).overflowX !== "visible");
    if (!clip || scrolls(clip) || text.parentElement.closest("svg")) return text.data;
    const box = clip.getBoundingClientRect();
    const fits = (start, end) => rectsOf(text, start, end).every((rect) => isInside(rect, box));
    if (fits(0, text.length)) return text.data;
    let length = 0;
    // WebKit gives the letters behind an ellipsis no width.
    const isDrawn = (at) => !/[\p{L}\d]/u.test(text.data[at]) || rectsOf(text, at, at + 1).length > 0;
    while (length < text.length && fits(length, length + 1) && isDrawn(length)) length += 1;
    return text.data.slice(0, length);
  }

  /** Return each option of a dropdown with the part that the closed dropdown would show. */
  function optionLooks(select) {
    const style = styleOf(select);
    const ruler = document.createElement("canvas").getContext("2d");
    ruler.font = `${style.fontWeight} ${style.fontSize} ${style.fontFamily}`;
    const padding = parseFloat(style.paddingLeft) + parseFloat(style.paddingRight);
    const room = select.clientWidth - padding - (style.appearance === "none" ? 0 : ARROW_PX) + SLACK_PX;
    return [...select.options].map(({ text }) => {
      let seen = text;
      while (seen && ruler.measureText(seen).width > room) seen = seen.slice(0, -1);
      return { node: select, whole: text, seen };
    });
  }

  /** Find the texts that are cut so that what remains also begins another text. */
  function* lookalikes(root, texts) {
    const looks = texts.map((text) => ({
      node: text.parentElement,
      whole: text.data,
      seen: visiblePart(text),
    }));
    const wholes = textNodes(document.body).map((text) => text.data);
    const dropdowns = shownIn(root, "select").filter((select) => styleOf(select).opacity !== "0");
    for (const { node, whole, seen } of [...looks, ...dropdowns.flatMap(optionLooks)]) {
      const isOutOfSight = !seen.trim() && !node.matches("select");
      if (seen === whole || isOutOfSight || node.closest(MAY_BE_CUT)) continue;
      const twin = wholes.find(
        (other) => other.startsWith(seen) && !other.startsWith(whole) && !whole.startsWith(other),
      );
      if (twin) yield `"${whole}" is cut to "${seen}", like "${twin}", in ${describe(node)}`;
    }
  }

  /** Find the labels that run out of their button. */
  function* spilledLabels(texts) {
    for (const text of texts) {
      const button = text.parentElement.closest("button, .button");
      if (!button || visiblePart(text) !== text.data) continue;
      const box = button.getBoundingClientRect();
      if (!rectsOf(text, 0, text.length).every((rect) => isInside(rect, box)))
        yield `the text runs out of ${describe(button)}`;
    }
  }

  /** Find the labels that touch the drawn border of their button or chip, and are not reported as spilled. */
  function* crampedLabels(texts) {
    for (const text of texts) {
      const button = text.parentElement.closest("button, .button, .chip, .picks label > span");
      if (!button || button.closest(MAY_BE_CUT)) continue;
      if ([...spilledLabels([text])].length) continue;
      const { borderLeftColor: colour, borderLeftWidth: width, backgroundColor } = styleOf(button);
      const isFilledChip = button.matches(".chip") && backgroundColor !== CLEAR;
      if (!isFilledChip && (colour === CLEAR || width === "0px")) continue;
      const box = button.getBoundingClientRect();
      const touches = (rect) => Math.min(rect.left - box.left, box.right - rect.right) < PADDING_PX;
      if (rectsOf(text, 0, text.data.trimEnd().length).some(touches)) yield `the text touches the border of ${describe(button)}`;
    }
  }

  /** Find the texts that run into another text or a button of the same row. */
  function* collidingTexts(texts) {
    const ROWS = "li, tr, [role=row], .top";
    const wholeTexts = texts.filter(
      (text) => text.parentElement.closest(ROWS) && visiblePart(text) === text.data,
    );
    const collide = (one, other) =>
      Math.min(one.right, other.right) - Math.max(one.left, other.left) > SLACK_PX &&
      Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top) > one.height / 2;
    for (const text of wholeTexts) {
      const row = text.parentElement.closest(ROWS);
      const neighbours = [
        ...wholeTexts
          .filter((other) => other !== text && row.contains(other))
          .flatMap((other) => rectsOf(other, 0, other.length)),
        ...shownIn(row, ".row-actions > button")
          .filter((button) => !button.contains(text))
          .map((button) => button.getBoundingClientRect()),
      ];
      const isInMenu = text.parentElement.closest("[popover]");
      if (!isInMenu && rectsOf(text, 0, text.length).some((rect) => neighbours.some((box) => collide(rect, box))))
        yield `${describe(text.parentElement)} runs into its neighbour`;
    }
  }

  // Controls.

  /** Return why a control cannot be tapped at the present scroll position, or "". */
  function obstacleOf(control) {
    const rect = [...control.getClientRects()].find(({ width }) => width > 1);
    const top = document.elementFromPoint(rect.left + rect.width / 2, rect.top + rect.height / 2);
    const sticksOut = rect.left < -SLACK_PX || rect.right > document.documentElement.clientWidth + SLACK_PX;
    if (!top || (sticksOut && !lineage(control).some(scrolls))) return "is off the screen";
    const targets = [control, ...(control.labels ?? [])];
    return targets.some((target) => target.contains(top)) ? "" : `is covered by ${describe(top)}`;
  }

  /** Find the controls that no scrolling brings under the finger. A row's menu must fit without scrolling. */
  function* unreachableControls(root) {
    const positions = root.matches("[popover]") ? [] : ["center", "start", "end"];
    for (const control of shownIn(root, CONTROLS).filter(
      (node) => !node.disabled && !node.closest("[inert]"),
    )) {
      let obstacle = obstacleOf(control);
      for (const position of positions) {
        if (!obstacle) break;
        control.scrollIntoView({ block: position, inline: position, behavior: "instant" });
        obstacle = obstacleOf(control);
      }
      if (obstacle) yield `${describe(control)} ${obstacle}`;
    }
  }

  function* sidewaysScrolling() {
    for (const box of [document.scrollingElement, ...document.querySelectorAll("dialog[open]")])
      if (box.scrollWidth > box.clientWidth + SLACK_PX)
        yield `<${box.localName}> is ${box.scrollWidth} px wide, with room for ${box.clientWidth}`;
  }

  /** Find the IDs that several elements have. Such elements get each other's styles and labels. */
  function* duplicateIds() {
    for (const node of document.querySelectorAll("[id]"))
      if (document.getElementById(node.id) !== node) yield `the id "${node.id}" is repeated by ${describe(node)}`;
  }

  countRequests();
  if (route) await open();
  await settle();
  // A dialog or a menu covers the page on purpose, so only the topmost one is checked.
  const root =
    shownIn(document, "dialog[open], :popover-open, .menu > [aria-expanded=true] + *").at(-1) ??
    document.body;
  // A browser may skip the layout of rows that are off the screen.
  for (const row of root.querySelectorAll("[role=row]")) row.style.contentVisibility = "visible";
  const texts = textNodes(root).filter((text) => isShown(text.parentElement));
  const startY = scrollY;
  const faults = new Set([
    ...duplicateIds(),
    ...sidewaysScrolling(),
    ...brokenWords(texts),
    ...brokenTimes(texts),
    ...collidingTexts(texts),
    ...crampedLabels(texts),
    ...lookalikes(root, texts),
    ...spilledLabels(texts),
    ...unreachableControls(root),
  ]);
  scrollTo(0, startY);
  return [...faults];
};
