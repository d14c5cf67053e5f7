// The proof of work that a cluster may ask for before a registration.

import { translate } from "./i18n.js";
import { toast } from "./ui.js";

const AT_ONCE = 500;

/** The proof that a refusal asks for. Throws the refusal where browsers do not hash: without HTTPS. */
export async function solve(problem) {
  if (!crypto.subtle) throw problem;
  toast(translate("join.proving"));
  const { challenge, bits } = problem.body;
  const encoder = new TextEncoder();
  for (let first = 0; ; first += AT_ONCE) {
    const tries = Array.from({ length: AT_ONCE }, (_, at) => `${challenge}:${first + at}`);
    const hashes = await Promise.all(
      tries.map((each) => crypto.subtle.digest("SHA-256", encoder.encode(each))),
    );
    const found = hashes.findIndex((hash) => Math.clz32(new DataView(hash).getUint32(0)) >= bits);
    if (found >= 0) return tries[found];
    // Some browsers hash at once, and the page would stand still.
    if (!document.hidden && first % (20 * AT_ONCE) === 0) await new Promise((done) => setTimeout(done));
  }
}
