// Reads how the bookings of a request stand now, when its answer is late or lost.

import { allPages } from "../../lib/pages.js";
import { api, bookingPath, seriesPath, spacePath } from "../../lib/requests.js";
import { isStaff, user } from "../../lib/session.js";
import { isLive, logIndexOf } from "../../lib/spaces.js";
import { clock, dateOf } from "../../lib/time.js";

/** @import { Outcome, Request } from "./index.js" */

const NEWEST_SERIES = 7; // One press books at most a series for each weekday.
// A node without a quorum may lack the booking, so it must not answer.
const CURRENT = { refusesStale: true };

const get = (path, query = {}) => api.get(path, query, CURRENT);

/** @param {Request} request */
const isSeries = ({ path }) => path.startsWith("/api/v1/series");

/**
 * Return the outcome of a request. `answer` is its response, or null if none has arrived.
 * @type {(request: Request, answer: any) => Promise<Outcome>}
 */
export async function readOutcome(request, answer) {
  const [, , , , idInPath] = request.path.split("/");
  const id = answer?.id ?? (idInPath && decodeURIComponent(idInPath));
  const current = await (id ? readById(request, id) : readCandidates(request));
  if (answer) {
    const answered = answer.items?.flatMap(({ code, booking }) => (code === "ok" ? booking : [])) ?? [answer];
    const revisions = new Map(answered.map((booking) => [booking.id, booking.revision]));
    const bookings = current.filter((booking) => revisions.has(booking.id));
    const isUnchanged = bookings.every((booking) => booking.revision === revisions.get(booking.id));
    return isUnchanged ? { answer } : { bookings };
  }
  const bookings = current.filter((booking) => isResultOf(request, booking));
  const live = !isSeries(request) && bookings.find(isLive);
  return live ? { answer: live } : { bookings };
}

async function readById(request, id) {
  return isSeries(request) ? (await get(seriesPath(id))).items : [await get(bookingPath(id))];
}

/**
 * Read bookings among which are those of a request for new ones, if it has arrived.
 * @param {Request} request
 */
async function readCandidates(request) {
  const { body, place } = request;
  const date = dateOf(place.starts_at);
  const readAll = async (items) => (await Promise.all(items.map(({ id }) => readById(request, id)))).flat();
  if (isSeries(request))
    return readAll((await get("/api/v1/series", { user_id: body.user_id, limit: NEWEST_SERIES })).items);
  const isForOther = body.guest || (body.user_id && body.user_id !== user().id);
  if (isForOther && isStaff(place.space_id)) {
    // Staff cannot list a person's bookings, and a guest has no list.
    const { items } = await get(spacePath(place.space_id, "day"), { date });
    const isTheirs = (item) => item.user?.id === body.user_id && item.guest?.name === body.guest?.name;
    return readAll(items.filter((item) => isTheirs(item) && !item.assignment_id));
  }
  const query = { user_id: body.user_id, role: "owner", space_id: place.space_id, from: date, to: date };
  return (await allPages("/api/v1/bookings", query, Infinity, CURRENT)).items;
}

/**
 * Return whether a booking is what a request asked for. One that was cancelled before the request is not.
 * @type {(request: Request, booking: any) => boolean}
 */
function isResultOf(request, booking) {
  const { index, place } = request;
  if (booking.space_id !== place.space_id || booking.seat_id !== place.seat_id) return false;
  const hasChanged = logIndexOf(booking) > index;
  const times = ["starts_at", "ends_at"];
  if (isSeries(request)) return hasChanged && times.every((key) => clock(booking[key]) === clock(place[key]));
  const isAtTime = times.every((key) => Date.parse(booking[key]) === Date.parse(place[key]));
  return isAtTime && (hasChanged || isLive(booking));
}
