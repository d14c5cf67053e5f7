// The user's booking preferences: favourite desks, and the people for whom the user may book. Each adds a control to
// the action bar.

import { choice } from "../../lib/dom.js";
import { rebased } from "../../lib/edits.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { nameOf } from "../../lib/session.js";
import { button } from "../../lib/ui.js";
import { represented } from "./acting_line.js";

const FAVOURITES = "/api/v1/me/favourites";

const isSameSeat = (one, other) => one.space_id === other.space_id && one.seat_id === other.seat_id;

const bodyOf = ({ items }) => ({ seats: items.map(({ space_id, seat_id }) => ({ space_id, seat_id })) });

export class Preferences {
  static async read() {
    const [favourites, represents] = await Promise.all([api.get(FAVOURITES), represented()]);
    return new Preferences(favourites.items, represents);
  }

  constructor(favourites, represents) {
    this.favourites = favourites;
    this.represents = represents;
  }

  /** Build the dropdown of people for whom the user may book, or return null if there are none. */
  forWhom(state) {
    if (!this.represents.length) return null;
    const others = this.represents.map(({ id }) => [id, this.forOther(id)]);
    return choice([["", translate("book.for-me")], ...others], state.whom, {
      "aria-label": translate("book.for"),
      on: { change: ({ target }) => state.setWhom(target.value) },
    });
  }

  /** Return a label such as "For Ada" if the user represents this person, otherwise undefined. */
  forOther(id) {
    const person = this.represents.find((each) => each.id === id);
    return person && translate("book.for-other", { login: nameOf(person) });
  }

  /** Build the star button, which adds a desk to the top of the favourites or removes it from them. */
  star(place) {
    const isFavourite = () => this.favourites.some((each) => isSameSeat(each, place));
    const draw = () => {
      star.setAttribute("aria-pressed", String(isFavourite()));
      star.dataset.writes = isFavourite() ? "remove" : "add";
      star.textContent = isFavourite() ? "★" : "☆";
    };
    const toggle = async () => {
      const rest = this.favourites.filter((each) => !isSameSeat(each, place));
      const edits = bodyOf({ items: isFavourite() ? rest : [place, ...rest] });
      const body = await rebased(FAVOURITES, { items: this.favourites }, bodyOf, edits);
      await api.put(FAVOURITES, body);
      this.favourites = body.seats;
      draw();
    };
    const star = button("", toggle, "quiet only book-star", {
      "aria-label": translate("book.favourite"),
      title: translate("book.favourite"),
    });
    draw();
    return star;
  }
}
