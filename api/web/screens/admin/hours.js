// The tab for editing a space's weekly opening hours.

import { ValidationError } from "../../lib/components.js";
import { el, fill, noteLine } from "../../lib/dom.js";
import { merged } from "../../lib/edits.js";
import { WEEKDAYS } from "../../lib/facts.js";
import {
  changedOf,
  check,
  clockInput,
  clockOf,
  endClockOf,
  settings,
  t,
  whenChanged,
} from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { button } from "../../lib/ui.js";
import { save, weekday } from "./common.js";

export default function hours(body, held, redraw) {
  const shown = held.space.hours;
  // Default hours for the inputs of days that are currently closed.
  const usual = Object.values(shown).find(Boolean) ?? { opens: "08:00", closes: "22:00" };
  const rows = WEEKDAYS.map((name, number) => {
    const given = held.space.hours[name];
    const open = el("input", { type: "checkbox", checked: Boolean(given) });
    const [from, to] = [
      clockInput((given ?? usual).opens, `${weekday(number)}: ${t("opens")}`),
      clockInput((given ?? usual).closes, `${weekday(number)}: ${t("closes")}`),
    ];
    const closed = el("span", { class: "note", text: translate("book.state.closed") });
    const times = el("span", { class: "row" }, from, "–", to);
    const show = () => {
      times.hidden = from.disabled = to.disabled = !open.checked;
      closed.hidden = open.checked;
    };
    whenChanged([open], show);
    return {
      name,
      open,
      from,
      to,
      show,
      node: el("div", { class: "admin-day" }, check(weekday(number), open), times, closed),
    };
  });
  const asMonday = () =>
    rows.forEach((row) => {
      [row.open.checked, row.from.value, row.to.value] = [
        rows[0].open.checked,
        rows[0].from.value,
        rows[0].to.value,
      ];
      row.show();
    });
  const wish = () =>
    Object.fromEntries(
      rows.map(({ name, open, from, to }) => [
        name,
        open.checked ? { opens: clockOf(from.value), closes: endClockOf(to.value) } : null,
      ]),
    );
  const send = async () => {
    const changed = changedOf(shown, wish());
    for (const [number, name] of WEEKDAYS.entries())
      if (changed[name] && changed[name].closes <= changed[name].opens)
        throw new ValidationError(`${t("endsTooEarly", { name: weekday(number) })} ${t("oneSpan")}`);
    const body = () => {
      const edited = changedOf(held.space.hours, merged(shown, wish(), held.space.hours));
      return Object.keys(changed).length ? { hours: edited } : {};
    };
    return save(held, { body, title: t("tab.hours") }, redraw);
  };
  fill(
    body,
    settings(
      [
        noteLine(t("inZone", { zone: held.space.timezone })),
        el(
          "div",
          {},
          rows.map((row) => row.node),
        ),
        noteLine(t("oneSpan")),
        el("div", {}, button(t("asMonday"), asMonday)),
      ],
      send,
    ),
  );
}
