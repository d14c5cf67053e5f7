// A member's passes: what they can spend, and what happened to it.

import { ask } from "../../lib/api.js";
import { el } from "../../lib/dom.js";
import { followOwn } from "../../lib/event_stream.js";
import { say } from "../../lib/i18n.js";
import { spaces } from "../../lib/spaces.js";
import { empty } from "../../lib/ui.js";
import { fill, load } from "../admin/forms.js";
import { balanceRow, lineRow, pagedCard } from "./parts.js";

const PATH = "/api/v1/me/passes";

function show(container) {
  const body = el("div", { class: "passes", tabindex: -1 });
  container.append(el("header", { class: "view-head" }, el("h1", { text: say("passes.mine") })), body);
  const draw = () =>
    load(body, async () => {
      const [{ body: mine }] = await Promise.all([ask("GET", PATH), spaces()]);
      const balances = () => mine.balances.map((each) => balanceRow(each, false));
      fill(
        body,
        mine.balances.length
          ? pagedCard(say("passes.balance"), PATH, {}, balances)
          : empty(say("passes.none")),
        el("p", { class: "quiet", text: say("passes.how") }),
        mine.ledger.length > 0 &&
          pagedCard(say("passes.ledger"), PATH, mine, ({ ledger }) =>
            ledger.map((each) => lineRow(each, false)),
          ),
      );
    });
  draw();
  return followOwn(["deskraft.booking", "deskraft.passes"], draw);
}

export default { path: "mine/passes", title: "passes.mine", needs: "user", hidden: true, show };
