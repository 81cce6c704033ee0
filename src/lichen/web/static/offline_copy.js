// The browser's copy of the offline page, which worker.js shows when the peer cannot be reached.
//
// Each owner's cache holds the page. The static files that it needs are the same for everybody, and
// stay when the user changes. Their paths differ in every version, and the page is stored last, so a
// renewal that breaks off leaves the old version whole, and the next one continues it.
// The functions reject if the storage is full or forbidden.

const PAGE = "/-/offline";
const PREFIX = "offline ";
export const KEPT_PREFIX = "kept "; // see kept_store.js
const FILES = "static files";
const LINKED = /(?:href|src)="(\/static\/[^"#]+)/g;
const IMPORTED = /(?:\bfrom |\bimport |\burl\()"([\w./-]+\.\w+)"/g;

export let hasCopy = false;

const pathsIn = (text, pattern, base) =>
  [...text.matchAll(pattern)].map(([, path]) => new URL(path, location.origin + base).pathname);

// Deletes all copies and kept pages but those of an owner, if one is given.
export async function deleteCopies(owner) {
  for (const name of await caches.keys()) {
    const prefix = [PREFIX, KEPT_PREFIX].find((candidate) => name.startsWith(candidate));
    if (prefix && name !== prefix + owner) await caches.delete(name);
  }
}

// Returns the owner of the stored offline page, from its cache's name. The page itself does not say whose it
// is.
export const ownerOfCopy = async () =>
  (await caches.keys()).find((name) => name.startsWith(PREFIX))?.slice(PREFIX.length);

// Fetches and stores the offline page. `ask` fetches as the owner. The cache is opened first: if a sign-out
// deletes it meanwhile, what is put into it goes with it.
export async function renewCopy(owner, ask) {
  const cacheName = PREFIX + owner;
  hasCopy = (await caches.match(PAGE, { cacheName })) !== undefined;
  const cache = await openCache(cacheName);
  const page = await ask(PAGE, { redirect: "error" });
  if (!page?.ok) return;
  await navigator.locks.request(PAGE, () => store(cache, page));
  hasCopy = true;
}

const isEmpty = async (cache) => (await cache.keys()).length === 0;

// WebKit can empty a cache, and then store nothing more in it.
async function openCache(name) {
  if (await isEmpty(await caches.open(name))) await caches.delete(name);
  return caches.open(name);
}

async function store(cache, page) {
  const files = await openCache(FILES);
  const html = await page.clone().text();
  if (html === (await (await cache.match(PAGE))?.text()) && !(await isEmpty(files))) return;
  const needed = new Set();
  await Promise.all(pathsIn(html, LINKED, PAGE).map((path) => storeFile(files, path, needed)));
  await cache.put(PAGE, page);
  for (const stored of await files.keys()) if (!needed.has(new URL(stored.url).pathname)) await files.delete(stored);
}

// Stores a file with all that it imports, and adds their paths to `needed`.
export async function storeFile(files, path, needed) {
  if (needed.has(path)) return;
  needed.add(path);
  const find = () => files.match(path, { ignoreVary: true });
  const file = (await find()) ?? (await files.add(path).then(find));
  await Promise.all(
    pathsIn(await file.text(), IMPORTED, path).map((importedPath) => storeFile(files, importedPath, needed)),
  );
}
