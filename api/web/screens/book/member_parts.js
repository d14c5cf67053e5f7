// The functions that the booking screen needs only after a log-in. They reach it through lib/bundles.js, so that a
// first visit does not download them.

import { previewSeries } from "../mine/series.js";
import { bookRoom } from "../rooms/booking.js";
import { attach, loadWeek, showWeekAlone, showWeekBeside } from "./member.js";
import { joinWaitlist, showOwn } from "./own_booking.js";
import { showRefusal, showResponse } from "./results.js";

export default {
  attach,
  bookRoom,
  joinWaitlist,
  loadWeek,
  previewSeries,
  showOwn,
  showRefusal,
  showResponse,
  showWeekAlone,
  showWeekBeside,
};
