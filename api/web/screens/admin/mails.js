// The admin screen for customizing booking emails, per language, for all spaces or a single space.

import { mayUseAddresses } from "../../lib/address_typos.js";
import { SITE } from "../../lib/base_path.js";
import { load } from "../../lib/components.js";
import { choice, controlRow, el, fill, noteLine } from "../../lib/dom.js";
import { merged, readFresh } from "../../lib/edits.js";
import { field, form, settings, t } from "../../lib/forms.js";
import { apiLanguage, knows, translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { rowActions } from "../../lib/row_actions.js";
import { dataTable, tableRow } from "../../lib/table.js";
import { button, toast } from "../../lib/ui.js";
import { mailLanguageChoice } from "../account/messages.js";
import { failureWarnings, readSinkFailures } from "../cluster/failures.js";
import { frame, readSpaces, section, spaceChoices } from "./common.js";
import { MAIL_PLACEHOLDERS } from "./facts.js";

const PATH = "/api/v1/admin/mail-texts";

/** Maps each template placeholder to itself, so that `translate` leaves "{seat}" and the others intact in the help text. */
const BRACES = Object.fromEntries(MAIL_PLACEHOLDERS.map((each) => [each, `{${each}}`]));

const nameOf = (kind) =>
  knows(`admin.mail.${kind}`) ? t(`mail.${kind}`) : translate(`messages.kind.${kind}`);

/** The settings of a mail server in cluster.yml. */
export const SMTP_EXAMPLE = `smtp:
  host: mail.example.org
  from: desk@example.org
  user: desk
  password_env: DESKRAFT_SMTP_PASSWORD`;

/** Build the notice that email is not configured, with SMTP setup instructions. */
const howToSetUp = () =>
  section(
    t("noMail"),
    "admin-notice",
    el("p", { text: t("noMailHint") }),
    el("p", { text: t("task.mail.how") }),
    el("pre", { text: `${SMTP_EXAMPLE}\n  page_url: ${SITE}` }),
  );

/** Build the card that sends a test email and shows the mail server's response. */
function testCard(ownAddress) {
  const address = el("input", { name: "address", type: "email", required: true, value: ownAddress ?? "" });
  const result = el("div", { "aria-live": "polite" });
  const send = async () => {
    if (address.value !== ownAddress && !(await mayUseAddresses(address.value))) return;
    fill(result, noteLine(t("testMail.sending")));
    try {
      const body = { address: address.value, language: apiLanguage() };
      const { accepted, answer } = await api.post("/api/v1/admin/test-mail", body, { slow: true });
      const text = t(accepted ? "testMail.accepted" : "testMail.failed");
      fill(
        result,
        el("p", { class: accepted ? null : "bad", text, data: { accepted: String(accepted) } }),
        el("p", { class: "admin-answer", text: answer }),
      );
    } catch (problem) {
      fill(result);
      throw problem;
    }
  };
  const content = [el("h2", { text: t("testMail") }), field(t("testMail.address"), address), result];
  return settings(content, send, t("testMail.send"));
}

/** Return the custom words that are sent: a space's own, or else those for all spaces. */
const wordsOf = (text) => ({
  subject: text.subject || (text.inherited_subject ?? ""),
  opening: text.opening || (text.inherited_opening ?? ""),
});

/** Open the editor for one email template, with a preview and a button that restores the default text. */
async function edit(text, spaceId, redraw) {
  const loaded = wordsOf(text);
  const subject = el("input", {
    name: "subject",
    maxlength: 150,
    value: loaded.subject,
    placeholder: text.usual_subject,
  });
  const opening = el("textarea", {
    name: "opening",
    rows: 5,
    maxlength: 1000,
    placeholder: text.usual_opening,
  });
  opening.value = loaded.opening;
  const shown = el("div", { "aria-live": "polite" });
  const body = (words) => ({
    language: text.language,
    kind: text.kind,
    ...(spaceId ? { space_id: spaceId } : {}),
    ...words,
  });
  const written = () => ({ subject: subject.value, opening: opening.value });
  const save = async () => {
    const { items } = await readFresh(PATH, { space_id: spaceId });
    const stored = wordsOf(
      items.find(({ language, kind }) => language === text.language && kind === text.kind),
    );
    const words = merged(loaded, written(), stored);
    if (words !== stored) await api.put(PATH, body(words));
  };
  const look = () =>
    load(shown, async () => {
      const seen = await api.post(`${PATH}/preview`, body(written()));
      fill(shown, el("b", { text: seen.subject }), el("pre", { tabindex: 0, text: seen.text }));
    });
  const done = await form({
    title: nameOf(text.kind),
    send: t("save"),
    content: [
      noteLine(t("bracesHint", BRACES)),
      field(t("subject"), subject, text.usual_subject),
      field(t("opening"), opening, text.usual_opening),
      controlRow(
        button(t("preview"), look, "quiet"),
        button(
          t("usualWords"),
          async () => {
            subject.value = "";
            opening.value = "";
            await look();
          },
          "quiet",
        ),
      ),
      shown,
    ],
    work: save,
  });
  if (done) toast(t("saved"));
  await redraw();
}

export default {
  path: "admin/mails",
  show(container) {
    const body = frame(container, "mails");
    load(body, async () => {
      const [items, { available, address }, failures] = await Promise.all([
        readSpaces(),
        api.get("/api/v1/me/notifications"),
        readSinkFailures(),
      ]);
      const space = choice([["", t("allSpaces")], ...spaceChoices(items)], "", { name: "space" });
      const tongue = mailLanguageChoice(apiLanguage());
      const rows = el("div", { class: "admin-mails" });
      const draw = () =>
        load(rows, async () => {
          const spaceId = space.value;
          const { items: texts } = await api.get(PATH, { space_id: spaceId });
          if (spaceId !== space.value) return; // another space was selected during the request
          const row = (text) =>
            tableRow(
              [
                nameOf(text.kind),
                [
                  `${wordsOf(text).opening || text.usual_opening} `,
                  Boolean(text.subject || text.opening) && el("span", { class: "chip", text: t("ownWords") }),
                ],
                rowActions(nameOf(text.kind), [
                  { name: "edit", text: t("edit"), act: () => edit(text, spaceId, draw), primary: true },
                ]),
              ],
              { data: { kind: text.kind } },
            );
          const shown = texts.filter((text) => text.language === tongue.value);
          fill(rows, dataTable(t("mails"), [t("kind"), t("opening"), ""], shown.map(row)));
        });
      for (const each of [space, tongue]) each.addEventListener("change", draw);
      fill(
        body,
        failureWarnings(failures.filter((failure) => failure.subject === "mail")),
        available ? testCard(address) : howToSetUp(),
        noteLine(t("mailsHint")),
        el(
          "div",
          { class: "row filters" },
          field(translate("book.space"), space),
          field(translate("messages.language"), tongue),
        ),
        rows,
      );
      await draw();
    });
  },
};
