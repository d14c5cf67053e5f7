// The dialog that edits a booking's subject and its note for staff. A desk booking's subject is private to its owner.

import { editSender } from "../../lib/edits.js";
import { field, form, textInput } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api, bookingPath } from "../../lib/requests.js";
import { user } from "../../lib/session.js";
import { roomOf } from "../rooms/attendees.js";
import { placeName } from "./labels.js";

/**
 * Prompt for a booking's subject and note; for someone else's booking, only for the note. Resolve with
 * undefined if cancelled.
 */
export function writeOn(booking) {
  const [subject, note] = ["subject", "note"].map((name) => textInput(name, { value: booking[name] }));
  const isOwn = booking.user_id === user()?.id;
  return form({
    title: placeName(booking),
    content: [
      isOwn &&
        field(
          translate("mine.subject"),
          subject,
          translate(roomOf(booking) ? "rooms.titleHint" : "mine.subjectHint"),
        ),
      field(translate("desk.note"), note, translate("mine.noteHint")),
    ],
    send: translate("admin.save"),
    work: editSender(
      () => ({ note: note.value.trim(), subject: subject.value.trim() }),
      (edits) => api.post(bookingPath(booking.id, "note"), edits),
    ),
  });
}
