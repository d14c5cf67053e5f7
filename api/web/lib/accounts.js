// Registering, and logging in and out.

import { apiRequest, Problem } from "./api.js";
import { late, others } from "./others.js";
import { BROWSER, endBy, signIn } from "./session.js";

/** Send a stranger's request, with a proof of work where one is asked for; throws Problem. */
export const requestWithProof = (path, body) =>
  apiRequest("POST", path, { body, signed: false }).catch(async (problem) => {
    if (problem.code !== "proof-needed" || body.proof) throw problem;
    await others();
    return requestWithProof(path, { ...body, proof: await late.solve(problem) });
  });

/** Log in by a password; throws Problem. */
export const logIn = (login, password) => signIn(BROWSER, { login, password });

/** Make an account, with the code of an invitation where one is needed, and log in; throws Problem. */
export async function register(login, password, name = "", invitation = undefined) {
  await requestWithProof("/api/v1/auth/register", {
    login,
    password,
    invitation,
    display_name: name.trim() || undefined,
  });
  await logIn(login, password);
}

/** End this session. */
export const logOut = () =>
  endBy(async () => {
    try {
      await apiRequest("POST", "/api/v1/auth/logout");
    } catch (error) {
      if (!(error instanceof Problem) || error.status !== 401) throw error; // 401: it has ended already
    }
  });
