// The cache with the pages that a device keeps, their static files, and an index. worker.js reads it.
//
// The index is {circles, pages}. It has for each path:
//   at         when the peer last confirmed the page
//   state      that of the peer then
//   version    of the stored page; or
//   location   where the path leads
//
// The user's consent is the index itself, so whatever deletes the pages also ends the keeping.
// The functions reject if the storage is full or forbidden.

import { KEPT_PREFIX } from "./offline_copy.js";
import { askToPersist } from "./outbox_database.js";

export const INDEX = "/-/kept";

export const writeIndex = (cache, index) => cache.put(INDEX, new Response(JSON.stringify(index)));

// Returns the index, or undefined if this owner has not agreed to keep pages.
export async function readIndex(owner) {
  return (await caches.match(INDEX, { cacheName: KEPT_PREFIX + owner }))?.json();
}

export const openKept = (owner) => caches.open(KEPT_PREFIX + owner);
export const stopKeeping = async (owner) => caches.delete(KEPT_PREFIX + owner);

export async function startKeeping(owner) {
  askToPersist();
  await stopKeeping(owner); // WebKit stores nothing more in a cache that it has emptied
  await writeIndex(await openKept(owner), { circles: [], pages: {} });
}
