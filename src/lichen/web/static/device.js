// What a device keeps between pages: its storage and its service worker.
//
// The members of one host may use one browser in turn. So every key in the storage names its owner,
// and a page first removes what somebody else has left.

import { owner } from "./reach.js";

const ID = /[\w-]{43}/;
export const isStandalone = matchMedia("(display-mode: standalone)").matches || navigator.standalone === true;

// The browser's storage may be full or disabled.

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

// Installs the worker of this version and language. A subscription stays with the registration.
export function register() {
  const { lang, dir } = document.documentElement;
  const query = new URLSearchParams({ lang, dir, gone: document.querySelector(".bar-state").dataset.gone });
  return navigator.serviceWorker.register(new URL(`worker.js?${query}`, import.meta.url), { scope: "/" });
}

async function settle() {
  for (const key of Object.keys(localStorage)) if (ID.test(key) && !key.includes(owner)) localStorage.removeItem(key);
  const registration = await navigator.serviceWorker.getRegistration();
  if (registration?.pushManager && !isNoted("subscribed")) {
    await (await registration.pushManager.getSubscription())?.unsubscribe();
    for (const shown of await registration.getNotifications()) shown.close();
  }
  if (registration || isStandalone) await register();
}

export const settled = owner && settle().catch(() => null); // the pages work without a worker
