// The steps of the first-run guide. Each step is a function that takes the guide's state and returns an object with:
//
// - `fields`: the controls of the step's form, or `node`: a component with its own form handling.
// - `keep()`: copies the answers into the guide's state without validating them.
// - `save()`: stores the answers, and resolves with a truthy value to advance to the next step.
// - `close()`: releases the step's resources.

import { field, fullNameInput, t } from "../../../lib/forms.js";
import { api } from "../../../lib/requests.js";
import { rename, user } from "../../../lib/session.js";
import { change, readSpace } from "../common.js";
import { organisationFields } from "../organisation.js";
import { matchSeats, placeFields, typedOf } from "../places.js";
import { planEditor } from "../plan.js";
import { createSpace, hoursFields, nameFields, reviseSpace } from "../space_fields.js";
import { invitations } from "./invitations.js";
import { DEFAULTS, kindField, PRIVATE } from "./kinds.js";
import { rules, saveSettings } from "./rules.js";

const answers = (makeFields) => (guide) => {
  const part = makeFields(guide.draft);
  return {
    fields: part.nodes,
    keep: () => Object.assign(guide.draft, part.read()),
    async save() {
      part.check?.();
      return !guide.held || reviseSpace(guide.held, guide.draft);
    },
  };
};

/** Store whether this is an office or a coworking, and suggest its weekdays for a space that is not created yet. */
async function saveKind(guide, kind) {
  if (kind !== guide.settings.organisation_kind) {
    // An earlier answer of "office" may have opened the directory. A cluster with members keeps its settings.
    const privacy = kind === "coworking" && !guide.setup.has_members && PRIVATE;
    await saveSettings(guide.settings, { organisation_kind: kind, ...privacy });
  }
  if (!guide.held && kind !== guide.daysKind) guide.draft.days = DEFAULTS[kind].days;
  guide.daysKind = kind;
}

function welcome(guide) {
  const kind = kindField(guide.settings);
  // With the focus on the name, a phone would scroll past the first question.
  const space = answers((draft) => nameFields(draft, { autofocus: false }))(guide);
  const organisation = organisationFields(guide.settings);
  const before = user().display_name ?? "";
  const manager = fullNameInput(before);
  return {
    ...space,
    fields: [
      kind.node,
      field(t("setup.yourName"), manager, t("setup.yourNameHint")),
      ...space.fields,
      ...organisation.nodes,
    ],
    async save() {
      if (manager.value.trim() !== before) {
        await api.put("/api/v1/me/display-name", { display_name: manager.value });
        // Renewing the session would redraw the guide and lose its answers, so update the user in place.
        rename((await api.get("/api/v1/me")).display_name);
      }
      await saveKind(guide, kind.read());
      await organisation.save();
      return space.save();
    },
  };
}

/** Delete the placeholder space, or retire it if it has ever been booked. */
async function removePlaceholder({ setup }) {
  if (!setup.placeholder_space_id) return true;
  const { placeholder_space_id: id } = await api.get("/api/v1/admin/setup");
  const held = id && (await readSpace(id));
  if (held?.deletable) await api.delete(`/api/v1/admin/spaces/${id}`, undefined, { etag: held.etag });
  else if (held) {
    const wish = { body: { retired: true }, title: t("task.example"), description: t("setup.exampleBooked") };
    if (!(await change(held, wish))) return false;
  }
  setup.placeholder_space_id = null;
  return true;
}

function desks(guide) {
  const stored = typedOf(guide.held?.space.seats ?? []);
  const list = placeFields(guide.list ?? stored, true);
  return {
    fields: list.node,
    keep() {
      guide.list = list.typed();
    },
    async save() {
      const resize = Number(list.typed().capacity) !== stored.capacity;
      if (!guide.held) {
        guide.held = await createSpace(guide.draft, list.read());
        guide.noteStep("desks");
      }
      if (!(await matchSeats(guide.held, list.read(), resize))) return false;
      Object.assign(guide.held, await readSpace(guide.held.id));
      return (await reviseSpace(guide.held, guide.draft)) && removePlaceholder(guide);
    },
  };
}

function plan({ held }) {
  const editor = planEditor(held, { ownSave: false });
  return { node: editor.node, save: () => !editor.isDirty() || editor.save(), close: () => editor.close() };
}

export const STEPS = {
  name: welcome,
  hours: answers(hoursFields),
  desks,
  plan,
  rules,
  people: invitations,
};
