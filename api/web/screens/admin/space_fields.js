// The form fields for a new space and the requests that create it, shared by the setup guide and the "New space"
// dialog.

import { clusterNow } from "../../lib/clock.js";
import { ValidationError } from "../../lib/components.js";
import { choice, el, find, noteLine } from "../../lib/dom.js";
import { WEEKDAYS } from "../../lib/facts.js";
import { changedOf, clockInput, clockOf, endClockOf, field, t } from "../../lib/forms.js";
import { locale, translate } from "../../lib/i18n.js";
import { minutesOf, weekdayPicker } from "../../lib/pickers.js";
import { api } from "../../lib/requests.js";
import { localText, timeName, zoneHere } from "../../lib/time.js";
import { change, readSpace } from "./common.js";

const WHOLE_DAY = "day";
const SUGGESTED = "suggested";
const SLOTS = [15, 30, 60, 120];

/** Return the draft with a slot length. If none was chosen, a space with meeting rooms gets half-hour slots. */
const withSlot = (draft, seats) => ({
  ...draft,
  slot_minutes: draft.slot_minutes ?? (seats.some((seat) => seat.capacity) ? 30 : 60),
});

/** Return the default form values for a new space. */
export const newDraft = () => ({
  name: "",
  address: "",
  contact: "",
  timezone: zoneHere(),
  days: WEEKDAYS.slice(0, 5),
  opens: "08:00",
  closes: "20:00",
  slot_minutes: null,
});

/** Return the form values that describe an existing space. */
export const draftOf = ({
  name,
  address = "",
  contact = "",
  timezone,
  hours,
  opens,
  closes,
  slot_minutes,
}) => ({
  name,
  address,
  contact,
  timezone,
  days: WEEKDAYS.filter((day) => hours[day]),
  opens,
  closes,
  slot_minutes,
});

const weekOf = ({ days, opens, closes }) =>
  Object.fromEntries(WEEKDAYS.map((day) => [day, days.includes(day) ? { opens, closes } : null]));

/**
 * Return an option for every time zone. Each is labelled with its localized name, so the browser's suggestions match
 * that name too.
 */
const zoneOptions = () =>
  Intl.supportedValuesOf("timeZone").map((timeZone) => {
    const parts = new Intl.DateTimeFormat(locale(), {
      timeZone,
      timeZoneName: "shortGeneric",
    }).formatToParts();
    return el("option", {
      value: timeZone,
      label: parts.find((part) => part.type === "timeZoneName")?.value,
    });
  });

/** Return the time zone whose full name or city matches the text, ignoring case, or null if none matches. */
function zoneNamed(text) {
  const typed = text.trim().replaceAll(" ", "_");
  const isNamed = (zone) => `/${zone}`.toLowerCase().endsWith(`/${typed.toLowerCase()}`);
  const found = [...Intl.supportedValuesOf("timeZone"), "UTC"].filter(isNamed);
  if (found.length === 1) return found[0];
  try {
    // Throws for an unknown zone. Intl accepts more zone names than it lists.
    new Intl.DateTimeFormat("en", { timeZone: typed });
    return /^[a-z]/i.test(typed) ? typed : null;
  } catch {
    return null;
  }
}

/** Build a time zone field with suggestions and a hint that shows the current time in the entered zone. */
export function zoneField(value, note = "") {
  const input = el("input", {
    name: "timezone",
    value,
    required: true,
    list: "admin-zones",
    autocomplete: "off",
    "aria-label": t("timezone"),
  });
  const options = el("datalist", { id: "admin-zones" });
  const node = field(t("timezone"), el("span", {}, input, options), " ");
  const read = () => (input.value === value ? value : (zoneNamed(input.value) ?? input.value));
  const update = () => {
    const timeZone = zoneNamed(input.value);
    const time = timeZone && timeName(localText(clusterNow(), timeZone));
    // An unchanged value is always valid: the server may support a zone that this browser does not.
    const validationError = time || input.value === value ? "" : t("setup.badZone");
    const hints = [time && t("setup.timeThere", { time }), note];
    find(node, "small").textContent = validationError || hints.filter(Boolean).join(". ");
    input.setCustomValidity(validationError);
  };
  input.addEventListener("focus", () => options.append(...zoneOptions()), { once: true });
  input.addEventListener("input", update);
  update();
  return { node, read };
}

