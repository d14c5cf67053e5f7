// The staff screen that sets up a space's kiosk displays and prints the QR codes for its seats.

import {
  acts,
  card,
  item,
  itemList,
  linkButton,
  loadInto,
  pageHead,
  placeholder,
  riskyButton,
  rowButton,
} from "../../lib/components.js";
import { dialog } from "../../lib/dialog.js";
import { choice, el, fill, quietLine, stack } from "../../lib/dom.js";
import { check, copyField, field, form, textInput } from "../../lib/forms.js";
import { translate } from "../../lib/i18n.js";
import { api, spacePath } from "../../lib/requests.js";
import { hash } from "../../lib/route.js";
import { isAdmin } from "../../lib/session.js";
import { labelOf } from "../../lib/spaces.js";
import { localMoment } from "../../lib/time.js";
import { button, empty, openButton, toast } from "../../lib/ui.js";
import { tendedSpace } from "../desk/actions.js";
import { codePath, qrCode } from "./parts.js";

const AT_ONCE = 4; // Maximum number of concurrent QR code requests.

async function show(container) {
  const space = await tendedSpace();
  const desk = linkButton(translate("desk.title"), hash("desk", { space: space?.id }), "quiet no-print");
  container.append(pageHead(translate("door.setup"), desk));
  if (!space) {
    container.append(empty(translate("book.no-spaces")));
    return;
  }
  const kiosks = el("div", {}, placeholder(1));
  const reload = loadInto(kiosks, (reload) => kioskList(space, reload));
  const sheet = el("div", { class: "codes" });
  container.append(
    card(
      "kiosks",
      translate("door.kiosks"),
      quietLine(translate("door.kiosksHint")),
      kiosks,
      acts(openButton(translate("door.addKiosk"), () => addKiosk(space, reload))),
    ),
    card(
      "qr-codes",
      translate("door.codes"),
      quietLine(translate("door.codesHint")),
      acts(button(translate("door.makeCodes"), () => printCodes(space, sheet), "main")),
    ),
    sheet,
  );
}

// Kiosk displays.

const pathOf = (space) => spacePath(space.id, "kiosks");

async function kioskList(space, reload) {
  const { items } = await api.get(pathOf(space));
  return items.length
    ? itemList(items.map((each) => row(space, each, reload)))
    : el("p", { text: translate("door.noKiosks") });
}

function row(space, kiosk, reload) {
  const { id, name } = kiosk;
  const what = kiosk.seat_id ? labelOf(space.id, kiosk.seat_id) : translate("door.allSeats");
  const remove = async () => {
    await api.delete(`${pathOf(space)}/${encodeURIComponent(id)}`);
    toast(translate("door.removed"));
    await reload();
  };
  return item(
    { kiosk: id },
    name,
    [kiosk.initials ? `${what} · ${translate("door.withInitials")}` : what],
    localMoment(kiosk.created_at),
    acts(
      rowButton(translate("door.open"), name, () => openKiosk(kiosk)),
      riskyButton(translate("admin.remove"), name, translate("door.removeSure", { name }), remove),
    ),
  );
}

/** Show a kiosk's link as a QR code and as a copyable URL, for opening on the display device. */
function openKiosk({ name, link }) {
  dialog({
    title: name,
    content: link
      ? stack(
          el("p", { text: translate("door.openHint") }),
          qrCode(link),
          copyField(translate("calendar.address"), link.link),
        )
      : el("p", { text: translate("calendar.hidden") }),
  });
}

async function addKiosk(space, reload) {
  const name = textInput("name", { required: true, maxlength: 100, autofocus: true });
  const seat = choice(
    [["", translate("door.allSeats")], ...space.seats.map((each) => [each.id, each.label])],
    "",
  );
  const initials = el("input", { type: "checkbox" });
  const made = await form({
    title: translate("door.addKiosk"),
    send: translate("admin.add"),
    content: [
      field(translate("admin.name"), name, translate("door.whereHint")),
      field(translate("door.shows"), seat),
      isAdmin() && check(translate("door.initials"), initials),
    ],
    work: async () => {
      const given = { name: name.value.trim(), seat_id: seat.value || null, initials: initials.checked };
      return await api.post(pathOf(space), given);
    },
  });
  if (!made) return;
  await reload();
  openKiosk(made);
}

// QR codes for seats.

/** Fill the sheet with the QR codes of all seats and open the print dialog. The print stylesheet hides the rest of the page. */
async function printCodes(space, sheet) {
  const cards = [];
  for (let at = 0; at < space.seats.length; at += AT_ONCE)
    cards.push(
      ...(await Promise.all(space.seats.slice(at, at + AT_ONCE).map((seat) => codeOf(space, seat)))),
    );
  fill(sheet, cards);
  window.print();
}

async function codeOf(space, seat) {
  const body = await api.get(codePath(space.id, seat.id));
  return el(
    "figure",
    { data: { seat: seat.id } },
    el("strong", { text: seat.label }),
    qrCode(body),
    el(
      "figcaption",
      {},
      translate("door.scanSeat"),
      el("small", { text: `${space.name} · ${new URL(body.link).host}` }),
    ),
  );
}

export default { path: "door/setup", title: "door.setup", needs: "staff", inSpace: true, hidden: true, show };
