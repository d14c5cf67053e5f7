// The month's end screen: one table of booked hours, charges, no-shows and sales by person, which is also a workbook.

import { load } from "../../lib/components.js";
import { el, fill, noteLine, refill, setOptions } from "../../lib/dom.js";
import { saveExport } from "../../lib/download.js";
import { field, t } from "../../lib/forms.js";
import { language, locale, translate } from "../../lib/i18n.js";
import { LiveData } from "../../lib/live.js";
import { amountText } from "../../lib/pass_amounts.js";
import { api } from "../../lib/requests.js";
import { note } from "../../lib/route.js";
import { spaceName } from "../../lib/spaces.js";
import { dataTable, tableRow } from "../../lib/table.js";
import { daysAfter, inWords } from "../../lib/time.js";
import { button, empty } from "../../lib/ui.js";
import { frame, href, readSpaces, spaceChoices, todayAt } from "./common.js";

const PATH = "/api/v1/admin/reports/people";
const MONTHS_OFFERED = 36;
const CLOSING_DAYS = 7; // During a month's first days, the screen opens on the month before.
const CHARGES = { charged_desk_hours: "desk_hour", charged_room_hours: "room_hour", charged_days: "day" };

const monthOf = (date) => date.slice(0, 7);
const dayBefore = (month) => daysAfter(`${month}-01`, -1);
const monthAfter = (month) => monthOf(daysAfter(`${month}-01`, 31));

/** Offer the months in `select`, from the one after `date` backwards. */
function offerMonths(select, date, asked) {
  const months = [monthAfter(monthOf(date))];
  while (months.length < MONTHS_OFFERED) months.push(monthOf(dayBefore(months.at(-1))));
  const names = new Intl.DateTimeFormat(locale(), { month: "long", year: "numeric", timeZone: "UTC" });
  const options = months.map((month) => [month, names.format(Date.parse(month))]);
  const chosen = months.includes(asked) ? asked : monthOf(daysAfter(date, -CLOSING_DAYS));
  setOptions(select, options, chosen);
}

function personCell({ kind, user, name }) {
  if (!name) return t("month.anonymous");
  if (!user) return [name, el("small", { text: t(`month.kind.${kind}`) })];
  const link = el("a", { href: href("people", { id: user.id }), text: name });
  return [link, name !== user.login && el("small", { text: user.login })];
}

const numberText = (value) => (value ? value.toLocaleString(locale(), { maximumFractionDigits: 2 }) : "");

const signedText = (amount, unit) => (amount < 0 ? "−" : "") + amountText(amount, unit);

const chargedText = (usage) =>
  Object.entries(CHARGES)
    .filter(([name]) => usage[name])
    .map(([name, unit]) => signedText(usage[name], unit))
    .join(", ");

const datesText = (...dates) =>
  dates
    .filter(Boolean)
    .map((day) => inWords(day, { day: "numeric", month: "short" }))
    .join(" – ");

function item(kind, text, ...remarks) {
  const details = remarks.filter(Boolean).join(" · ");
  return el("li", { data: { sale: kind } }, `${text} `, details && el("small", { text: details }));
}

const saleItem = ({ kind, unit, amount, date = "", until = "", reason = "" }) =>
  item(kind, `${t(`month.sale.${kind}`)}: ${signedText(amount, unit)}`, datesText(date, until), reason);

/** Return what a row may be invoiced for. */
const itemsOf = ({ sales = [], flat_rates: rates = [], fixed_desks: desks = [] }) => [
  ...sales.map(saleItem),
  ...rates.map((rate) =>
    item(
      "flat_rate",
      t("month.flatRate"),
      spaceName(rate.space_id),
      datesText(rate.date, rate.until),
      rate.group && translate("passes.ofGroup", rate.group),
    ),
  ),
  ...desks.map((desk) =>
    item(
      "fixed_desk",
      `${t("month.fixedDesk")}: ${desk.label}`,
      spaceName(desk.space_id),
      datesText(desk.date, desk.until),
    ),
  ),
];

