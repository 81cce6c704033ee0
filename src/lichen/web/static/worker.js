// The service worker of a device. It shows notifications, and a kept page or the offline page in place
// of one that cannot be fetched. It stores nothing itself: see offline_copy.js and kept_store.js.

importScripts("worker_push.js");

const OFFLINE_PAGE = "/-/offline";
const START = "/?start"; // as in the manifest
const DIRECT = "no-worker"; // a page with this parameter is left to the browser
const LATE_MS = 4000; // then the peer is asked whether it is there
const SILENCE_MS = 10_000; // for its answer
const KEPT_SILENCE_MS = 1000; // the same if the page is kept, since that gives way by itself
const RETRY_NOTICE_MS = 5000; // between a page's message and its reload or link
const AWAY_MS = 500; // the wait for a page when the one that links to it has no answer either
const KEPT_PREFIX = "kept ";
const KEPT_INDEX = "/-/kept";
const KEPT_MS_MAX = 14 * 86_400_000;
const CHANGES_USER = /^\/(leave|switch)(\/|$)/;

let lastRetry = null; // {path, at}
let awayAt = -Infinity;

const pause = (duration_ms) => new Promise((resolve) => setTimeout(resolve, duration_ms));
const stored = async (path) => caches.match(path, { ignoreVary: true });
const isFromPeer = (response) => response && (response.status < 500 || response.headers.has("answered-by"));

addEventListener("install", () => skipWaiting());
addEventListener("activate", (event) => event.waitUntil(registration.navigationPreload?.enable()));
addEventListener("message", ({ data }) => {
  if (data?.retry) lastRetry = { path: data.retry, at: performance.now() };
  if (data?.isAway) awayAt = performance.now();
});
// `keptPages` deletes the expired pages, here even if no page is opened.
addEventListener("push", (event) => event.waitUntil(keptPages().catch(() => null)));

addEventListener("fetch", (event) => {
  const { request } = event;
  const url = new URL(request.url);
  // The next page does this too, but it may never arrive.
  if (request.method === "POST" && CHANGES_USER.test(url.pathname)) event.waitUntil(deleteKept());
  if (request.method !== "GET" || url.origin !== location.origin || url.searchParams.has(DIRECT)) return;
  if (request.mode !== "navigate") {
    if (url.pathname.startsWith("/static/")) event.respondWith(staticFile(request));
  } else if (url.pathname + url.search === START) event.respondWith(Response.redirect("/"));
  else if (request.destination === "document" && registration.navigationPreload) event.respondWith(navigate(event));
});

async function staticFile(request) {
  return (await stored(request.url).catch(() => null)) ?? fetch(request);
}

// The preloaded request is the browser's own. One that a worker makes lacks the headers by which
// the peer tells a link from an embedded page.
async function fetchPage({ request, preloadResponse }) {
  const response = (await preloadResponse) ?? (await fetch(request));
  return response.type === "error" ? null : response; // Firefox does not reject
}

// Returns the peer's page; failing that the kept page, the offline page, or the error of a proxy or the
// browser.
async function navigate(event) {
  const pagePromise = fetchPage(event).catch(() => null);
  const { pathname, search } = new URL(event.request.url);
  const response = await unlessSilent(pagePromise, pathname, search);
  if (isFromPeer(response)) return response;
  const keptResponse = await keptPage(pathname + search).catch(() => null);
  if (keptResponse) return keptResponse;
  const storedResponse = await stored(OFFLINE_PAGE).catch(() => null);
  if (storedResponse) return new Response(storedResponse.body, { status: 503, headers: storedResponse.headers });
  return (await pagePromise) ?? leaveToBrowser(event.request);
}

const keptNames = async () => (await caches.keys()).filter((name) => name.startsWith(KEPT_PREFIX));
const deleteKept = async () => Promise.all((await keptNames()).map((name) => caches.delete(name)));

// Deletes the pages that have expired, and returns the others' entries with the name of their cache.
async function keptPages() {
  const [cacheName] = await keptNames();
  const index = cacheName && (await (await caches.match(KEPT_INDEX, { cacheName }))?.json());
  const pages = index?.pages ?? {};
  // The clock may have been set back.
  const expired = Object.keys(pages).filter((path) => Math.abs(Date.now() - pages[path].at) > KEPT_MS_MAX);
  if (expired.length) {
    const cache = await caches.open(cacheName);
    for (const path of expired) {
      await cache.delete(path);
      delete pages[path];
    }
    await cache.put(KEPT_INDEX, new Response(JSON.stringify(index)));
  }
  return { cacheName, pages };
}

// Returns a response with the kept page or its redirect. Falsy if `path`, which includes the query, is not
// kept.
async function keptPage(path) {
  const { cacheName, pages } = await keptPages();
  if (pages[path]?.location) return Response.redirect(pages[path].location);
  const storedResponse = pages[path] && (await caches.match(path, { cacheName }));
  return storedResponse && new Response(storedResponse.body, { headers: storedResponse.headers });
}

// Resolves like `pagePromise` for as long as the peer answers other requests, since a backup takes its time,
// and otherwise to null. The offline page's own attempts are never given up, so that the slowest line gets
// through.
async function unlessSilent(pagePromise, pathname, search) {
  const startedAt = performance.now();
  const ended = pagePromise.then(() => true);
  const isRetry = () => lastRetry?.path === pathname && lastRetry.at > startedAt - RETRY_NOTICE_MS;
  if (await Promise.race([ended, pause(AWAY_MS)])) return pagePromise;
  // A computer that is off may leave connections unanswered, and each page would wait for that anew.
  const isAway = awayAt > startedAt - RETRY_NOTICE_MS && !isRetry();
  const isKept = (await keptPages().catch(() => null))?.pages[pathname + search];
  if (isAway && (pathname === OFFLINE_PAGE || isKept)) return null;
  const silence_ms = isKept ? KEPT_SILENCE_MS : SILENCE_MS;
  while (!(await Promise.race([ended, pause(LATE_MS - AWAY_MS)]))) {
    if (isRetry()) break;
    if (!(await Promise.race([ended, isPeerThere(), pause(silence_ms)]))) return null;
  }
  return pagePromise;
}

const isPeerThere = () => fetch("/-/poll", { method: "HEAD", cache: "no-store" }).then(isFromPeer, () => false);

// Redirects to an address that this worker ignores. Only for a request of its own does the browser say what
// is wrong, such as the certificate.
function leaveToBrowser(request) {
  const url = new URL(request.url);
  url.searchParams.set(DIRECT, "");
  return Response.redirect(url);
}
