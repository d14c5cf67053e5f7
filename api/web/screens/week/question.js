// Says once who sees where a member sits, or asks. Either button stores the answer, so it is not shown again.

import { el } from "../../lib/dom.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { user } from "../../lib/session.js";
import { button } from "../../lib/ui.js";

/** Build the question for the current setting `shownTo`. `answered()` is called once the answer is stored. */
export function question(shownTo, answered) {
  const answer = (value, text, kind) => {
    const store = async () => {
      await api.put("/api/v1/me/visibility", { shown_to: value });
      answered();
    };
    return button(text, store, kind, { "data-writes": true });
  };
  const isHidden = shownTo === "nobody";
  const wider = user().groups.length ? "groups" : "everybody";
  return el(
    "div",
    { class: "card", role: "group", "aria-label": translate("visibility.title") },
    el("p", { text: translate(isHidden ? `week.ask.${wider}` : `week.told.${shownTo}`) }),
    answer("nobody", translate(isHidden ? "week.stayHidden" : "week.hide"), "quiet"),
    answer(isHidden ? wider : shownTo, translate(isHidden ? "week.share" : "week.understood"), ""),
  );
}
