// Notices about lasting failures of backups, sinks and the archive, for the cluster screen and the administration.

import { once, origins } from "../../lib/api.js";
import { el, icon } from "../../lib/dom.js";
import { BACKUP_PAGE, SEGMENT_PAGE } from "../../lib/facts.js";
import { translate } from "../../lib/i18n.js";
import { api } from "../../lib/requests.js";
import { hash } from "../../lib/route.js";
import { bearer } from "../../lib/session.js";
import { localMoment } from "../../lib/time.js";
import { distinctFailures } from "./readings.js";

/** Ask each node that the page can reach for its verdict, and return the failures that they report. */
export async function readFailures() {
  const ask = (base) => once(base, "/api/v1/cluster/verdict", { cache: "no-store", headers: bearer() });
  const answers = await Promise.all(origins().map(ask));
  return answers.flatMap((answer) => answer?.body?.failures ?? []);
}

/** Return the lasting failures of the sinks. Every node reports them, so the page's current node is enough. */
export async function readSinkFailures() {
  const verdict = await api.get("/api/v1/cluster/verdict").catch(() => null);
  return (verdict?.failures ?? []).filter(isOfSink);
}

const isOfSink = ({ kind }) => kind.startsWith("sink-");

/**
 * Build a notice for each failure: what has stopped, what to do, and last the technical cause. With `hasLinks`, a
 * sink's notice links to the screen that manages the sinks.
 */
export function failureWarnings(failures, { hasLinks = true } = {}) {
  return distinctFailures(failures).map((failure) => {
    const { title, age, remedy, cause = failure.why } = partsOf(failure);
    const since = failure.since && translate("cluster.failure.since", { when: localMoment(failure.since) });
    const history = [since, age].filter(Boolean).join(" ");
    const link = el("a", { href: hash("admin/webhooks"), text: translate("cluster.failure.delivery") });
    return el(
      "section",
      { class: "card admin-notice failure", data: { warning: `failure-${failure.kind}` } },
      el("h2", {}, icon("warning"), title),
      history && el("p", { text: history }),
      el("p", {}, remedy, hasLinks && isOfSink(failure) && [" ", link]),
      el(
        "p",
        { class: "quiet" },
        `${translate("cluster.failure.cause")} `,
        el("code", { lang: "en", text: cause }),
      ),
    );
  });
}

/** @returns {{ title: string, remedy: any, age?: string, cause?: string }} */
function partsOf(failure) {
  const { kind, node_id: who, last_backup_at: newest } = failure;
  const manual = (page) => [`${translate("cluster.failure.manual")} `, el("code", { text: page })];
  if (kind === "backup")
    return {
      title: translate("cluster.failure.backup"),
      age: newest
        ? translate("cluster.failure.newest", { when: localMoment(newest) })
        : translate("cluster.failure.noBackup"),
      remedy: manual(BACKUP_PAGE),
      cause: `${who}: ${failure.why}`,
    };
  if (kind === "archive")
    return { title: translate("cluster.failure.archive", { who }), remedy: manual(SEGMENT_PAGE) };
  if (isOfSink(failure))
    return { title: sinkTitle(failure), remedy: translate(`cluster.failure.${kind}.remedy`) };
  return { title: failure.subject, remedy: failure.remedy }; // A newer node may report other kinds.
}

/** Say which delivery has stopped. The id of every sink but a webhook is its kind. */
function sinkTitle({ kind, subject, host }) {
  if (subject === "mail") return translate("cluster.failure.mail");
  const name = host ? `${translate("admin.sink.webhook")} ${host}` : translate(`admin.sink.${subject}`);
  return translate(`cluster.failure.${kind}`, { name });
}
