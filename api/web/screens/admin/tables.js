// The admin screen that imports and exports tables, such as people, seats and bookings.

import { loadInto } from "../../lib/components.js";
import { choice, choiceOf, controlRow, el } from "../../lib/dom.js";
import { saveExport } from "../../lib/download.js";
import { field, t, whenChanged } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { nameOptions } from "../../lib/names.js";
import { dateInput } from "../../lib/pickers.js";
import { button } from "../../lib/ui.js";
import { statusOptions } from "../history/index.js";
import { frame, readSpaces, section, spaceChoices } from "./common.js";
import { importForm } from "./import_form.js";

function exporting(spaces) {
  const what = choiceOf(
    ["people", "seats", "bookings", "assignments", "closures"],
    (each) => t(`table.${each}`),
    "bookings",
  );
  const space = choice([["", t("all")], ...spaces], "", { name: "space_id" });
  const status = choice([["", t("all")], ...statusOptions()], "");
  const [from, to] = [dateInput(), dateInput()];
  const ofBookings = [
    field(translate("book.from"), from),
    field(translate("history.to"), to),
    field(translate("history.status"), status),
  ];
  const spaceField = field(translate("book.space"), space);
  const show = () => {
    spaceField.hidden = what.value === "people";
    for (const each of ofBookings) each.hidden = what.value !== "bookings";
  };
  whenChanged([what], show);
  const save = (format) => {
    if (what.value === "bookings" && !(from.reportValidity() && to.reportValidity())) return undefined;
    const given = {
      what: what.value,
      ...(what.value === "people" ? {} : { space_id: space.value }),
      ...(what.value === "bookings" ? { from: from.value, to: to.value, status: status.value } : {}),
    };
    return saveExport("/api/v1/admin/export", given, what.value, format);
  };
  return section(
    t("export"),
    "table-report single-column",
    el("div", { class: "row filters" }, field(t("table"), what), spaceField, ofBookings),
    controlRow(
      button(t("saveWorkbook"), () => save("xlsx"), "main"),
      button(translate("history.csv"), () => save("csv")),
    ),
  );
}

export default {
  path: "admin/tables",
  show(container, { what }) {
    loadInto(frame(container, "tables"), async () => {
      const items = await readSpaces();
      // Include retired spaces, because their booking history can still be exported.
      const spaces = nameOptions(items.map(({ space }) => [space.id, space.name]));
      return [importForm({ spaces: spaceChoices(items), kind: what }), exporting(spaces)];
    });
  },
};
