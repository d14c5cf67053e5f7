// The audit log screen: administrators' actions as sentences, each with its raw record.

import { load, ValidationError } from "../../lib/components.js";
import { submitting } from "../../lib/dialog.js";
import { choice, clear, controlRow, el, fill, noteLine } from "../../lib/dom.js";
import { field, t } from "../../lib/forms.js";
import { knows, translate } from "../../lib/i18n.js";
import { api, filled } from "../../lib/requests.js";
import { go } from "../../lib/route.js";
import { searchKey } from "../../lib/search.js";
import { labelOf, spaceName, spaces } from "../../lib/spaces.js";
import { nearMoment } from "../../lib/time.js";
import { button } from "../../lib/ui.js";
import { isGeneratedId } from "../account/security_log.js";
import { frame, rawRecord } from "./common.js";

const ENOUGH = 20; // per click on "more", fetch pages until this many records match the filter
const MAX_PAGES = 10; // maximum pages fetched per click

/** Filter categories of the audit log, each with a pattern that matches its action names. */
const GROUPS = {
  people:
    /^(user|service|people|password|factors|account|staff|groups?|limits|deputies|registration|directory|provider|passes|visibility|last-day|(all-)?sessions)-|^invit/,
  bookings: /^(booked|bookings?|request|waitlist|desk|assignments)-/,
  spaces: /^(organisation|space|seats?|check-in|picture|kiosk|calendar)-/,
  sinks: /^(sink|mail-text)-/,
  cluster: /member|disk|leadership|snapshot|backup|peer-tls|signing-key|segment|upgrades/,
};
/** Matches actions whose `detail` is a readable name or reason. Other details are shown only in the raw record. */
const READABLE = /^(space-deleted|group-|kiosk-removed|picture-|user-blocked)/;

/** Format an audit subject ("space" or "space/seat") with names, falling back to IDs for deleted spaces and seats. */
function placeText(subject) {
  const [spaceId, seatId] = subject.split("/");
  return [spaceName(spaceId), seatId && labelOf(spaceId, seatId)].filter(Boolean).join(" · ");
}

function detailText({ what, detail }) {
  if (what === "staff-changed") return detail?.split(" ").map(placeText).join(", ");
  return READABLE.test(what) && !detail?.startsWith("{") ? detail : "";
}

/**
 * Resolve a name to the ID of the matching space, seat or person. Text without a match is treated as an ID. Throws
 * ValidationError if the name is ambiguous.
 */
async function subjectNamed(text, all) {
  if (!text) return "";
  const isNamed = (name) => name && searchKey(name) === searchKey(text);
  // The server matches an address only as a whole, and does not return it.
  const hasAddress = (login) => text.includes("@") && !login.includes(text);
  const isMeant = ({ login, display_name }) => isNamed(login) || isNamed(display_name) || hasAddress(login);
  const { items: people } = await api.get("/api/v1/people", { search: text });
  const found = [
    ...all.filter((space) => isNamed(space.name) || space.id === text).map((space) => space.id),
    ...all.flatMap((space) =>
      space.seats.filter((seat) => isNamed(seat.label)).map((seat) => `${space.id}/${seat.id}`),
    ),
    ...people.filter(isMeant).map((each) => each.id),
  ];
  if (found.length > 1 && !found.includes(text))
    throw new ValidationError(t("aboutSeveral", { ids: found.slice(0, 5).join(", ") }));
  return found.length === 1 ? found[0] : text;
}

/** Name the subject of a record. An ID without a login belongs to a webhook or a deleted account. */
function subjectText({ what, subject, subject_login: login, subject_display_name: name }) {
  if (subject === "guest") return t("guest");
  if (name || login) return name || login;
  if (GROUPS.spaces.test(what)) return placeText(subject);
  return isGeneratedId(subject) && !GROUPS.sinks.test(what) ? translate("security.deleted") : subject;
}

function line(each) {
  const unnamedActor = isGeneratedId(each.actor) ? translate("security.deletedActor") : "—";
  const key = `did.${each.what}`;
  const values = {
    who:
      (each.actor_display_name || each.actor_login || unnamedActor) +
      (each.token ? ` (${each.token_name ?? each.token})` : ""),
    subject: subjectText(each),
    what: each.what,
  };
  return el(
    "li",
    { data: { what: each.what } },
    el("time", { datetime: each.at, text: nearMoment(each.at) }),
    el(
      "span",
      {},
      t(knows(`admin.${key}`) ? key : "did", values),
      detailText(each) && el("small", { text: detailText(each) }),
    ),
    rawRecord(each),
  );
}

export default {
  path: "admin/audit",
  show(container, { subject = "", topic = "" }) {
    const body = frame(container, "audit");
    const rows = el("ul", { class: "admin-list card admin-audit" });
    const foot = controlRow();
    const group = choice(
      [["", t("all")], ...Object.keys(GROUPS).map((each) => [each, t(`group.${each}`)])],
      topic,
    );
    const about = el("input", { type: "search", value: subject, maxlength: 254 });
    let number = 0; // generation counter: responses for an older generation are discarded
    const draw = (cursor = "", mine = number) =>
      load(foot, async () => {
        if (!cursor) clear(rows);
        const wanted = await subjectNamed(subject, await spaces());
        let [next, found] = [cursor, 0];
        for (let page = 0; page < MAX_PAGES && found < ENOUGH && next !== null; page += 1) {
          const answer = await api.get("/api/v1/admin/audit", { subject: wanted, cursor: next });
          if (mine !== number) return;
          const items = answer.items.filter((each) => !group.value || GROUPS[group.value].test(each.what));
          rows.append(...items.map(line));
          [next, found] = [answer.next, found + items.length];
        }
        rows.hidden = !rows.children.length;
        fill(
          foot,
          next
            ? button(t("more"), () => draw(next, mine), "quiet")
            : noteLine(t(rows.hidden ? "auditNone" : "auditEnd")),
        );
      });
    const begin = () => {
      number += 1;
      return draw();
    };
    const submit = submitting(() =>
      go("admin/audit", filled({ subject: about.value.trim(), topic: group.value })),
    );
    group.addEventListener("change", begin);
    body.append(
      el(
        "form",
        { class: "row filters", on: { submit } },
        field(t("kind"), group),
        field(t("about"), about),
        el("button", { text: t("show") }),
      ),
      rows,
      foot,
    );
    begin();
    return () => {
      number += 1;
    };
  },
};
