// The screen for the user's passes: their balances and the ledger of transactions.

import { linkButton, pageHead, placeholder } from "../../lib/components.js";
import { el, quietLine, refill } from "../../lib/dom.js";
import { followOwn } from "../../lib/event_stream.js";
import { translate } from "../../lib/i18n.js";
import { LiveData } from "../../lib/live.js";
import { isPerDate } from "../../lib/pass_amounts.js";
import { api } from "../../lib/requests.js";
import { hash } from "../../lib/route.js";
import { currentSpace, spaces } from "../../lib/spaces.js";
import { contactText, empty } from "../../lib/ui.js";
import { limitTexts } from "./balance.js";
import { balanceRow, balanceTable, ledgerSection } from "./parts.js";

const PATH = "/api/v1/me/passes";

function howText(balances) {
  const how = translate(balances.some(({ unit }) => isPerDate(unit)) ? "passes.how" : "passes.howHours");
  if (balances.some(({ plan }) => plan?.pays_for === "own-month"))
    return `${how} ${translate("passes.howOwnMonth")} ${translate("passes.howPlan")}`;
  return balances.some(({ plan }) => plan) ? `${how} ${translate("passes.howPlan")}` : how;
}

function show(container) {
  const body = el("div", { class: "passes", tabindex: -1 }, placeholder(2));
  container.append(pageHead(translate("passes.mine")), body);
  const draw = ([mine, space]) => {
    const book = linkButton(translate("book.title"), hash("book"), "main");
    const limits = limitTexts(mine).map((text) => el("p", { text }));
    refill(
      body,
      mine,
      limits,
      mine.balances.length
        ? balanceTable(mine.balances.map((balance) => balanceRow(balance, false)))
        : !limits.length && empty(translate("passes.none"), book),
      space?.contact && el("p", { text: contactText(space) }),
      mine.balances.length > 0 && quietLine(howText(mine.balances)),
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
