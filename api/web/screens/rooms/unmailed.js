// The warnings that a meeting's guests get no email.

import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { toast } from "../../lib/ui.js";

/** Resolve with whether the cluster is known to have no mail server. A failed request must not stop the user's action. */
export const lacksMail = () =>
  api.get("/api/v1/me/notifications").then(
    ({ available }) => !available,
    () => false,
  );

/** Show a toast if guests among `attendees` were not emailed. `earlier` is the list before an edit. */
export async function warnOfUnmailed(attendees, earlier = []) {
  const hasGuestAddress = [...attendees, ...earlier].some(({ email }) => email);
  const warn = (text) => toast(text, { kind: "bad", isPostscript: true });
  const names = [...new Set(attendees.filter((guest) => guest.email_withheld).map(({ name }) => name))];
  if (hasGuestAddress && (await lacksMail())) warn(translate("rooms.noMail"));
  else if (names.length) warn(translate("rooms.withheld", { names: names.join(", ") }));
}

/** Resolve with the text that names the meeting `what`, and says who is told of its cancellation. */
export const cancellationText = async (what) =>
  translate((await lacksMail()) ? "rooms.cancelNoMail" : "rooms.cancelSure", { what });