/** Build the field for a space's street address. */
export function addressField(value = "") {
  const input = el("input", { name: "address", value, maxlength: 200, autocomplete: "street-address" });
  return { node: field(t("streetAddress"), input, t("streetAddressHint")), read: () => input.value.trim() };
}

/** Build the field for the line that says how to reach a space's front desk. */
export function contactField(value = "") {
  const input = el("input", { name: "contact", value, maxlength: 200, autocomplete: "off" });
  return { node: field(t("contact"), input, t("contactHint")), read: () => input.value.trim() };
}

/** Build the fields for a space's name, address, contact and time zone. */
export function nameFields(draft, { autofocus = true } = {}) {
  const name = el("input", {
    name: "name",
    value: draft.name,
    required: true,
    maxlength: 100,
    pattern: ".*\\S.*",
    autofocus,
    autocomplete: "organization",
    placeholder: t("setup.nameExample"),
  });
  const address = addressField(draft.address);
  const contact = contactField(draft.contact);
  const zone = zoneField(draft.timezone);
  return {
    nodes: [field(t("name"), name), address.node, contact.node, zone.node],
    read: () => ({
      name: name.value.trim(),
      address: address.read(),
      contact: contact.read(),
      timezone: zone.read(),
    }),
  };
}

/**
 * Build the fields for working days, opening hours and slot length. `check()` throws a ValidationError if the values
 * are inconsistent.
 */
export function hoursFields(draft) {
  const days = weekdayPicker(t("setup.days"), draft.days);
  const [opens, closes] = ["opens", "closes"].map((name) => clockInput(draft[name], t(name), { name }));
  const closing = () => endClockOf(closes.value);
  const length = () => minutesOf(closing()) - minutesOf(clockOf(opens.value));
  const chosen = draft.slot_minutes === length() ? WHOLE_DAY : (draft.slot_minutes ?? SUGGESTED);
  const slotText = (each) =>
    typeof each === "string"
      ? translate(each === WHOLE_DAY ? "book.whole-day" : "admin.setup.suggestedSlot")
      : each % 60
        ? t("setup.minutes", { count: each })
        : t("setup.hours", { count: each / 60 });
  const slots = [...new Set([...SLOTS, chosen, WHOLE_DAY])].map((each) => [String(each), slotText(each)]);
  const slot = choice(slots, String(chosen), { name: "slot" });
  const read = () => ({
    days: days.read(),
    opens: clockOf(opens.value),
    closes: closing(),
    slot_minutes: slot.value === WHOLE_DAY ? length() : Number(slot.value) || null,
  });
  return {
    nodes: [
      days.node,
      el(
        "div",
        { class: "setup-times" },
        field(t("opens"), opens),
        field(t("closes"), closes),
        field(t("slot"), slot),
      ),
      chosen === SUGGESTED && noteLine(t("setup.suggestedSlotHint")),
    ],
    read,
    check() {
      if (!read().days.length) throw new ValidationError(translate("assignments.someDay"));
      if (length() <= 0) throw new ValidationError(`${t("setup.closesEarly")} ${t("oneSpan")}`);
      if (withSlot(read(), []).slot_minutes > length()) throw new ValidationError(t("setup.slotTooLong"));
    },
  };
}

/**
 * Create the space with its desks, open on every day, and resolve with the result of `readSpace`. The caller then adds
 * the rooms with `matchSeats` and closes the non-working days with `reviseSpace`.
 */
export async function createSpace({ days: _, address, contact, ...draft }, seats) {
  const body = {
    ...withSlot(draft, seats),
    ...(address && { address }),
    ...(contact && { contact }),
    seats: seats.filter((seat) => !seat.capacity).map(({ label }) => ({ label })),
  };
  try {
    return await readSpace((await api.post("/api/v1/admin/spaces", body)).space_id);
  } catch (problem) {
    throw problem.code === "space-exists"
      ? new ValidationError(t("setup.nameTaken", { name: draft.name }))
      : problem;
  }
}

/** Save the draft's values that differ from the stored space. Resolve with true, or with null if the administrator cancels. */
export async function reviseSpace(held, draft) {
  const { days, opens, closes, ...body } = changedOf(draftOf(held.space), withSlot(draft, held.space.seats));
  if (days || opens || closes) body.hours = weekOf(draft);
  if (!Object.keys(body).length) return true;
  if (!(await change(held, { body, title: t("tab.general") }))) return null;
  Object.assign(held, await readSpace(held.id));
  return true;
}
