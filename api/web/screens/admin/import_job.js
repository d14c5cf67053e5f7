// Imports a file that is too large for one request. The file is uploaded in chunks to one node, which validates and
// imports it as a job. If that node fails, the file is sent to another node, and rows that were already stored count as
// unchanged.

import { apiRequest, origins } from "../../lib/api.js";
import { pause } from "../../lib/clock.js";
import { ValidationError } from "../../lib/components.js";
import { controlRow, el, setText } from "../../lib/dom.js";
import { t } from "../../lib/forms.js";
import { knows, translate } from "../../lib/i18n.js";
import { button } from "../../lib/ui.js";
import { base64Of } from "./table_file.js";

const JOBS = "/api/v1/admin/import-jobs";
const CHUNK_BYTES = 128 * 1024; // small enough to upload within the request timeout at 1 Mbit/s
const LARGE_BYTES = 1024 * 1024;
const LARGE_WORKBOOK_BYTES = 256 * 1024; // far larger than a workbook of 1,000 rows
const LARGE_LIST_BYTES = 16 * 1024; // more people in one log entry would stall the nodes
const POLL_MS = 400;
const SEARCH_MS = 5_000; // how long to look for the job's node before treating the job as lost
const SEARCH_PAUSE_MS = 30;
const MAX_ATTEMPTS = 4;
const STEPS = ["receiving", "reading", "checking", "importing"];
const TOO_LARGE = ["too-many-rows", "file-too-large", "workbook-too-large", "too-much-history"];
const LOST = ["job-not-here", "unavailable", "unreachable", "outcome-unknown"];

/** Return whether a file is too large to try importing in a single request. */
export function isLarge(file, what) {
  if (what === "people") return file.size > LARGE_LIST_BYTES;
  return file.size > (/\.xlsx$/i.test(file.name) ? LARGE_WORKBOOK_BYTES : LARGE_BYTES);
}

/** Return whether the report of a single-request import shows that the table is too large and needs a job. */
export const needsJob = ({ lines }) => lines.some((each) => TOO_LARGE.includes(each.code));

export class ImportJob {
  /** `terms` are the import options: the table type and how to parse the file. Display `this.node` while `run` is in progress. */
  constructor(file, terms, onStop) {
    this.file = file;
    this.terms = terms;
    this.members = origins();
    this.path = "";
    this.stopping = new AbortController();
    this.step = el("b", { role: "status" });
    this.count = el("span", { class: "note" });
    this.bar = el("progress", { "aria-label": t("job.progress") });
    this.note = el("p", { class: "note" });
    const stop = () => {
      this.stop();
      onStop();
    };
    this.node = el(
      "div",
      { class: "table-progress" },
      controlRow(this.step, this.count),
      this.bar,
      this.note,
      controlRow(button(t("job.stop"), stop)),
    );
  }

  /** Run the dry run or the import, and resolve with its report. Throws Problem, ValidationError, or AbortError after `stop`. */
  async run(dryRun) {
    this.dryRun = dryRun;
    this.note.textContent = t(dryRun ? "job.checkHint" : "job.importHint");
    this.show({ status: this.path ? "checking" : "receiving", done: 0, total: 0 });
    for (let attempt = 1; ; attempt += 1) {
      const last = attempt === MAX_ATTEMPTS;
      const job = await this.follow().catch((problem) => {
        if (last || !LOST.includes(problem.code)) throw problem;
      });
      if (job?.result) return job.result;
      this.path = "";
      if (job && (last || !LOST.includes(job.error_code))) {
        const known = `problem.${job.error_code}`;
        throw new ValidationError(t("job.failed", { reason: knows(known) ? translate(known) : job.error }));
      }
      this.note.textContent = t("job.resuming");
    }
  }

  /** Cancel the job. Rows that were already imported are kept. */
  stop() {
    this.stopping.abort();
    // Ignore a failed DELETE: the node discards an abandoned job by itself.
    if (this.path) this.requestFromItsNode("DELETE", this.path).catch(() => {});
    this.path = "";
  }

  async follow() {
    const { signal } = this.stopping;
    let job;
    if (this.path) job = await this.requestFromItsNode("POST", `${this.path}/start`, { signal });
    else {
      const body = { ...this.terms, size: this.file.size, dry_run: this.dryRun };
      job = await this.requestFromItsNode("POST", JOBS, { body, signal });
      this.path = `${JOBS}/${job.id}`;
    }
    while (STEPS.includes(job.status)) {
      this.show(job);
      if (job.status === "receiving") {
        const body = {
          offset: job.done,
          data: await base64Of(this.file.slice(job.done, job.done + CHUNK_BYTES)),
        };
        job = await this.requestFromItsNode("PUT", `${this.path}/file`, { body, signal, slow: true });
      } else {
        await pause(POLL_MS);
        job = await this.requestFromItsNode("GET", this.path, { signal });
      }
    }
    return job;
  }

  /**
   * Send a request to the node that runs the job. On "job-not-here", retry for up to SEARCH_MS, reaching another node
   * by rotating the node list or through a load balancer.
   */
  async requestFromItsNode(method, path, options = {}) {
    const giveUpAt = performance.now() + SEARCH_MS;
    for (;;) {
      options.signal?.throwIfAborted();
      try {
        return (await apiRequest(method, path, { ...options, members: () => this.members })).body;
      } catch (problem) {
        if (problem.code !== "job-not-here" || performance.now() > giveUpAt) throw problem;
      }
      this.members = [...this.members.slice(1), this.members[0]];
      await pause(SEARCH_PAUSE_MS);
    }
  }

  show({ status, done, total }) {
    const steps = { number: STEPS.indexOf(status) + 1, steps: STEPS.length - (this.dryRun ? 1 : 0) };
    const step = t("job.step", { ...steps, name: t(`job.${status}`) });
    setText(this.step, step); // screen readers announce each step only once
    this.node.dataset.step = status;
    const [part, whole] = [done, total].map((each) => each.toLocaleString(document.documentElement.lang));
    const inRows = total > 0 && (status === "checking" || status === "importing");
    this.count.textContent = inRows ? t("job.rows", { part, whole }) : "";
    if (total) Object.assign(this.bar, { max: total, value: done });
    else this.bar.removeAttribute("value");
  }
}
