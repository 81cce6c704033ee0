// What a device keeps between pages: its storage, its service worker, the offline page and kept pages. A
// *device* is a browser that is not on the peer's computer. page.js loads this module there.
//
// The members of one host may use one browser in turn. So every key in the storage names its owner,
// and a page first removes what somebody else has left.

import { keepRenewing } from "./kept_renewal.js";
import { deleteCopies, renewCopy } from "./offline_copy.js";
import { ask, owner } from "./reach.js";
import { isSelfSigned } from "./requests.js";

const ID = /[\w-]{43}/;
export const isStandalone = matchMedia("(display-mode: standalone)").matches || navigator.standalone === true;

// The browser's storage may be full or disabled.

// Returns whether `note` has set the flag with this name for the owner, in this browser.
export function isNoted(name) {
  try {
    return localStorage.getItem(`${name} ${owner}`) !== null;
  } catch {
    return false;
  }
}

export function note(name) {
  try {
    localStorage.setItem(`${name} ${owner}`, "");
  } catch {
    // It counts as not noted.
  }
}

// Installs the worker of this version in place of any other. A subscription stays with the registration.
export function register() {
  return navigator.serviceWorker.register(new URL("worker.js", import.meta.url), { scope: "/" });
}

// Removes the keys that name somebody other than the owner.
async function clearStorage() {
  for (const key of Object.keys(localStorage)) if (ID.test(key) && !key.includes(owner)) localStorage.removeItem(key);
}

// An app on the home screen can show one page for days.
function keepOfflinePage() {
  const renew = () => renewCopy(owner, ask).catch(() => null);
  document.addEventListener("visibilitychange", () => document.hidden || renew());
  renew();
}

async function settle() {
  await Promise.allSettled([clearStorage(), deleteCopies(owner)]);
  // At a self-signed address a worker is refused, or would hide the certificate warning that the browser must
  // show again one day.
  if (isSelfSigned && !isStandalone && !(await navigator.serviceWorker.getRegistration())) return;
  await register();
  keepOfflinePage();
  keepRenewing();
}

export const settled = owner && settle().catch(() => null); // the pages work without a worker
