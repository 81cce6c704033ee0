// The service worker of a device: it shows notifications, and opens their pages. It stores nothing.

const START = `${location.origin}/?start`; // as in the manifest
const PATIENCE_MS = 10_000;
const RETRY_S = 10;
const PROXY_FAULTS = [502, 503, 504];

addEventListener("install", () => skipWaiting());

// Browsers end a subscription whose messages show nothing, so an unreadable one is shown too.
function read(data) {
  try {
    return data.json() ?? {};
  } catch {
    return {};
  }
}

addEventListener("push", (event) => {
  const { title = "Lichen", body = "", path = "/", tag = "lichen" } = read(event.data);
  event.waitUntil(registration.showNotification(title, { body, tag, renotify: true, icon: "icon-192.png", data: path }));
});

// A window with another page is left alone: somebody may be writing in it.
async function openPage(path) {
  const url = new URL(path, location.origin);
  if (url.origin !== location.origin) return;
  const windows = await clients.matchAll({ type: "window", includeUncontrolled: true });
  const open = windows.find((each) => each.url === url.href);
  await (open ? open.focus() : clients.openWindow(url.href));
}

addEventListener("notificationclick", (event) => {
  event.notification.close();
  event.waitUntil(openPage(event.notification.data));
});

// The text comes with this script's URL, in the owner's language.
function awayPage() {
  const query = new URLSearchParams(location.search);
  const [lang, dir, gone] = ["lang", "dir", "gone"].map((name) => query.get(name).replace(/[&<"]/g, (sign) => `&#${sign.charCodeAt(0)};`));
  const page = `<!doctype html><html lang="${lang}" dir="${dir}"><title>Lichen</title>
<meta name="viewport" content="width=device-width, initial-scale=1"><meta name="color-scheme" content="light dark">
<meta http-equiv="refresh" content="${RETRY_S}">
<main style="font-family: system-ui; margin: 30vh 1rem 0; text-align: center"><h1>Lichen</h1><p>${gone}</p></main>`;
  return new Response(page, { headers: { "content-type": "text/html; charset=utf-8" } });
}

async function start() {
  const response = await fetch("/-/poll", { method: "HEAD", cache: "no-store", signal: AbortSignal.timeout(PATIENCE_MS) }).catch(() => null);
  return response && !PROXY_FAULTS.includes(response.status) ? Response.redirect("/") : awayPage();
}

// Only the start from the home screen is answered here. A request that a worker passes on loses
// the headers by which the peer tells a link from an embedded page.
addEventListener("fetch", (event) => {
  if (event.request.mode === "navigate" && event.request.url === START) event.respondWith(start());
});
