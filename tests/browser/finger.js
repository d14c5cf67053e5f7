// The page's half of finger.py. It watches what is under the finger, by the text on the screen alone.
//
// A person notices a change after a moment, and does not press. So a press that arrives later, which happens on a busy
// machine, is withdrawn before the page sees it. So is a press beside all buttons, which might leave the screen.

(() => {
  const NOTICE_MS = 850; // Just under the second for which the page holds a button.
  const QUIET_MS = 400; // Longer than the page waits between an event and its read.

  let position = null;
  let chosen = null;
  let current = "";
  let changedAt = Infinity;
  let hasMoved = false;
  let firstPress = null;
  let requestCount = 0;
  let activeAt = 0;

  const send = window.fetch;
  window.fetch = async (request, options) => {
    if (String(request).includes("/events")) return send(request, options);
    requestCount += 1;
    try {
      return await send(request, options);
    } finally {
      requestCount -= 1;
      activeAt = performance.now();
    }
  };
  new MutationObserver(() => {
    activeAt = performance.now();
  }).observe(document, { subtree: true, childList: true });

  const target = () =>
    (position ? document.elementFromPoint(...position) : document.activeElement)?.closest("button");

  const read = (button) => ({
    label: button.textContent,
    subject: button.closest("li, tr, .toast, .book-bar, dialog")?.innerText ?? "",
  });

  const nameOf = (button) => (button ? JSON.stringify(read(button)) : "");

  function look() {
    if (!chosen) return;
    const button = target();
    const name = nameOf(button);
    hasMoved ||= name !== chosen.name || button.getBoundingClientRect().y !== chosen.y;
    // After a press, the user repeats it at each change. Before, the user notices the first change.
    if (name !== current && (firstPress || changedAt === Infinity)) changedAt = performance.now();
    current = name;
  }

  function lookAtEachFrame() {
    look();
    requestAnimationFrame(lookAtEachFrame);
  }
  lookAtEachFrame();

  addEventListener(
    "click",
    (event) => {
      if (!chosen || !event.isTrusted) return;
      look();
      const isNoticed = current !== chosen.name && performance.now() - changedAt > NOTICE_MS;
      if (isNoticed || !current) {
        event.preventDefault();
        event.stopImmediatePropagation();
      } else firstPress ??= { isDeliberate: !hasMoved };
    },
    true,
  );

  async function until(isDone) {
    activeAt = performance.now();
    do await new Promise(requestAnimationFrame);
    while (!isDone());
  }

  const isAtRest = () =>
    !requestCount && performance.now() - activeAt > QUIET_MS && !document.querySelector("[data-held]");

  window.finger = {
    aim(button, byKey) {
      button.scrollIntoView({ block: "center" });
      if (byKey) button.focus();
      const { x, y, width, height } = button.getBoundingClientRect();
      position = byKey ? null : [x + width / 2, y + height / 2];
      current = nameOf(button);
      chosen = { name: current, y };
      changedAt = Infinity;
      hasMoved = false;
      firstPress = null;
      return { position, ...read(button) };
    },
    untilChange() {
      const before = current;
      return until(() => (current && current !== before) || isAtRest());
    },
    untilAfterChange(delayMs) {
      const dueAt = changedAt + delayMs;
      return until(() => dueAt === Infinity || performance.now() >= dueAt);
    },
    wasDeliberate: () => firstPress?.isDeliberate,
    async atRest() {
      await until(isAtRest);
      chosen = null;
    },
  };
})();
