// The functions that the booking screen needs only after a log-in. They reach it through lib/bundles.js, so that a
// first visit does not download them.

import { previewSeries } from "../mine/series.js";
import { awaitOutcome, resumeUnanswered, sendBooking, unanswered } from "../outcome/index.js";
import { bookRoom } from "../rooms/booking.js";
import { stopActing } from "./acting_line.js";
import { Member } from "./member.js";
import { joinWaitlist, moveOffer, ownView, sendMove } from "./own_booking.js";
import { seriesView, showRefusal, showResponse } from "./results.js";
import { ticketView } from "./ticket.js";

export default {
  awaitOutcome,
  bookRoom,
  joinWaitlist,
  Member,
  moveOffer,
  ownView,
  previewSeries,
  resumeUnanswered,
  sendBooking,
  sendMove,
  seriesView,
  showRefusal,
  showResponse,
  stopActing,
  ticketView,
  unanswered,
};
