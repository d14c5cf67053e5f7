import { late, others } from "../../lib/others.js";

/** The parts of this screen that only members need (member.js). They are fetched as soon as a login begins. */
export async function memberParts() {
  await others();
  return late.book;
}
