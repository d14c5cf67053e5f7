// The dialogs that hand one account's bookings, fixed desks, passes and groups over to another account.

import { el } from "../../lib/dom.js";
import { api } from "../../lib/requests.js";
import { nameOf } from "../../lib/session.js";
import { toast } from "../../lib/ui.js";
import { check, field, form, t } from "./common.js";

const COUNTS = [
  "bookings",
  "series",
  "fixed_desks",
  "day_passes",
  "desk_hours",
  "room_hours",
  "monthly_plans",
  "groups",
];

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
  const onlyMeetings = el("input", { type: "checkbox", checked: Boolean(who.blocked_at) });
  const send = (query = "") =>
    api.post(path + query, { to: to.value.trim(), meetings_only: onlyMeetings.checked });
  const preview = await form({
    title: t("transfer.title"),
    content: [field(t("transfer.to"), to), check(t("transfer.meetingsOnly"), onlyMeetings)],
    send: t("transfer.preview"),
    work: () => send("?dry_run=true"),
  });
  if (!preview) return;
  const counts = { ...preview, groups: preview.groups.map((group) => group.name).join(", ") };
  const items = COUNTS.filter((name) => counts[name]).map((name) =>
    el("li", { text: `${t(`transfer.${name}`)}: ${counts[name]}` }),
  );
  const done = await form({
    title: `${nameOf(who)} (${who.login}) → ${preview.to}`,
    content: [
      items.length ? el("ul", {}, items) : el("p", { text: t("transfer.nothing") }),
      preview.bookings > 0 && el("p", { text: t("transfer.hint") }),
      preview.staying > 0 &&
        el("p", { class: "warn", text: t("transfer.staying", { number: preview.staying }) }),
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
