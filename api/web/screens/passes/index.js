// The screen for the user's passes: their balances and the ledger of transactions.

import { linkButton, pageHead } from "../../lib/components.js";
import { el, fill } from "../../lib/dom.js";
import { followOwn } from "../../lib/event_stream.js";
import { translate } from "../../lib/i18n.js";
import { LiveData } from "../../lib/live.js";
import { api } from "../../lib/requests.js";
import { hash } from "../../lib/route.js";
import { currentSpace, spaces } from "../../lib/spaces.js";
import { contactText, empty } from "../../lib/ui.js";
import { balanceRow, balanceTable, ledgerSection } from "./parts.js";

const PATH = "/api/v1/me/passes";

function show(container) {
  const body = el("div", { class: "passes", tabindex: -1 });
  container.append(pageHead(translate("passes.mine")), body);
  const draw = ([mine, space]) => {
    const book = linkButton(translate("book.title"), hash("book"), "main");
    fill(
      body,
      mine.balances.length
        ? balanceTable(mine.balances.map((balance) => balanceRow(balance, false)))
        : empty(translate("passes.none"), book),
      space?.contact && el("p", { text: contactText(space) }),
      el("p", { class: "quiet", text: translate("passes.how") }),
      mine.ledger.length > 0 && ledgerSection(PATH, mine, "ledger", false),
    );
  };
  const read = () => spaces().then(() => Promise.all([api.get(PATH), currentSpace()]));
  const live = new LiveData(body, { read, draw });
  live.follow(["deskraft.passes"]);
  live.until(followOwn(["deskraft.booking"], live.soon));
  live.load();
  return live.stop;
}

export default { path: "mine/passes", title: "passes.mine", needs: "user", hidden: true, show };
