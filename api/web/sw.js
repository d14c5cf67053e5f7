// The service worker. It caches the last served page, so that the page still opens when its node is down. Browsers run
// it only over HTTPS or on localhost, with a separate cache per origin.
//
// The page is fetched network-first, so users do not get a stale version. Static files have content hashes in their
// names, so they are served cache-first. API requests bypass the worker; lib/api.js handles failover between nodes.

/** @type {any} */
const worker = self;
const ROOT = new URL(".", location.href).pathname; // The page's path: "/", or that of `public_url`.
const KEPT = ROOT === "/" ? "page" : `page:${ROOT}`;
const PATIENCE_MS = 4_000; // How long to wait for the whole page before serving the cached one.
const DOWNLOAD_MS = 120_000; // After this time, a stalled download gives its connection back.
const FILE = /web\/[0-9a-f]{24}[\w./-]+/g;
const ON_DEMAND = /\/locales\/|\/staff\.js$/;

// Return the static file paths in a page, deduplicated: `Cache.addAll` rejects duplicates, and a preloaded script
// appears twice.
const filesOf = (text) => [...new Set(text.match(FILE))].map((file) => ROOT + file);

const pathsIn = async (cache) => (await cache.keys()).map(({ url }) => new URL(url).pathname);

/** Cache the static files without which a page would stay blank. Translation files are cached only on first use. */
async function keepFiles(text) {
  const cache = await caches.open(KEPT);
  const known = await pathsIn(cache);
  await cache.addAll(filesOf(text).filter((path) => !ON_DEMAND.test(path) && !known.includes(path)));
}

/** Cache a page whose files are cached. The previous version's files stay cached for tabs that are still open. */
async function keepPage(answer, text) {
  const cache = await caches.open(KEPT);
  const before = await cache.match(ROOT, { ignoreVary: true });
  const stays = [ROOT, ...filesOf(text), ...filesOf((await before?.text()) ?? "")];
  await cache.put(ROOT, answer);
  for (const path of await pathsIn(cache))
    if (!stays.includes(path)) await cache.delete(path, { ignoreVary: true });
}

/** Resolve with the node's response once the whole page and its files have arrived. Rejects if a transfer fails. */
async function download(url, event) {
  const answer = await fetch(url, {
    redirect: "manual", // Let the browser itself follow a proxy's redirect.
    signal: AbortSignal.timeout(DOWNLOAD_MS),
  });
  if (!answer.ok) return answer;
  const text = await answer.clone().text();
  try {
    await keepFiles(text);
  } catch (error) {
    if (error instanceof TypeError) throw error;
    return answer; // The storage has failed, as on a full disk, and the older copy stays.
  }
  event.waitUntil(keepPage(answer.clone(), text).catch(() => {}));
  return answer;
}

/** Serve the node's page, or the cached one if the node fails or is slow. A slow download goes on, for the next load. */
async function page(event) {
  const loading = download(event.request.url, event).catch(() => null);
  event.waitUntil(loading);
  const answer = await Promise.race([loading, new Promise((done) => setTimeout(done, PATIENCE_MS))]);
  if (answer && answer.status < 500) return answer;
  const kept = await caches.match(ROOT, { ignoreVary: true });
  if (!kept) return (await loading) ?? fetch(event.request);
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
  // Where browsers support static routing, API requests skip the worker and need not wait for it to start.
  event.addRoutes?.([
    { condition: { urlPattern: new worker.URLPattern({ pathname: `${ROOT}api/*` }) }, source: "network" },
  ]);
  event.waitUntil(download(ROOT, event));
});

// Show Web Push notifications: reminders, and changes that others made to the user's bookings.
worker.addEventListener("push", (event) => {
  const { title, ...rest } = event.data.json();
  event.waitUntil(worker.registration.showNotification(title, { icon: `${ROOT}favicon.ico`, ...rest }));
});

worker.addEventListener("notificationclick", (event) => {
  event.notification.close();
  const id = event.notification.data?.booking_id;
  event.waitUntil(
    worker.clients.openWindow(ROOT + (id ? `#/booking?id=${encodeURIComponent(id)}` : "#/mine")),
  );
});

worker.addEventListener("fetch", (event) => {
  const { origin, pathname } = new URL(event.request.url);
  if (origin !== location.origin || event.request.method !== "GET") return;
  if (pathname === ROOT) event.respondWith(page(event));
  else if (pathname.startsWith(`${ROOT}web/`)) event.respondWith(file(event.request));
});
