// The account card for linking single sign-on identities. It is shown only if the cluster has identity providers.

import { BASE_PATH } from "../../lib/base_path.js";
import { acts, card, item, itemList, riskyButton, rowButton } from "../../lib/components.js";
import { field, form } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { renew } from "../../lib/session.js";
import { guard } from "../../lib/unsaved.js";
import { passwordField } from "./password.js";

const PATH = "/api/v1/me/identities";

let withPassword = true;

/** Return whether the account has a password. Defaults to true until the identities have loaded. */
export const hasPassword = () => withPassword;

/** Insert the identities card after the password card, and hide the password card if the account has no password. */
export async function showIdentities(container) {
  withPassword = true;
  // Ignore errors, because the other cards report them.
  const body = await api.get(PATH).catch(() => null);
  if (!body?.providers.length) return;
  withPassword = body.has_password;
  const rows = body.providers.map((provider) =>
    row(
      provider,
      body.items.find((each) => each.provider === provider.id),
      container,
    ),
  );
  const password = container.querySelector(".card.password");
  password.hidden = !withPassword;
  container.querySelector(".identities")?.remove();
  password.after(card("identities", translate("sso.title"), itemList(rows)));
}

function row({ id, name }, linked, container) {
  const unlink = async () => {
    await api.delete(`${PATH}/${id}`);
    if (await renew()) await showIdentities(container);
  };
  const action = linked
    ? linked.by_user &&
      riskyButton(translate("sso.unlink"), name, translate("sso.unlinkSure", { name }), unlink, "")
    : rowButton(translate("sso.link"), name, () => link(id, name));
  return item({}, name, [translate(linked ? "sso.linked" : "sso.notLinked")], null, acts(action));
}

function link(id, name) {
  const begin = async (password) =>
    location.assign(BASE_PATH + (await api.post(`${PATH}/${id}`, { password })).path);
  if (!withPassword) return begin("");
  const password = passwordField("current-password");
  return form({
    title: `${translate("sso.link")}: ${name}`,
    content: field(translate("sso.passwordHere"), password.field),
    send: translate("book.continue"),
    async work(shape) {
      // The browser must not ask about the typed password on the way to the provider.
      guard(shape, () => false);
      await begin(password.value());
      return null; // The dialog stays until the provider's page has loaded.
    },
  });
}
