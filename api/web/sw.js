// Keeps the page as it was last served, for when its node does not answer (a service worker). Browsers run it for
// pages by HTTPS and from this machine, each for the address that it came from.
//
// The network goes first, so nobody is left with an old page. Files have the hash of their content in their names, so
// those that are kept are as good. Calls of the API go past: a node that dies is the page's own concern (lib/api.js).

/** @type {any} */
const worker = self;
const KEPT = "page";
const PATIENCE_MS = 4_000; // with a node that hangs
const FILE = /\/web\/[0-9a-f]{24}[\w./-]+/g;
const ON_DEMAND = /\/locales\/|\/admin\.js$/;

// Each once: `Cache.addAll` rejects a list that repeats one, and a preloaded script is named twice.
const filesOf = (text) => [...new Set(text.match(FILE))];

/** Keep a page with its files. Those of the one before stay for whoever has it open; a dictionary is kept when it is used. */
async function keep(answer) {
  const cache = await caches.open(KEPT);
  const before = await cache.match("/", { ignoreVary: true });
  const files = filesOf(await answer.clone().text());
  const stays = ["/", ...files, ...filesOf((await before?.text()) ?? "")];
  const known = (await cache.keys()).map(({ url }) => new URL(url).pathname);
  await cache.addAll(files.filter((path) => !ON_DEMAND.test(path) && !known.includes(path)));
  await cache.put("/", answer);
  for (const path of known) if (!stays.includes(path)) await cache.delete(path, { ignoreVary: true });
}

async function page(event) {
  /** @type {Response | null} */
  let answer = null;
  try {
    answer = await fetch(event.request.url, {
      redirect: "manual", // a proxy's is the browser's to follow
      signal: AbortSignal.timeout(PATIENCE_MS),
    });
  } catch {
    // There is no network, or the node is gone.
  }
  if (answer?.ok) event.waitUntil(keep(answer.clone()).catch(() => {})); // a full disk: then the older one stays
  if (answer && answer.status < 500) return answer;
  const kept = await caches.match("/", { ignoreVary: true });
  if (!kept) return answer ?? Response.error();
  const headers = new Headers(kept.headers);
  for (const name of ["Content-Encoding", "Content-Length"]) headers.delete(name);
  return new Response((await kept.text()).replace("<html", "<html data-kept"), { headers });
}

async function file(request) {
  const kept = await caches.match(request.url, { ignoreVary: true });
  if (kept) return kept;
  const answer = await fetch(request);
  if (answer.ok && request.url.endsWith(".json"))
    await (await caches.open(KEPT)).put(request.url, answer.clone());
  return answer;
}

worker.addEventListener("install", (event) => {
  worker.skipWaiting();
  // Where browsers know this, calls of the API do not even wait for the worker to start.
  event.addRoutes?.([
    { condition: { urlPattern: new worker.URLPattern({ pathname: "/api/*" }) }, source: "network" },
  ]);
  event.waitUntil(fetch("/").then(keep));
});

// What others did to one's bookings, and reminders (Web Push).
worker.addEventListener("push", (event) => {
  const { title, ...rest } = event.data.json();
  event.waitUntil(worker.registration.showNotification(title, { icon: "/favicon.ico", ...rest }));
});

worker.addEventListener("notificationclick", (event) => {
  event.notification.close();
  event.waitUntil(worker.clients.openWindow("/#/mine"));
});

worker.addEventListener("fetch", (event) => {
  const { origin, pathname } = new URL(event.request.url);
  if (origin !== location.origin || event.request.method !== "GET") return;
  if (pathname === "/") event.respondWith(page(event));
  else if (pathname.startsWith("/web/")) event.respondWith(file(event.request));
});
