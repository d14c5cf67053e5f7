// Watches every page that `open_page` opens. Each fault becomes a console error, which fails the test.
//
// test_watch.py plants each of these faults:
// - A page is wider than its window.
// - A refusal is shown in the API's own words.
// - A submit adds a required field outside the window.
// - A submit stores one write, and a later one is refused.
// - The event stream is refused, and no read follows.
// - A toast reports a booking without saying that it awaits approval.
(() => {
  const QUIET_MS = 50; // The page is judged when it has not changed for this long.
  const FIELD_PATH = /(?:^|[.] )[a-z_]+(?:\/\w+)*: \S|\b[a-z_]+\/\d+(?:\/\w+)*: /;

  const reported = new Set();
  function report(fault) {
    if (!reported.has(fault)) console.error(`watch: ${fault}`);
    reported.add(fault);
  }

  function checkWidth() {
    const { scrollWidth, clientWidth } = document.scrollingElement ?? {};
    if (scrollWidth > clientWidth + 1) report(`${location.hash} is ${scrollWidth} px wide in ${clientWidth} px`);
  }

  // The English sentences of the API's refusals. The words of a receiver or a mail server come in other
  // responses.
  const apiSentences = new Set();
  const send = fetch;
  window.fetch = async (...request) => {
    const [url, { method = "GET" } = {}] = request;
    const observers = [observeSave(method, String(url)), observeStream(method, String(url))];
    observers.push(observeRequest(method, String(url)));
    const response = await send(...request);
    for (const observe of observers) observe?.(response);
    if (response.headers.get("Content-Type")?.startsWith("application/problem+json"))
      response.clone().json().then(recordSentences, () => {});
    return response;
  };

  function recordSentences({ title, detail, errors = [] }) {
    for (const text of [title, detail, ...errors.map((error) => error.detail)])
      if (text?.includes(" ")) apiSentences.add(text);
  }

  function checkRefusals() {
    const isRussian = document.documentElement?.lang === "ru"; // German and Kazakh may lack a text.
    for (const { textContent: text } of document.querySelectorAll("[role=alert]")) {
      if (FIELD_PATH.test(text)) report(`a refusal shows a field path: ${text}`);
      if (isRussian && [...apiSentences].some((sentence) => text.includes(sentence)))
        report(`a refusal falls back to English: ${text}`);
    }
  }

  let submit = null; // The last submit, until the user does anything else.
  // A file field is an offer beside the next step, as in the setup guide.
  const requiredIn = (root) =>
    [...root.querySelectorAll(":required:not([type=file])")].filter((field) => field.offsetParent);
  function recordSubmit({ target: form, submitter }) {
    const root = form.closest("dialog, .view") ?? form;
    submit = { root, submitter, names: new Set(requiredIn(root).map((field) => field.name)) };
  }
  addEventListener("submit", recordSubmit, true);
  for (const type of ["pointerdown", "keydown", "input", "hashchange"])
    addEventListener(type, () => (submit = null), true);

  function checkNewField() {
    if (!submit || submit.submitter?.matches("[aria-busy=true]")) return;
    const field = requiredIn(submit.root).find(({ name, value }) => !submit.names.has(name) && !value);
    if (!field) return;
    submit = null;
    const { top, bottom } = field.getBoundingClientRect();
    if (top < 0 || bottom > innerHeight) report(`a submit has added the field "${field.name}" outside the window`);
  }

  // These requests store nothing that the user would call a part of the save.
  const NO_SAVE = /\/auth\/|\/preview$|[?&]dry_run=true|\/inbox\/read$|\/picture-parts$/;
  // The page repeats the request after these refusals, if need be after a question.
  const REPEATED = /:(unauthenticated|step-up-needed|affected-changed|revision-changed|overloaded)$/;
  // A form that has created a space resumes after a refusal, with the same space.
  const resuming = new WeakSet();
  let save = null; // The last submit and its stored write, until the user does anything else.
  addEventListener("submit", ({ target: form }) => (save = { form, stored: "" }), true);
  for (const type of ["pointerdown", "keydown", "input", "hashchange"])
    addEventListener(type, () => (save = null), true);

  function observeSave(method, url) {
    if (!save || method === "GET" || NO_SAVE.test(url)) return null;
    const [current, { form, stored }] = [save, save];
    return async (response) => {
      if (response.ok) {
        current.stored = `${method} ${url}`;
        if (url.endsWith("/admin/spaces")) resuming.add(form);
      } else if (stored && response.status < 500 && !resuming.has(form)) {
        const { type } = await response.clone().json().catch(() => ({}));
        if (!REPEATED.test(type)) report(`a submit is half saved: ${stored}, but not ${method} ${url}`);
      }
    };
  }

  const READ_MS = 2_000; // A screen reads its data this soon after its stream is refused.
  let isStreamRefused = false;
  let unread = 0;

  function observeStream(method, url) {
    if (method !== "GET" || !url.includes("/api/v1/")) return null;
    if (!url.includes("/api/v1/events?")) return clearTimeout(unread);
    return ({ ok, status }) => {
      if (status === 403 && !isStreamRefused)
        unread = setTimeout(() => report("no read follows a refused stream"), READ_MS);
      if (ok || status === 403) isStreamRefused = !ok;
    };
  }

  const APPROVAL = { en: /approv/i, ru: /подтвержд|подтверди/i };
  let toastsBeforeRequest = null; // Set from a response with a request until the user does anything else.
  for (const type of ["pointerdown", "keydown", "hashchange"])
    addEventListener(type, () => (toastsBeforeRequest = null), true);

  function observeRequest(method, url) {
    if (method !== "POST" || !/\/bookings(\/[^/]+\/(move|restore))?$/.test(url)) return null;
    return async (response) => {
      const toasts = new Set(document.querySelectorAll(".toast"));
      const { status } = await response.clone().json().catch(() => ({}));
      toastsBeforeRequest = status === "requested" ? toasts : null;
    };
  }

  function checkApproval() {
    const isNew = (toast) => toastsBeforeRequest && !toastsBeforeRequest.has(toast);
    const text = [...document.querySelectorAll(".toast.ok")].find(isNew)?.textContent;
    if (!text) return;
    toastsBeforeRequest = null;
    if (APPROVAL[document.documentElement.lang]?.test(text) === false) report(`a toast omits the approval: ${text}`);
  }

  function look() {
    checkApproval();
    checkWidth();
    checkRefusals();
    checkNewField();
  }

  let timer = 0;
  new MutationObserver(() => {
    checkRefusals(); // A test may replace a refusal at once. Unlike the other checks, this one needs no layout.
    clearTimeout(timer);
    timer = setTimeout(look, QUIET_MS);
  }).observe(document, { childList: true, subtree: true, attributeFilter: ["hidden", "open", "aria-busy"] });
})();
