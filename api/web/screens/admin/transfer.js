// The dialogs that hand one account's bookings, fixed desks, passes and groups over to another account.

import { el, noteLine } from "../../lib/dom.js";
import { check, field, form, t } from "../../lib/forms.js";
import { amountText } from "../../lib/pass_amounts.js";
import { api } from "../../lib/requests.js";
import { nameOf } from "../../lib/session.js";
import { spaceName } from "../../lib/spaces.js";
import { dayName } from "../../lib/time.js";
import { toast } from "../../lib/ui.js";

const COUNTS = [
  "bookings",
  "desk_bookings",
  "series",
  "fixed_desks",
  "day_passes",
  "desk_hours",
  "room_hours",
  "monthly_plans",
  "groups",
];

function countItems(holdings) {
  const counts = { ...holdings, groups: holdings.groups.map((group) => group.name).join(", ") };
  return COUNTS.filter((name) => counts[name]).map((name) =>
    el("li", { text: `${t(`transfer.${name}`)}: ${counts[name]}` }),
  );
}

const clashText = (login, { space_id: spaceId, label, date, is_fixed: isFixed }) =>
  t(isFixed ? "transfer.clashFixed" : "transfer.clashBooked", {
    login,
    desk: `${spaceName(spaceId)} · ${label}`,
    date: dayName(date),
  });

/** State who will pay for the bookings in one unit. */
function costLines(cost, names) {
  const line = (key, amount, look) =>
    amount > 0 && el("p", { class: look, text: t(key, { ...names, amount: amountText(amount, cost.unit) }) });
  return [
    line("transfer.receiverPays", cost.receiver, "note"),
    line("transfer.giverPays", cost.giver, "note"),
    line("transfer.notCovered", cost.not_covered, "warn"),
  ];
}

/** Ask who receives the user's holdings, show a preview, and hand them over. */
export async function transfer(who) {
  const path = `/api/v1/admin/users/${encodeURIComponent(who.id)}/transfer`;
  const to = el("input", {
    name: "to",
    required: true,
    maxlength: 254,
    autofocus: true,
    value: who.duplicates?.[0] ?? "",
  });
  const onlyMeetings = el("input", { type: "checkbox", checked: Boolean(who.blocked_at || who.last_day) });
  const send = (query = "") =>
    api.post(path + query, { to: to.value.trim(), meetings_only: onlyMeetings.checked });
  const preview = await form({
    title: t("transfer.title"),
    content: [field(t("transfer.to"), to), check(t("transfer.meetingsOnly"), onlyMeetings)],
    send: t("transfer.preview"),
    work: () => send("?dry_run=true"),
  });
  if (!preview) return;
  const [items, kept] = [preview, preview.kept].map(countItems);
  const done = await form({
    title: `${nameOf(who)} (${who.login}) → ${preview.to}`,
    content: [
      items.length ? el("ul", {}, items) : el("p", { text: t("transfer.nothing") }),
      preview.bookings > 0 && el("p", { text: t("transfer.hint") }),
      ...preview.costs.flatMap((cost) => costLines(cost, { name: nameOf(who), login: preview.to })),
      preview.staying > 0 &&
        el("p", { class: "warn", text: t("transfer.staying", { number: preview.staying }) }),
      ...preview.clashes.map((clash) => el("p", { class: "warn", text: clashText(preview.to, clash) })),
      kept.length > 0 && el("p", { text: t("transfer.kept", { name: nameOf(who) }) }),
      kept.length > 0 && el("ul", { data: { part: "kept" } }, kept),
      preview.kept.fixed_desks > 0 && noteLine(t("transfer.deskAlone")),
    ],
    send: t("transfer.send"),
    danger: true,
    work: async () => {
      let left;
      do left = await send();
      while (left.bookings > 0);
    },
  });
  if (done) toast(t("saved"));
}
