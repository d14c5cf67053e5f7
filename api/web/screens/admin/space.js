// The admin screen for one space, with tabs for seats, plan, hours, exceptions, limits and general settings. Each tab
// renders from the fetched space (`held`), which includes the revision that the next update must send.

import { load } from "../../lib/components.js";
import { mayLeave } from "../../lib/dialog.js";
import { choiceOf, controlRow, el, fill } from "../../lib/dom.js";
import { changedOf, field, folded, settings, t } from "../../lib/forms.js";
import { durationName } from "../../lib/time.js";
import { button } from "../../lib/ui.js";
import { frame, href, nestLinks, readSpace, save, section } from "./common.js";
import days from "./days.js";
import hours from "./hours.js";
import plan from "./plan.js";
import questions from "./questions.js";
import rooms from "./rooms.js";
import rules from "./rules.js";
import seats from "./seats.js";
import { numberSetting, switchSetting, UNITS } from "./sentences.js";
import { addressField, contactField, zoneField } from "./space_fields.js";
import { deletionCard } from "./spaces.js";

/** Render the General tab: name, address, contact, time zone, slot length, privacy, and retiring or deleting the space. */
function general(body, held, redraw) {
  const { space, retired } = held;
  const slots = [...new Set([5, 10, 15, 20, 30, 60, 90, 120, 180, 240, 480, 720, 1440, space.slot_minutes])];
  const anonymous = switchSetting("anonymous", space.anonymous, t("anonymousHint"));
  const history = numberSetting("history", space.keep_history_months, {
    units: UNITS.months,
    usual: 24,
    max: 1200,
    hint: t("keepHistoryHint"),
  });
  const address = addressField(space.address);
  const contact = contactField(space.contact);
  const zone = zoneField(space.timezone, t("timezoneHint"));
  const shape = settings(
    [
      field(t("name"), el("input", { name: "name", value: space.name, required: true, maxlength: 100 })),
      address.node,
      contact.node,
      zone.node,
      field(
        t("slot"),
        choiceOf(slots, (minutes) => durationName(minutes), space.slot_minutes, { name: "slot" }),
        t("slotHint"),
      ),
      folded(
        t("privacy"),
        el("div", {}, history.node, anonymous.node),
        space.anonymous || space.keep_history_months > 0,
      ),
    ],
    async () => {
      const { name, slot } = Object.fromEntries(new FormData(shape));
      return save(
        held,
        {
          body: changedOf(
            { address: "", contact: "", ...space },
            {
              name,
              address: address.read(),
              contact: contact.read(),
              timezone: zone.read(),
              slot_minutes: Number(slot),
              anonymous: anonymous.read(),
              keep_history_months: history.read(),
            },
          ),
          title: t("tab.general"),
        },
        redraw,
      );
    },
  );
  const words = retired ? "restore" : "retire";
  const retire = async () =>
    (await mayLeave()) &&
    save(
      held,
      { body: { retired: !retired }, title: t(words), description: t(`${words}Hint`), look: !retired },
      redraw,
    );
  fill(
    body,
    shape,
    section(
      t(words),
      "admin-form",
      el("p", { text: t(`${words}Hint`) }),
      controlRow(button(t(words), retire, retired ? "main" : "danger")),
    ),
    held.deletable && deletionCard(held),
  );
}

const TABS = { seats, plan, hours, days, rules, rooms, questions, general };

export default {
  path: "admin/space",
  title: "admin.spaces",
  show(container, { id, tab = "seats" }) {
    const body = frame(container, "spaces", [], id);
    /** @type {(() => void) | null | undefined} */
    let leave = null;
    let gone = false;
    const links = Object.keys(TABS).map((each) =>
      el("a", {
        href: href("space", { id, tab: each }),
        text: t(`tab.${each}`),
        "aria-current": each === tab ? "page" : null,
        // The Rooms tab stays hidden until the loaded space turns out to have a room.
        hidden: each === "rooms" && tab !== each,
      }),
    );
    const inner = el("div", { class: "admin-tab", tabindex: -1 });
    const draw = () =>
      load(inner, async () => {
        const held = await readSpace(id);
        if (gone) return;
        const title = container.querySelector("h1");
        fill(title, held.space.name, held.retired && el("span", { class: "chip", text: t("retired") }));
        const hasRooms = held.space.seats.some((seat) => seat.kind === "room");
        links[Object.keys(TABS).indexOf("rooms")].hidden = !hasRooms && tab !== "rooms";
        leave?.();
        leave = await (TABS[tab] || seats)(inner, held, draw);
        if (gone) leave?.();
      });
    nestLinks(container, t("tabs"), links);
    body.append(inner);
    draw();
    return () => {
      gone = true;
      leave?.();
    };
  },
};
