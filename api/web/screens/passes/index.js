// A member's passes: what they can spend, and what happened to it.

import { apiRequest } from "../../lib/api.js";
import { el } from "../../lib/dom.js";
import { followOwn } from "../../lib/event_stream.js";
import { translate } from "../../lib/i18n.js";
import { spaces } from "../../lib/spaces.js";
import { empty } from "../../lib/ui.js";
import { fill, load } from "../admin/forms.js";
import { balanceRow, lineRow, pagedCard } from "./parts.js";

const PATH = "/api/v1/me/passes";

function show(container) {
  const body = el("div", { class: "passes", tabindex: -1 });
  container.append(el("header", { class: "view-head" }, el("h1", { text: translate("passes.mine") })), body);
  const draw = () =>
    load(body, async () => {
      const [{ body: mine }] = await Promise.all([apiRequest("GET", PATH), spaces()]);
      const balances = () => mine.balances.map((each) => balanceRow(each, false));
      fill(
        body,
        mine.balances.length
          ? pagedCard(translate("passes.balance"), PATH, {}, balances)
          : empty(translate("passes.none")),
        el("p", { class: "quiet", text: translate("passes.how") }),
        mine.ledger.length > 0 &&
          pagedCard(translate("passes.ledger"), PATH, mine, ({ ledger }) =>
            ledger.map((each) => lineRow(each, false)),
          ),
      );
    });
  draw();
  return followOwn(["deskraft.booking", "deskraft.passes"], draw);
}

export default { path: "mine/passes", title: "passes.mine", needs: "user", hidden: true, show };
