// Brings the kept pages up to date with the list of web/kept_pages.py. kept_store.js describes their index.
//
// A page is stored after its static files, and the index after each page. So a renewal that breaks
// off leaves whole pages, and the next one continues it.

import { INDEX, openKept, readIndex, writeIndex } from "./kept_store.js";
import { storeFile } from "./offline_copy.js";
import { ask, isAway, owner } from "./reach.js";

const RENEW_MS = 60_000;
const AFTER_SENDING_MS = 5000;
const GONE = [403, 404]; // after any other fault, the old page is better than none
const LINKED = ":is(link, use)[href^='/static/'], :is(script, img)[src^='/static/']";
const STATIC_FOLDER = /\/static\/\w+\//;

let running = Promise.resolve();
let queuedRenewal = null;

// Resolves to whether all pages are up to date. Calls during a renewal share one that follows it.
export function renewKept() {
  queuedRenewal ??= running.then(() => {
    queuedRenewal = null;
    return renew().catch(() => false);
  });
  running = queuedRenewal;
  return queuedRenewal;
}

// Renews now, every minute while the page is visible, and after events that may have changed a page.
export function keepRenewing() {
  let timer = null;

  function renewIn(pause_ms) {
    clearTimeout(timer);
    timer = setTimeout(() => {
      if (!document.hidden && !isAway) renewKept();
      renewIn(RENEW_MS);
    }, pause_ms);
  }

  document.addEventListener("visibilitychange", renewKept); // also on hiding, for what was just read
  document.addEventListener("peer", () => isAway || renewKept());
  // Without the own message on the kept page, its author would send it again.
  document.addEventListener("outbox-answer", () => renewIn(AFTER_SENDING_MS));
  renewIn(RENEW_MS);
  renewKept();
}

// Other tabs need no lock: at worst, an index is overwritten, and its pages are asked for again.
// The cache is opened first: if it is deleted meanwhile, what is put into it goes with it.
async function renew() {
  if (!(await readIndex(owner))) return false;
  const cache = await openKept(owner);
  const response = await ask(INDEX, { redirect: "error" });
  if (!response?.ok) return false;
  const list = await response.json();
  const index = await (await cache.match(INDEX)).json();
  await dropUnlisted(cache, index, list);
  const files = new Set();
  let isComplete = true;
  for (const path of list.paths.filter((listedPath) => index.pages[listedPath]?.state !== list.state)) {
    const page = await ask(path, { headers: { "kept-version": index.pages[path]?.version ?? "none" } });
    if (!page || !(await readIndex(owner))) return false;
    if (page.ok)
      index.pages[path] = { at: Date.now(), state: list.state, ...(await storePage(cache, path, page, files)) };
    else if (GONE.includes(page.status)) await drop(cache, index, path);
    else isComplete = false;
    await writeIndex(cache, index);
  }
  if (isComplete && files.size) await dropOtherVersions(cache, [...files][0]);
  return isComplete;
}

function drop(cache, index, path) {
  delete index.pages[path];
  return cache.delete(path);
}

// Deletes the pages that are not listed or not whole, and notes which others are still current. After the
// owner has left a circle it deletes all, since any page may show something of that circle.
async function dropUnlisted(cache, index, { circles, paths, state }) {
  const hasLeft = index.circles.some((circle) => !circles.includes(circle));
  const stored = (await cache.keys()).map(({ url }) => url.slice(location.origin.length));
  const pages = stored.filter((path) => path !== INDEX && !STATIC_FOLDER.test(path));
  for (const path of new Set([...pages, ...Object.keys(index.pages)])) {
    const entry = index.pages[path];
    const isWhole = entry && (entry.location || pages.includes(path));
    if (hasLeft || !isWhole || !paths.includes(path)) await drop(cache, index, path);
    else if (entry.state === state) entry.at = Date.now();
  }
  index.circles = circles;
  await writeIndex(cache, index);
}

// Stores a page with its static files, whose paths it adds to `files`. Returns the page's {version} or
// {location} for the index. The response has no text if the stored page is still the same.
async function storePage(cache, path, response, files) {
  if (response.headers.has("kept-location")) return { location: response.headers.get("kept-location") };
  if (response.status === 200) {
    const page = new DOMParser().parseFromString(await response.clone().text(), "text/html");
    const links = [...page.querySelectorAll(LINKED)].map(
      (element) => element.getAttribute("href") ?? element.getAttribute("src"),
    );
    await Promise.all(links.map((link) => storeFile(cache, link.split("#")[0], files)));
    await cache.put(path, response);
  }
  return { version: response.headers.get("kept-version") };
}

// Deletes the static files that are not in the same version's folder as `currentFile`.
async function dropOtherVersions(cache, currentFile) {
  const [current] = currentFile.match(STATIC_FOLDER);
  for (const { url } of await cache.keys()) {
    if (STATIC_FOLDER.test(url) && !url.includes(current)) await cache.delete(url, { ignoreVary: true });
  }
}
