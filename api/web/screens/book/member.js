// The parts of the booking screen that only members need. They come with others.js, which keeps a first visit small.

import { costLine, passNote } from "../passes/cost.js";
import { Company } from "./company.js";
import { joinWaitlist, showMoving, showOwn, takeUsual } from "./own_booking.js";
import { Preferences } from "./preferences.js";
import { showRefusal, showResponse } from "./results.js";
import { applyTyped } from "./typed_request.js";

/** Add "Who's in" and the member's preferences to a screen. It works without them, so nothing waits for it. */
async function attach(screen) {
  const { bar, selection, stage } = screen;
  screen.company = new Company(screen);
  stage.node.after(screen.company.node);
  screen.company.read(0);
  screen.costLine = costLine;
  screen.preferences = await Preferences.read();
  if (selection.cells && bar.mode === "choice" && !screen.gone) selection.choose(selection.cells);
}

export default {
  applyTyped,
  attach,
  joinWaitlist,
  passNote,
  showResponse,
  showMoving,
  showOwn,
  showRefusal,
  takeUsual,
};
