// Who may make an account, and who is invited.

import { ask } from "../../lib/api.js";
import { el } from "../../lib/dom.js";
import { apiLanguage } from "../../lib/i18n.js";
import { toast } from "../../lib/ui.js";
import {
  button,
  check,
  choice,
  field,
  fill,
  form,
  frame,
  here,
  load,
  settings,
  showOnce,
  t,
} from "./common.js";

const SETTINGS = "/api/v1/admin/settings";
const ALL = "/api/v1/admin/invitations";
const WHO = ["open", "invitation", "domain", "closed"];
const MAXIMA = { registrations_per_network: 1_000_000, proof_of_work_bits: 22, lapse_days: 3650 };

function rule(now) {
  const who = choice(
    WHO.map((each) => [each, t(`registration.${each}`)]),
    now.registration,
    { name: "registration" },
  );
  const domains = el("input", {
    name: "domains",
    value: now.mail_domains.join(", "),
    placeholder: "example.org",
    autocapitalize: "none",
    spellcheck: "false",
  });
  const byMail = el("input", { type: "checkbox", checked: now.confirm_by_mail });
  const parts = [field(t("mailDomains"), domains), check(t("confirmByMail"), byMail)];
  const numbers = Object.entries(MAXIMA).map(([name, max]) =>
    el("input", { type: "number", name, min: 0, max, value: String(now[name] ?? 0) }),
  );
  parts.push(...numbers.map((each) => field(t(`door.${each.name}`), each, t(`doorHint.${each.name}`))));
  const look = () => {
    parts[0].hidden = who.value !== "domain";
    parts[1].hidden = who.value !== "open";
  };
  who.addEventListener("change", look);
  look();
  return settings([field(t("whoRegisters"), who), ...parts], async () => {
    const named = domains.value.split(/[\s,;]+/).filter(Boolean);
    await ask("PATCH", SETTINGS, {
      body: {
        registration: who.value,
        mail_domains: named,
        confirm_by_mail: byMail.checked,
        ...Object.fromEntries(numbers.map((each) => [each.name, Number(each.value)])),
      },
    });
    toast(t("saved"));
  });
}

async function invite(groups, draw) {
  const input = (name, more) => el("input", { name, ...more });
  const ticks = groups.map((each) => el("input", { type: "checkbox", name: "groups", value: each.id }));
  const made = await form({
    title: t("invite"),
    send: t("invite"),
    content: [
      field(t("inviteMail"), input("address", { type: "email", maxlength: 254 }), t("inviteMailHint")),
      field(t("inviteUses"), input("uses", { type: "number", min: 1, max: 1000, value: 1, required: true })),
      field(t("inviteDays"), input("days", { type: "number", min: 1, max: 90, value: 7, required: true })),
      check(t("inviteAdmin"), input("admin", { type: "checkbox" })),
      ...groups.map((each, at) => check(each.name, ticks[at])),
    ],
    work: async (shape) => {
      const given = new FormData(shape);
      const body = {
        role: given.has("admin") ? "admin" : "user",
        groups: given.getAll("groups"),
        uses: Number(given.get("uses")),
        expires_in_days: Number(given.get("days")),
        address: given.get("address") || null,
        language: apiLanguage(),
      };
      return (await ask("POST", ALL, { body })).body;
    },
  });
  if (!made) return;
  if (made.url) await showOnce(t("invited"), t("invitedHint", { until: here(made.expires_at) }), made.url);
  else toast(t("invitedByMail", { address: made.address }));
  await draw();
}

function show(container) {
  const body = frame(container, "registration", t("registration"));
  const draw = () =>
    load(body, async () => {
      const [now, { items }, groups] = await Promise.all(
        [SETTINGS, ALL, "/api/v1/admin/groups"].map(async (path) => (await ask("GET", path)).body),
      );
      const rows = items.map((each) => {
        const whom = each.address || t("people_", { count: each.uses_left });
        const named = [each.role === "admin" && t("administrator"), ...each.groups.map(({ name }) => name)];
        return el(
          "li",
          { data: { invitation: each.id } },
          el("b", { text: whom }),
          el("span", {
            class: "note",
            text: [
              ...named.filter(Boolean),
              t("invitedUntil", { until: here(each.expires_at), by: each.by }),
            ].join(" · "),
          }),
          each.url && button(t("inviteLink"), () => showOnce(t("invited"), whom, each.url)),
          button(t("withdraw"), async () => {
            await ask("DELETE", `${ALL}/${encodeURIComponent(each.id)}`);
            await draw();
          }),
        );
      });
      fill(
        body,
        rule(now),
        el(
          "section",
          { class: "card" },
          el("h2", { text: t("invitations") }),
          el("p", { class: "note", text: t("invitationsHint") }),
          el(
            "div",
            { class: "row" },
            button(t("invite"), () => invite(groups.items, draw), "main"),
          ),
          items.length ? el("ul", { class: "admin-list" }, ...rows) : el("p", { text: t("noInvitations") }),
        ),
      );
    });
  draw();
}

export default {
  path: "admin/registration",
  title: "admin.registration",
  needs: "admin",
  hidden: true,
  show,
};
