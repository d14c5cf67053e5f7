// What the staff of a space sets up at its door: screens that show it, and the QR codes on its seats.

import { ask } from "../../lib/api.js";
import { card, labelled, placeholder, trouble } from "../../lib/components.js";
import { confirmDialog, dialog } from "../../lib/dialog.js";
import { clear, el } from "../../lib/dom.js";
import { say } from "../../lib/i18n.js";
import { hash } from "../../lib/route.js";
import { user } from "../../lib/session.js";
import { labelOf } from "../../lib/spaces.js";
import { localMoment } from "../../lib/time.js";
import { busy, empty, toast } from "../../lib/ui.js";
import { check, choice, field, form } from "../admin/forms.js";
import { tended } from "../desk/actions.js";
import { addressRow } from "../history/calendar.js";
import { codePath, headline, qrCode } from "./parts.js";

const AT_ONCE = 4; // codes that are asked for together

async function show(container, parameters) {
  const all = await tended();
  const space = all.find(({ id }) => id === parameters.space) || all[0];
  const desk = el("a", {
    class: "button quiet no-print",
    href: hash("desk", { space: space?.id }),
    text: say("desk.title"),
  });
  container.append(headline(say("door.setup"), desk));
  if (!space) {
    container.append(empty(say("book.no-spaces")));
    return;
  }
  const where = choice(
    all.map((each) => [each.id, each.name]),
    space.id,
  );
  where.addEventListener("change", () => {
    location.hash = hash("door/setup", { space: where.value });
  });
  const kiosks = el("div", {}, placeholder(1));
  const sheet = el("div", { class: "codes" });
  container.append(
    el("div", { class: "row no-print" }, labelled(say("book.space"), where)),
    card(
      "kiosks",
      say("door.kiosks"),
      el("p", { class: "quiet", text: say("door.kiosksHint") }),
      kiosks,
      el(
        "div",
        { class: "acts" },
        press(say("door.addKiosk"), "main", () => addKiosk(space, kiosks)),
      ),
    ),
    card(
      "qr-codes",
      say("door.codes"),
      el("p", { class: "quiet", text: say("door.codesHint") }),
      el(
        "div",
        { class: "acts" },
        press(say("door.makeCodes"), "main", () => printCodes(space, sheet)),
      ),
    ),
    sheet,
  );
  await loadKiosks(space, kiosks);
}

const press = (text, kind, work, more = {}) => {
  const button = el("button", { type: "button", class: kind, text, ...more });
  button.addEventListener("click", () => busy(button, work));
  return button;
};

// Screens.

const pathOf = (space) => `/api/v1/spaces/${encodeURIComponent(space.id)}/kiosks`;

async function loadKiosks(space, body) {
  try {
    const { items } = (await ask("GET", pathOf(space))).body;
    clear(body).append(
      items.length
        ? el(
            "ul",
            { class: "items" },
            items.map((each) => row(space, each, body)),
          )
        : el("p", { text: say("door.noKiosks") }),
    );
  } catch (problem) {
    clear(body).append(trouble(problem, () => loadKiosks(space, body)));
  }
}

function row(space, kiosk, body) {
  const what = kiosk.seat_id ? labelOf(space.id, kiosk.seat_id) : say("door.allSeats");
  const remove = async () => {
    const sure = { danger: true, confirm: say("door.remove") };
    if (!(await confirmDialog(say("door.removeSure", { name: kiosk.name }), sure))) return;
    await ask("DELETE", `${pathOf(space)}/${encodeURIComponent(kiosk.id)}`);
    toast(say("door.removed"));
    await loadKiosks(space, body);
  };
  const named = (key) => ({ "aria-label": `${say(key)}: ${kiosk.name}` });
  return el(
    "li",
    { class: "kiosk-row", data: { kiosk: kiosk.id } },
    el(
      "div",
      { class: "what" },
      el("strong", { text: kiosk.name }),
      el("span", { text: kiosk.initials ? `${what} · ${say("door.withInitials")}` : what }),
      el("span", { class: "quiet", text: localMoment(kiosk.created_at) }),
    ),
    el(
      "div",
      { class: "acts" },
      press(say("door.open"), "", async () => openKiosk(kiosk), named("door.open")),
      press(say("door.remove"), "danger", remove, named("door.remove")),
    ),
  );
}

/** How a screen gets there: by its camera, or by the address. */
function openKiosk({ name, link }) {
  dialog({
    title: name,
    content: link
      ? el(
          "div",
          { class: "stack" },
          el("p", { text: say("door.openHint") }),
          qrCode(link),
          addressRow(link.link),
        )
      : el("p", { text: say("calendar.hidden") }),
  });
}

async function addKiosk(space, body) {
  const name = el("input", { required: true, maxlength: 100, autofocus: true, autocomplete: "off" });
  const seat = choice([["", say("door.allSeats")], ...space.seats.map((each) => [each.id, each.label])], "");
  const initials = el("input", { type: "checkbox" });
  const made = await form({
    title: say("door.addKiosk"),
    send: say("door.add"),
    content: [
      field(say("door.where"), name, say("door.whereHint")),
      field(say("door.shows"), seat),
      user().role === "admin" && check(say("door.initials"), initials),
    ],
    work: async () => {
      const given = { name: name.value.trim(), seat_id: seat.value || null, initials: initials.checked };
      return (await ask("POST", pathOf(space), { body: given })).body;
    },
  });
  if (!made) return;
  await loadKiosks(space, body);
  openKiosk(made);
}

// Codes.

/** A sheet with the codes of all seats, which is all that is printed. */
async function printCodes(space, sheet) {
  const cards = [];
  for (let at = 0; at < space.seats.length; at += AT_ONCE)
    cards.push(
      ...(await Promise.all(space.seats.slice(at, at + AT_ONCE).map((seat) => codeOf(space, seat)))),
    );
  clear(sheet).append(...cards);
  window.print();
}

async function codeOf(space, seat) {
  const { body } = await ask("GET", codePath(space.id, seat.id));
  return el(
    "figure",
    { data: { seat: seat.id } },
    el("strong", { text: seat.label }),
    qrCode(body),
    el(
      "figcaption",
      {},
      say("door.scanSeat"),
      el("small", { text: `${space.name} · ${new URL(body.link).host}` }),
    ),
  );
}

export default { path: "door/setup", title: "door.setup", needs: "staff", hidden: true, show };
