// The setup guide's step for who may register, what a coworking sells, and the booking limits.

import { el, noteLine } from "../../../lib/dom.js";
import { changedOf, fieldset, t, whenChanged } from "../../../lib/forms.js";
import { api } from "../../../lib/requests.js";
import { change } from "../common.js";
import { FIRST_LIMITS } from "../facts.js";
import { limitFields } from "../limits.js";
import { domainsField } from "../registration.js";
import { DEFAULTS, isCoworking, optionsField, PRIVATE, privacyFor } from "./kinds.js";

/** Rooms can be booked further ahead than desks, because a standing meeting runs for months. */
const ROOM_HORIZON_DAYS = 365;
/** The policy for each thing that a coworking can sell. */
const SALES = {
  hours: { passes_required: true, desks_by_hour: true },
  days: { passes_required: true, desks_by_hour: false },
  nothing: { passes_required: false, desks_by_hour: false },
};

const isSet = (policy) => Object.values(policy ?? {}).some(Boolean);
const isEmpty = (changes) => !Object.keys(changes).length;

/** Store the settings that differ from `settings`, and bring that object up to date. */
export async function saveSettings(settings, wanted) {
  const body = changedOf(settings, wanted);
  if (!isEmpty(body)) Object.assign(settings, await api.patch("/api/v1/admin/settings", body));
}

function registrationFields(settings, chosen, hasMail) {
  const domains = domainsField(settings.mail_domains, true);
  const offered = isCoworking(settings) ? ["open", "invitation"] : ["invitation", "domain", "open"];
  const options = [...new Set([...offered, chosen])].map((value) => {
    const disabled = value === "domain" && !hasMail;
    const hint = t(disabled ? "setup.needsMail" : `setup.who.${value}.hint`);
    return { value, title: t(`registration.${value}`), hint, disabled };
  });
  const { node, read: mode } = optionsField("registration", t("whoRegisters"), options, chosen);
  node.append(domains.node);
  whenChanged([node], () => {
    domains.node.hidden = domains.input.disabled = mode() !== "domain";
  });
  return {
    node,
    read: () => ({ registration: mode(), ...(mode() === "domain" && { mail_domains: domains.read() }) }),
  };
}

export function saleOf(policy) {
  if (!policy.passes_required) return "nothing";
  return policy.desks_by_hour ? "hours" : "days";
}

/** Build the question what a space sells. `onDays()` is called when the user chooses days. */
export function saleField(chosen, onDays = () => {}) {
  const options = Object.keys(SALES).map((value) => ({
    value,
    title: t(`setup.sell.${value}`),
    hint: t(`setup.sell.${value}.hint`),
  }));
  const { node, read } = optionsField("sale", t("setup.sell"), options, chosen);
  node.addEventListener("change", () => read() === "days" && onDays());
  return { node, read: () => SALES[read()] };
}

export function rules(guide) {
  const { held, setup, settings } = guide;
  // Limits are suggested only for a space without limits. Settings of the whole cluster are suggested only while it
  // also has no members, and privacy only if no administrator has changed it.
  guide.isNewSpace ??= !isSet(held.space.policy);
  const isFirst = guide.isNewSpace && guide.rulesKind !== settings.organisation_kind;
  const isNewCluster = guide.isNewSpace && !setup.has_members;
  guide.setsPrivacy ??= isNewCluster && isEmpty(changedOf(settings, PRIVATE));
  const isUndecided = isFirst && isNewCluster && ["open", "invitation"].includes(settings.registration);
  const { registration } = isUndecided ? DEFAULTS[settings.organisation_kind] : settings;
  const who = registrationFields(settings, registration, setup.has_mail);

  const privacy = () => guide.setsPrivacy && privacyFor(settings, who.read().registration);
  const privacyNote = el("p", { class: "note", data: { privacy: "" } });
  whenChanged([who.node], () => {
    privacyNote.textContent = t(`setup.privacy.${privacy().directory ?? "kept"}`);
  });

  const without = isCoworking(settings) ? Object.keys(SALES.hours) : [];
  const limits = limitFields(isFirst ? FIRST_LIMITS : held.space.policy, { ofSpace: true, without });
  const sale = isCoworking(settings)
    ? saleField(isFirst ? "hours" : saleOf(held.space.policy), limits.requireOneSeat)
    : null;
  // Rooms have a separate policy. Without a limit in it, rooms could be booked years ahead.
  guide.limitsRooms ||=
    isFirst && held.space.seats.some((seat) => seat.kind === "room") && !isSet(held.space.room_policy);
  return {
    fields: [
      sale?.node,
      who.node,
      privacyNote,
      fieldset(t("setup.limits"), limits.common, limits.rare),
      guide.limitsRooms && noteLine(t("setup.roomLimits")),
    ],
    async save() {
      await saveSettings(settings, { ...who.read(), ...privacy() });
      guide.rulesKind = settings.organisation_kind;
      const policy = { ...limits.read(), ...sale?.read() };
      const horizon_days = Math.max(ROOM_HORIZON_DAYS, policy.horizon_days ?? 0);
      const ofRooms = guide.limitsRooms && { room_policy: { horizon_days } };
      return change(held, { body: { policy, ...ofRooms }, title: t("tab.rules") });
    },
  };
}
