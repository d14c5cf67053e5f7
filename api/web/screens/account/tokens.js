// API access tokens, which let programs act as the user: the token list, and a dialog that creates a token and shows it
// once.

import { acts, item, itemList, loadingCard, riskyButton, ValidationError } from "../../lib/components.js";
import { optionsByName, quietLine } from "../../lib/dom.js";
import { checkboxes, checkedIn, field, fieldset, form, showOnce, textInput } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { numberInput, parseNumber } from "../../lib/number_input.js";
import { api } from "../../lib/requests.js";
import { user } from "../../lib/session.js";
import { spaceName, spaces } from "../../lib/spaces.js";
import { dayName } from "../../lib/time.js";
import { button } from "../../lib/ui.js";

const PATH = "/api/v1/me/tokens";
const SCOPES = ["bookings:read", "bookings:write"];
const BY_SPACE = [...SCOPES, "admin:spaces", "admin:reports"];
const ADMIN_SCOPES = [
  "admin:spaces",
  "admin:people",
  "admin:staff-list",
  "admin:passes",
  "admin:reports",
  "admin:events",
  "admin:cluster",
  "admin:backup",
];

const scopeName = (scope) => translate(`tokens.scope.${scope.replace(":", "-")}`);

/** Build the access tokens card, which loads its own data. */
export const tokensCard = () =>
  loadingCard("tokens", async (changed) => {
    const owner = { path: PATH, role: user().role, changed };
    const { items } = await api.get(PATH);
    return [tokenList(items, owner), acts(button(translate("tokens.new"), () => createToken(owner)))];
  });

/**
 * Build a list of tokens. `owner` describes a user or service account as {path, role, changed}: the API path of its
 * tokens, its role, and a callback to run after a change.
 */
export function tokenList(items, owner) {
  return itemList(items.map((each) => row(each, owner)));
}

function row(token, owner) {
  const { id, name } = token;
  const revoke = () => api.delete(`${owner.path}/${encodeURIComponent(id)}`).then(owner.changed);
  return item(
    { token: id },
    name,
    [[token.scopes.map(scopeName).join(", "), ...token.space_ids.map(spaceName)].join(" · ")],
    `${lastUsed(token)} · ${translate("tokens.until", { when: dayName(token.expires_at) })}`,
    acts(riskyButton(translate("tokens.revoke"), name, translate("tokens.revokeSure", { name }), revoke)),
  );
}

/** Say when a token or a second factor was last used. */
export const lastUsed = ({ used_at: at }) =>
  at ? translate("tokens.used", { when: dayName(at) }) : translate("tokens.unused");

export async function createToken(owner) {
  const offered = owner.role === "admin" ? [...SCOPES, ...ADMIN_SCOPES] : SCOPES;
  const name = textInput("name", { maxlength: 100, "aria-required": "true" });
  const permissions = fieldset(
    translate("tokens.scopes"),
    checkboxes(
      "scope",
      offered.map((each) => [each, scopeName(each)]),
    ),
  );
  const places = fieldset(translate("tokens.spaces"), checkboxes("space", optionsByName(await spaces())));
  const days = numberInput({ name: "days", min: 1, max: 366, value: 90, required: true });
  const made = await form({
    title: translate("tokens.new"),
    content: [
      field(translate("tokens.name"), name),
      permissions,
      places,
      field(translate("tokens.days"), days),
    ],
    send: translate("admin.create"),
    work() {
      const [scopes, spaceIds] = [permissions, places].map(checkedIn);
      if (!name.value.trim() || !scopes.length) throw new ValidationError(translate("tokens.incomplete"));
      if (spaceIds.length && scopes.some((each) => !BY_SPACE.includes(each)))
        throw new ValidationError(translate("tokens.unbounded"));
      return api.post(owner.path, {
        name: name.value.trim(),
        scopes,
        expires_in_days: parseNumber(days.value),
        space_ids: spaceIds,
      });
    },
  });
  if (!made) return;
  await owner.changed();
  await showOnce(
    translate("tokens.made"),
    translate("tokens.once"),
    made.token,
    translate("ui.close"),
    quietLine(`OAuth client_id: ${made.id}`),
  );
}
