// The booking screen's features for logged-in users.

import { el, icon } from "../../lib/dom.js";
import { followOwn } from "../../lib/event_stream.js";
import { translate } from "../../lib/i18n.js";
import { go, hash } from "../../lib/route.js";
import { chosenSpaceId, setUsualSpace } from "../../lib/spaces.js";
import { toast } from "../../lib/ui.js";
import { balanceLine } from "../passes/balance.js";
import { Week } from "../week/index.js";
import { Company } from "./company.js";
import { Preferences } from "./preferences.js";

const WIDE = matchMedia("(min-width: 64rem)"); // Room for the week beside the day. Must match week/style.css.

/** Read the member's week, which also tells her usual space, desk and hours. `whom` is a represented user's id. */
export async function loadWeek(screen, whom = "") {
  const spaceId = chosenSpaceId() ?? "";
  const week = new Week(spaceId, whom);
  screen.week = week;
  screen.stops.push(week.live.stop);
  [screen.preferences] = await Promise.all([Preferences.read().catch(() => null), week.live.load()]);
  if (!spaceId && week.data) setUsualSpace(week.data.space_id);
  const forWhom = screen.preferences?.forWhom(whom);
  if (!forWhom) return;
  forWhom.ariaLabel = translate("week.whose");
  forWhom.addEventListener("change", async () => {
    screen.selection.dismiss();
    await week.show(week.spaceId, forWhom.value);
    screen.selection.offer();
  });
  week.choices.append(forWhom);
}

function balanceOf(screen) {
  const { node, stop } = balanceLine(screen.space);
  screen.stops.push(stop);
  return node;
}

function onWidth(screen, listener) {
  WIDE.addEventListener("change", listener);
  screen.stops.push(() => WIDE.removeEventListener("change", listener));
}

/** On a narrow screen, show only the week if the member has one and the address has no date. Return whether it is shown. */
export function showWeekAlone(screen, hasDate) {
  const { container, week } = screen;
  if (WIDE.matches || hasDate || !week.isWanted) return false;
  container.append(balanceOf(screen), week.node);
  onWidth(screen, () => go("book", { space: week.spaceId, date: screen.date }));
  return true;
}

/** Put the week beside the day. A narrow screen hides it, and gets a link back to it. */
export function showWeekBeside(screen) {
  const { head, week } = screen;
  screen.node.before(week.node);
  head.node.before(balanceOf(screen));
  week.openDay = (date) => screen.visit(date);
  onWidth(screen, week.live.soon);
  if (!week.isWanted) return;
  head.node.classList.add("with-week");
  const href = hash("book", { space: screen.space.id });
  head.days.node.prepend(
    el("a", { class: "button quiet week-back", href, "aria-label": translate("week.title") }, icon("left")),
  );
}

/** Add the colleagues to the day, and announce promotions from the waitlist. */
export function attach(screen) {
  if (screen.gone) return;
  screen.company = new Company(screen);
  screen.stage.map.after(screen.company.near);
  screen.stage.node.after(screen.company.node);
  screen.company.read(0);
  const announce = ({ data }) => toast(translate("book.promoted", { what: screen.what(data) }));
  screen.stops.push(followOwn(["deskraft.waitlist.promoted"], announce));
}
