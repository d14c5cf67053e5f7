// Registration, login and logout.

import { keepLanguage } from "./account_locale.js";
import { apiRequest, Problem } from "./api.js";
import { solve } from "./proof_of_work.js";
import { api } from "./requests.js";
import { BROWSER, endBy, signIn } from "./session.js";

/** POST without authentication, and retry with a proof of work if the server demands one. Throws Problem. */
export const requestWithProof = (path, body) =>
  apiRequest("POST", path, { body, signed: false }).catch(async (problem) => {
    if (problem.code !== "proof-needed" || body.proof) throw problem;
    return requestWithProof(path, { ...body, proof: await solve(problem) });
  });

/** Fetch the ways to log in and to register. */
export const authOptions = () => api.get("/api/v1/auth/options", {}, { signed: false });

/** The localStorage key for the ID of a user whose joining is unfinished (screens/join/finish.js). */
export const JOINING = "joining";

/** Log in with a password. Throws Problem. */
export function logIn(login, password) {
  localStorage.removeItem(JOINING); // By a later login, the user may have chosen their settings in another browser.
  return signIn(BROWSER, { login, password });
}

/** Create an account. `invitation` is the invitation code, if one is required. Throws Problem. */
export const createAccount = (login, password, name = "", invitation = undefined) =>
  requestWithProof("/api/v1/auth/register", {
    login,
    password,
    invitation,
    display_name: name.trim() || undefined,
  });

/** Create an account without an invitation, and log in. Throws Problem. */
export async function register(login, password, name) {
  await createAccount(login, password, name);
  await logIn(login, password);
  await keepLanguage();
}

/** Log out of the current session. */
export const logOut = () =>
  endBy(async () => {
    try {
      await api.post("/api/v1/auth/logout");
    } catch (error) {
      // 401 means that the session has already ended
      if (!(error instanceof Problem) || error.status !== 401) throw error;
    }
  });
