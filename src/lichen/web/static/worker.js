// The service worker of a device. It shows notifications, and the offline page in place of one that
// cannot be fetched. It stores nothing itself: see offline_copy.js.

importScripts("worker_push.js");

const OFFLINE_PAGE = "/-/offline";
const START = "/?start"; // as in the manifest
const DIRECT = "no-worker"; // a page with this parameter is left to the browser
const LATE_MS = 4000; // then the peer is asked whether it is there
const SILENCE_MS = 10_000; // for its answer
const RETRY_NOTICE_MS = 5000; // between the offline page's message and its reload

let lastRetry = null; // {path, at}

const pause = (duration_ms) => new Promise((resolve) => setTimeout(resolve, duration_ms));
const stored = async (path) => caches.match(path, { ignoreVary: true });
const isFromPeer = (response) => response && (response.status < 500 || response.headers.has("answered-by"));

addEventListener("install", () => skipWaiting());
addEventListener("activate", (event) => event.waitUntil(registration.navigationPreload?.enable()));
addEventListener("message", ({ data }) => {
  if (data?.retry) lastRetry = { path: data.retry, at: performance.now() };
});

addEventListener("fetch", (event) => {
  const { request } = event;
  const url = new URL(request.url);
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

async function navigate(event) {
  const coming = fetchPage(event).catch(() => null);
  const response = await unlessSilent(coming, new URL(event.request.url).pathname);
  if (isFromPeer(response)) return response;
  const copy = await stored(OFFLINE_PAGE).catch(() => null);
  if (copy) return new Response(copy.body, { status: 503, headers: copy.headers });
  return (await coming) ?? leaveToBrowser(event.request);
}

// Waits for a page for as long as the peer answers other requests: a backup takes its time. The
// offline page's own attempts are never given up, so that the slowest line gets through.
async function unlessSilent(coming, path) {
  const startedAt = performance.now();
  const ended = coming.then(() => true);
  while (!(await Promise.race([ended, pause(LATE_MS)]))) {
    if (lastRetry?.path === path && lastRetry.at > startedAt - RETRY_NOTICE_MS) break;
    if (!(await Promise.race([ended, isPeerThere(), pause(SILENCE_MS)]))) return null;
  }
  return coming;
}

const isPeerThere = () => fetch("/-/poll", { method: "HEAD", cache: "no-store" }).then(isFromPeer, () => false);

// Only for a request of its own does the browser say what is wrong, such as the certificate.
function leaveToBrowser(request) {
  const url = new URL(request.url);
  url.searchParams.set(DIRECT, "");
  return Response.redirect(url);
}
