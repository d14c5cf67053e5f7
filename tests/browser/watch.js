// Watches every page that `open_page` opens. Each fault becomes a console error, which fails the test.
//
// A fault is a page that is wider than its window, a refusal in the API's own words, or a required field that
// a submit adds outside the window. test_watch.py plants each of them.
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
    const response = await send(...request);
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

  function look() {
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