/** Return one sum for each kind and unit that the rows have sold. */
function totalSales(rows, total) {
  const sales = new Map(rows.flatMap((row) => row.sales).map((sale) => [`${sale.kind}_${sale.unit}s`, sale]));
  return Object.keys(total)
    .filter((name) => sales.has(name))
    .map((name) => ({ kind: sales.get(name).kind, unit: sales.get(name).unit, amount: total[name] }));
}

const soldCell = (items) => el("td", {}, items.length > 0 && el("ul", { class: "plain" }, items));

const hasSold = (rows) => rows.some((row) => row.sales?.length);

function table({ rows, total }) {
  const headings = [t("month.deskHours"), t("month.roomHours"), t("month.charged"), t("noShows")];
  // A phone has no room for the headings, and shows each cell's label instead.
  const cells = (usage) =>
    [
      numberText(usage.desk_hours),
      numberText(usage.room_hours),
      chargedText(usage),
      numberText(usage.no_shows),
    ].map((text, column) => el("td", { text, data: { label: headings[column] } }));
  const showsSales = rows.some((row) => itemsOf(row).length);
  const line = (kind, name, usage, items) =>
    tableRow([name, ...cells(usage), ...(showsSales ? [soldCell(items)] : [])], { data: { row: kind } });
  return dataTable(
    t("month"),
    [t("month.person"), ...headings, ...(showsSales ? [t("month.sold")] : [])],
    [
      ...rows.map((row) => line(row.kind, personCell(row), row, itemsOf(row))),
      line("total", t("month.total"), total, showsSales && totalSales(rows, total).map(saleItem)),
    ],
  );
}

function show(container, parameters) {
  const month = el("select", { name: "month" });
  const space = el("select", { name: "space" });
  const query = () => ({
    from: `${month.value}-01`,
    to: dayBefore(monthAfter(month.value)),
    space_id: space.value,
  });
  const save = button(t("saveWorkbook"), () =>
    saveExport(PATH, { ...query(), headings: language() }, `month-${month.value}`, "xlsx"),
  );
  save.disabled = true; // No month is chosen until the spaces have been read.
  const body = frame(container, "month", [save]);
  const shown = el("section", { class: "stack admin-month" });
  const live = new LiveData(shown, {
    key: () => JSON.stringify(query()),
    read: () => api.get(PATH, query()),
    draw: (report) =>
      refill(
        shown,
        report,
        report.charges_incomplete && el("p", { class: "warn", text: t("month.incomplete") }),
        report.sales_incomplete && el("p", { class: "warn", text: t("month.salesIncomplete") }),
        report.settings_incomplete && el("p", { class: "warn", text: t("settingsIncomplete") }),
        report.has_sales === false && noteLine(t("month.noSales")),
        report.rows.length ? [table(report), noteLine(t("month.hint"))] : empty(t("month.empty")),
        hasSold(report.rows) && noteLine(t("month.soldHint")),
      ),
  });
  const change = () => {
    note("admin/month", { month: month.value, space: space.value });
    live.load();
  };
  load(body, async () => {
    const spaces = await readSpaces();
    setOptions(space, [["", t("allSpaces")], ...spaceChoices(spaces, parameters.space)], parameters.space);
    offerMonths(month, todayAt(spaces, space.value), parameters.month);
    save.disabled = false;
    const filters = [
      field(t("month.month"), month),
      spaces.length > 1 && field(translate("book.space"), space),
    ];
    fill(body, el("div", { class: "row filters", on: { change } }, filters), shown);
    // A new coworking has nothing to invoice for the month before.
    const current = monthOf(todayAt(spaces, space.value));
    const isPrevious = month.value !== current && month.value !== parameters.month;
    if (isPrevious && !(await api.get(PATH, query())).rows.length) month.value = current;
    await live.load();
  });
  return live.stop;
}

export default { path: "admin/month", show };
