// For pages without a member's menu. If nobody is signed in, it removes what the last user has left:
// drafts, the offline page, kept pages, and the worker with its notifications. Only the outbox stays.
//
// It asks the peer, because a page that another site has opened may have come without the cookie.

import { deleteCopies } from "./offline_copy.js";
import { POLL_PATH, request } from "./requests.js";

async function clearStorage() {
  localStorage.clear();
  sessionStorage.clear();
}

async function removeWorker() {
  const registration = await navigator.serviceWorker.getRegistration();
  await Promise.allSettled([endNotifications(registration)]);
  await registration?.unregister();
}

async function endNotifications(registration) {
  for (const notification of await registration.getNotifications()) notification.close();
  await (await registration.pushManager.getSubscription())?.unsubscribe();
}

// Somebody whose peer does not run yet may have taken the last user's place.
const owner = document.querySelector("meta[name=outbox]")?.dataset.owner;
if (owner) deleteCopies(owner).catch(() => null);

// A browser may forbid any of these.
request(POLL_PATH, { method: "HEAD", cache: "no-store" }).then((response) => {
  if (response?.status === 401) Promise.allSettled([clearStorage(), deleteCopies(), removeWorker()]);
});
