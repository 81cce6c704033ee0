// The browser's copy of the offline page, which worker.js shows when the peer cannot be reached.
//
// Each owner's cache holds the page and the static files that it needs. Their paths differ in every
// version, and the page is stored last, so a renewal that breaks off leaves the old version whole.
// The functions reject if the storage is full or forbidden.

const PAGE = "/-/offline";
const PREFIX = "offline ";
const LINKED = /(?:href|src)="(\/static\/[^"#]+)/g;
const IMPORTED = /(?:\bfrom |\bimport |\burl\()"([\w./-]+\.\w+)"/g;

export let hasCopy = false;

const pathsIn = (text, pattern, base) =>
  [...text.matchAll(pattern)].map(([, path]) => new URL(path, location.origin + base).pathname);

// Deletes all copies but that of an owner, if one is given.
export async function deleteCopies(owner) {
  for (const name of await caches.keys()) {
    if (name.startsWith(PREFIX) && name !== PREFIX + owner) await caches.delete(name);
  }
}

// `ask` fetches as the owner. The cache is opened first: if a sign-out deletes it meanwhile, what is
// put into it goes with it.
export async function renewCopy(owner, ask) {
  const cacheName = PREFIX + owner;
  hasCopy = (await caches.match(PAGE, { cacheName })) !== undefined;
  // WebKit can empty a cache, and then store nothing more in it.
  if (!hasCopy) await caches.delete(cacheName);
  const cache = await caches.open(cacheName);
  const page = await ask(PAGE, { redirect: "error" });
  if (!page?.ok) return;
  await navigator.locks.request(PAGE, () => store(cache, page));
  hasCopy = true;
}

async function store(cache, page) {
  const html = await page.clone().text();
  if (html === (await (await cache.match(PAGE))?.text())) return;
  const paths = new Set(pathsIn(html, LINKED, PAGE));
  for (const path of paths) for (const needed of await storeFile(cache, path)) paths.add(needed);
  await cache.put(PAGE, page);
  paths.add(PAGE);
  for (const stored of await cache.keys()) if (!paths.has(new URL(stored.url).pathname)) await cache.delete(stored);
}

// Returns the paths that a file needs. Most files come from the browser's ordinary cache.
async function storeFile(cache, path) {
  await cache.add(path);
  const file = await cache.match(path, { ignoreVary: true });
  return pathsIn(await file.text(), IMPORTED, path);
}
