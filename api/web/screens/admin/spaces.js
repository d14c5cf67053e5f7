// The admin list of spaces, with the setup checklist and the actions that create and delete a space.

import { load } from "../../lib/components.js";
import { confirmDialog, stillWanted } from "../../lib/dialog.js";
import { controlRow, el, fill, noteLine } from "../../lib/dom.js";
import { folded, form, t } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { adminPath, api, filled } from "../../lib/requests.js";
import { go } from "../../lib/route.js";
import { button, openButton, toast } from "../../lib/ui.js";
import { failureWarnings, readFailures } from "../cluster/failures.js";
import { change, frame, hoursText, href, readSpace, seatsText, section } from "./common.js";
import { FIRST_LIMITS } from "./facts.js";
import { readSettings } from "./organisation.js";
import { matchSeats, placeFields } from "./places.js";
import { checklistCard, readProgress, welcomeCard } from "./setup/checklist.js";
import { isCoworking } from "./setup/kinds.js";
import { saleField, saleOf } from "./setup/rules.js";
import { createSpace, hoursFields, nameFields, newDraft, reviseSpace } from "./space_fields.js";

/**
 * Build the question what a new space sells, or resolve with null if nothing is sold here. An existing space
 * gives the preset, and how far ahead members book. `save(held)` stores both.
 */
async function saleQuestion() {
  const [settings, { spaces, setup }] = await Promise.all([readSettings(), readProgress()]);
  const own = spaces.filter(({ space, retired }) => !retired && space.id !== setup.placeholder_space_id);
  const model = (own.find(({ space }) => space.policy.passes_required) ?? own[0])?.space;
  if (!isCoworking(settings) && !model?.policy.passes_required) return null;
  const { node, read } = saleField(model ? saleOf(model.policy) : "hours");
  if (model) node.append(noteLine(t("newSpaceSale", { name: model.name })));
  const horizonOf = (policy) => filled({ horizon_days: policy?.horizon_days });
  const ofRooms = model?.room_policy?.horizon_days && { room_policy: horizonOf(model.room_policy) };
  const save = (held) =>
    change(held, {
      body: { policy: { ...read(), ...horizonOf(model?.policy ?? FIRST_LIMITS) }, ...ofRooms },
      title: t("tab.rules"),
    });
  return { node, save };
}

async function create() {
  const sale = await stillWanted(saleQuestion());
  const [names, hours, list] = [nameFields(newDraft()), hoursFields(newDraft()), placeFields()];
  /** @type {any} */
  let held = null;
  await form({
    title: t("newSpace"),
    send: t("create"),
    content: [...names.nodes, ...hours.nodes, list.node, sale?.node],
    work: async () => {
      hours.check();
      const draft = { ...names.read(), ...hours.read() };
      held ??= await createSpace(draft, list.read());
      // Lock the seat list: if a later request fails, the retry reuses the space just created.
      list.node.disabled = true;
      // The sale comes first, so that a refusal of the seats does not leave the space free.
      if (sale && !(await sale.save(held))) return null;
      if (!(await matchSeats(held, list.read()))) return null;
      held = await readSpace(held.id);
      return reviseSpace(held, draft);
    },
  });
  if (held) go("admin/space", { id: held.id });
}

/** Build the card with the delete button for a space that has never been booked. */
export function deletionCard(held) {
  const { name } = held.space;
  const remove = async () => {
    const title = t("desks.deleteTitle", { what: name });
    if (!(await confirmDialog(t("deleteSpaceHint"), { danger: true, title, confirm: t("deleteSpace") })))
      return;
    await api.delete(adminPath("spaces", held.id));
    toast(t("desks.deleted", { what: name }));
    if (node.isConnected) go("admin/spaces");
  };
  const node = section(
    t("deleteSpace"),
    "admin-form",
    el("p", { text: t("deleteSpaceHint") }),
    controlRow(button(t("deleteSpace"), remove, "danger")),
  );
  return node;
}

function card({ space, retired }) {
  const open = new Set(Object.values(space.hours).filter(Boolean).map(hoursText));
  const hours = open.size ? hoursText(space) : translate("book.state.closed");
  return el(
    "li",
    { class: `card${retired ? " past" : ""}`, data: { space: space.id } },
    el("h2", {}, el("a", { href: href("space", { id: space.id }), text: space.name })),
    el("p", { text: seatsText(space.seats) }),
    noteLine(`${hours} · ${space.timezone} · ID ${space.id}`),
    retired && el("p", {}, el("a", { href: href("reports", { space: space.id }), text: t("reports") })),
  );
}

/** Build warnings for settings that are unsafe in production: spaces without limits, and missing backups. */
function warnings({ spaces, unlimited, setup }) {
  const names = spaces.filter(({ space }) => unlimited.includes(space.id)).map(({ space }) => space.name);
  const warning = (name, text) => el("p", { class: "warn", data: { warning: name }, text });
  return [
    names.length > 0 && warning("open", t("warnOpen", { spaces: names.join(", ") })),
    !setup.has_backups && warning("backups", t("warnBackups")),
  ];
}

export default {
  path: "admin/spaces",
  title: "admin.nav",
  show(container) {
    const body = frame(container, "spaces", openButton(t("newSpace"), create));
    load(body, async () => {
      const progress = await readProgress();
      const cards = (spaces) => el("ul", { class: "admin-cards plain" }, spaces.map(card));
      const retired = progress.spaces.filter((each) => each.retired);
      const isNew = progress.spaces.length === (progress.setup.placeholder_space_id ? 1 : 0);
      fill(
        body,
        isNew ? welcomeCard() : warnings(progress),
        cards(progress.spaces.filter((each) => !each.retired)),
        retired.length > 0 && folded(`${t("retiredSpaces")} (${retired.length})`, cards(retired)),
        !isNew && checklistCard(progress),
      );
      // The list does not wait for these warnings, because a node may hang.
      readFailures().then((failures) => body.prepend(...failureWarnings(failures)));
    });
  },
};
