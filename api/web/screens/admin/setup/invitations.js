// The last step of the first-run guide: a staff list, and links that invite members and front desk staff.

import { SITE } from "../../../lib/base_path.js";
import { confirmDialog } from "../../../lib/dialog.js";
import { el, fill, icon, noteLine, stack } from "../../../lib/dom.js";
import { copyField, t } from "../../../lib/forms.js";
import { apiLanguage, translate } from "../../../lib/i18n.js";
import { api } from "../../../lib/requests.js";
import { button } from "../../../lib/ui.js";
import { MAX_INVITATION_USES } from "../facts.js";
import { importForm } from "../import_form.js";
import { invite } from "../invitations.js";
import { isCoworking, worded } from "./kinds.js";

const DAYS_VALID = 14;

const inviteSection = (kind, drawing, title, ...content) =>
  el(
    "section",
    { class: "setup-invite", data: { invite: kind } },
    icon(drawing),
    el("div", {}, el("h2", { text: title }), content),
  );

/** Build the section for one kind of invitation. Created links are stored in `links`, so that they survive going back a step. */
function invitation(links, kind, drawing, terms) {
  const place = el("div", { class: "setup-link" });
  const title = t(`setup.invite.${kind}`);
  const create = async () => {
    const body = { ...terms, expires_in_days: DAYS_VALID, language: apiLanguage() };
    links[kind].push((await api.post("/api/v1/admin/invitations", body)).url);
    draw();
    [...place.querySelectorAll("input")].at(-1)?.focus();
  };
  const draw = () => {
    const made = links[kind];
    const more = button(made.length ? t("setup.anotherLink") : translate("calendar.make"), create, "", {
      "data-writes": true,
    });
    fill(
      place,
      made.map((url) => copyField(title, url)),
      (!made.length || terms.uses === 1) && more,
    );
  };
  draw();
  const hint = t(`setup.invite.${kind}.hint`, { people: terms.uses, days: DAYS_VALID });
  return inviteSection(kind, drawing, title, noteLine(hint), place);
}

/** Build the section with the site's address, at which anyone can register. */
const siteLink = () =>
  inviteSection(
    "site",
    "users",
    t("setup.invite.members"),
    noteLine(t("setup.invite.site.hint")),
    el("div", { class: "setup-link" }, copyField(t("setup.invite.members"), SITE)),
  );

export function invitations(guide) {
  const { settings } = guide;
  const isPublic = isCoworking(settings) && settings.registration === "open";
  const { id, seats } = guide.held.space;
  guide.links ??= { members: [], staff: [] };
  // Allow about three members per seat, because desks are shared.
  const uses = Math.min(MAX_INVITATION_USES, 50 * Math.ceil((3 * seats.length) / 50));
  const list = importForm({ isFixed: true });
  return {
    node: stack(
      isPublic && siteLink(),
      inviteSection("list", "list", worded(settings, "newcomers.import"), list),
      !isPublic && invitation(guide.links, "members", "users", { uses }),
      invitation(guide.links, "staff", "bell", { uses: 1, staff_of: [id] }),
      el(
        "div",
        {},
        button(t("setup.inviteOther"), () => invite()),
      ),
    ),
    async save() {
      const pending = list.querySelector("[data-act=import]");
      pending?.scrollIntoView({ block: "center" });
      return !pending || confirmDialog(worded(settings, "setup.notImported"), { confirm: t("setup.finish") });
    },
  };
}
