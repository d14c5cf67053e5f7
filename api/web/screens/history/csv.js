// CSV export of the booking history: RFC 4180 in UTF-8, one row per booking, using the list's current filters. Other
// programs parse these files, so headings and statuses have their own translation keys, whose texts must never change.

import { csvOf } from "../../lib/csv.js";
import { saveFile } from "../../lib/download.js";
import { MAX_PAGE } from "../../lib/facts.js";
import { translate } from "../../lib/i18n.js";
import { allPages } from "../../lib/pages.js";
import { spaceName, spaces } from "../../lib/spaces.js";
import { toast } from "../../lib/ui.js";

const MAX_ROWS = 20_000; // The export stops after this many rows, and a toast warns that it is truncated.
const COLUMNS = {
  space: (each) => spaceName(each.space_id),
  seat: (each) => each.seat_label,
  starts_at: (each) => each.starts_at,
  ends_at: (each) => each.left_at ?? each.ends_at,
  timezone: (each) => each.timezone,
  status: (each) => translate(`history.csv.${each.status}`),
  created_at: (each) => each.created_at,
  cancelled_at: (each) => each.cancelled_at || "",
  id: (each) => each.id,
};

/** Fetch the bookings that match the query and download them as a CSV file. */
export async function saveCsv(query) {
  await spaces();
  const { items, cut } = await allPages("/history", query, MAX_ROWS / MAX_PAGE);
  if (cut) toast(translate("history.csvCut", { count: items.length }), { kind: "bad" });
  saveTable(COLUMNS, items, "deskraft-history.csv");
}

/**
 * Download items as a CSV file. `columns` maps each column's name to a function that returns the cell's value.
 * `appended` are further columns, as [heading, function].
 */
export function saveTable(columns, items, name, appended = /** @type {any[][]} */ ([])) {
  const named = Object.entries(columns).map(([key, cellOf]) => [translate(`history.column.${key}`), cellOf]);
  const all = [...named, ...appended];
  const rows = items.map((item) => all.map(([, cellOf]) => cellOf(item)));
  saveFile(csvOf([all.map(([heading]) => heading), ...rows]), "text/csv", name);
  toast(translate("history.csvSaved", { count: items.length }));
}
