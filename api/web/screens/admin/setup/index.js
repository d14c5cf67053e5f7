// The first-run guide: page layout and navigation between steps. The steps are defined in steps.js.
//
// The first three steps collect answers, and submitting the third creates the space. From then on the URL contains the
// space and the step, so the guide resumes after a reload, and going back to an earlier step edits that space.

import { errorLine, linkButton, load, reportIn } from "../../../lib/components.js";
import { mayLeave, submitting } from "../../../lib/dialog.js";
import { controlRow, el, fill, icon } from "../../../lib/dom.js";
import { t } from "../../../lib/forms.js";
import { translate } from "../../../lib/i18n.js";
import { api } from "../../../lib/requests.js";
import { hash, note } from "../../../lib/route.js";
import { button } from "../../../lib/ui.js";
import { guard, guardFields } from "../../../lib/unsaved.js";
import { href, readSpace, seatsText } from "../common.js";
import { readSettings } from "../organisation.js";
import { draftOf, newDraft } from "../space_fields.js";
import { checklistCard, hasPlan, readProgress } from "./checklist.js";
import { worded } from "./kinds.js";
import { STEPS } from "./steps.js";

const NAMES = Object.keys(STEPS);
const FINISHED = "done";

/**
 * Return whether a step is complete; a skipped step is not. Before the space exists, a step counts as complete once the
 * user has passed it.
 */
function isDone({ held, setup, rulesKind }, name, isPassed) {
  if (!held) return isPassed;
  if (name === "plan") return hasPlan(held.space);
  if (name === "rules") return Boolean(rulesKind) || Object.values(held.space.policy).some(Boolean);
  return name !== "people" || setup.has_members;
}

function stepper(guide, at) {
  const done = NAMES.map((name, number) => number !== at && isDone(guide, name, number < at));
  const steps = NAMES.map((name, number) =>
    el(
      "li",
      { "aria-current": number === at && "step", data: { done: done[number] } },
      el(
        "span",
        { class: "setup-mark", "aria-hidden": "true" },
        done[number] ? icon("check") : String(number + 1),
      ),
      el("span", { text: t(`step.${name}`) }),
    ),
  );
  return el("ol", { class: "setup-steps", "aria-label": t("setup.title") }, steps);
}

/** Build the card for one step, with its Back and Next buttons. `move(by)` navigates by that number of steps. */
function stepCard(guide, at, step, move) {
  const name = NAMES[at];
  const bad = errorLine();
  const isLast = at === NAMES.length - 1;
  const next = el(
    "button",
    { class: "main", form: "setup-form", id: "setup-next", data: { writes: name } },
    t(isLast ? "setup.finish" : "setup.next"),
  );
  const shape = el("form", { id: "setup-form", class: "admin-form" }, step.fields);
  const fields = guardFields(shape);
  // Until the space exists, all answers so far are unsaved.
  guard(shape, () => fields.isChanged() || (!guide.held && at > 0));
  const back = async () => {
    if (guide.held && !(await mayLeave())) return;
    if (!guide.held) step.keep();
    await move(-1);
  };
  const forward = async () => {
    step.keep?.();
    if (await step.save()) await move(1);
  };
  shape.addEventListener(
    "submit",
    submitting(() => reportIn(bad, forward)),
  );
  const later = linkButton(t("setup.later"), href("spaces"), "quiet");
  return el(
    "section",
    { class: "card setup-card", data: { step: name } },
    el(
      "header",
      {},
      el("p", { class: "setup-count", text: t("setup.stepOf", { number: at + 1, all: NAMES.length }) }),
      el("h1", { tabindex: -1, text: worded(guide.settings, `step.${name}.title`) }),
      el("p", { class: "setup-lead", text: worded(guide.settings, `step.${name}.lead`) }),
    ),
    shape,
    step.node,
    el("footer", {}, bad, at ? button(t("back"), back, "quiet") : later, next),
  );
}

async function finished({ held, settings }) {
  const { id, name, seats, policy } = held.space;
  return [
    el(
      "section",
      { class: "card setup-done", data: { step: FINISHED } },
      el("span", { class: "setup-mark" }, icon("check")),
      el("h1", { tabindex: -1, text: worded(settings, "setup.ready") }),
      el("p", { class: "setup-lead", text: `${name} · ${seatsText(seats)}` }),
      policy.passes_required && el("p", { text: t("setup.needsPass") }),
      controlRow(
        linkButton(translate("mine.book"), hash("book", { space: id }), "main"),
        policy.passes_required && linkButton(translate("passes.title"), hash("desk/passes")),
        linkButton(worded(settings, "setup.openSettings"), href("space", { id })),
        linkButton(t("setup.openPeople"), href("people")),
      ),
    ),
    checklistCard(await readProgress(), { open: true }),
  ];
}

export default {
  path: "admin/setup",
  title: "admin.setup.title",
  show(container, { space, step: asked }) {
    const body = el("div", { class: "setup", tabindex: -1 });
    container.append(body);
    /** @type {any} */
    const guide = { held: null, draft: newDraft(), list: null, setup: null };
    guide.noteStep = (step) => note("admin/setup", { space: guide.held.id, step });
    /** @type {{close?: () => void} | null} */
    let step = null;
    const draw = async (at) => {
      guide.setup = await api.get("/api/v1/admin/setup");
      guide.settings = await readSettings();
      if (guide.held) {
        Object.assign(guide.held, await readSpace(guide.held.id));
        guide.draft = draftOf(guide.held.space);
      }
      const next = at < NAMES.length ? await STEPS[NAMES[at]](guide) : null;
      const parts = next
        ? [stepper(guide, at), stepCard(guide, at, next, (by) => draw(at + by))]
        : await finished(guide);
      step?.close?.();
      step = next;
      if (!body.isConnected) return step?.close?.();
      if (guide.held) guide.noteStep(NAMES[at] ?? FINISHED);
      fill(body, parts);
      scrollTo(0, 0);
      /** @type {HTMLElement} */ (body.querySelector("[autofocus]") ?? body.querySelector("h1")).focus({
        preventScroll: true,
      });
    };
    load(body, async () => {
      if (!space) return draw(0);
      guide.held = { id: space };
      return draw(asked === FINISHED ? NAMES.length : Math.max(0, NAMES.indexOf(asked)));
    });
    return () => step?.close?.();
  },
};
