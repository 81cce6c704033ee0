// This browser's subscription at its push service.

import { isStandalone, register, settled } from "../device.js";

const SUBSCRIBE_MS = 30_000; // a browser that cannot reach its push service may never answer

// Returns why this browser cannot subscribe, as far as it says so unasked.
export function obstacle() {
  if (navigator.serviceWorker && window.PushManager && window.Notification) {
    return Notification.permission === "denied" ? "denied" : null;
  }
  const isApple = /iPhone|iPad|Macintosh/.test(navigator.userAgent) && navigator.maxTouchPoints > 0;
  return isApple && !isStandalone ? "home-screen" : "unable";
}

export async function pushManager() {
  await settled;
  const registration = (await navigator.serviceWorker.getRegistration()) ?? (await register());
  return registration.pushManager;
}

// Returns whether a subscription is the one whose JSON the peer has.
export function isAt(subscription, address) {
  if (!subscription || !address) return false;
  const [own, known] = [JSON.stringify(subscription), address].map((json) => JSON.parse(json));
  return own.endpoint === known.endpoint && own.keys.p256dh === known.keys.p256dh && own.keys.auth === known.keys.auth;
}

async function replaceSubscription(key, mayKeep) {
  const manager = await pushManager();
  await navigator.serviceWorker.ready;
  const options = { userVisibleOnly: true, applicationServerKey: key };
  const present = await manager.getSubscription();
  // The browser returns the present subscription, unless that was made with another key.
  const kept = present && mayKeep && (await manager.subscribe(options).catch(() => null));
  if (kept) return kept;
  await present?.unsubscribe();
  return manager.subscribe(options);
}

// Returns a subscription for the peer's key: a new one, since a browser does not know when its own is gone.
export function subscribe(key, { mayKeep = false } = {}) {
  const late = new Promise((_resolve, reject) => setTimeout(reject, SUBSCRIBE_MS, new Error("No subscription")));
  return Promise.race([replaceSubscription(key, mayKeep), late]);
}

// Ends the subscription, and removes its notifications: they may be for the browser's previous user.
export async function unsubscribe() {
  const registration = await navigator.serviceWorker.getRegistration();
  const present = await registration?.pushManager.getSubscription();
  if (!present) return;
  await present.unsubscribe();
  for (const shown of await registration.getNotifications()) shown.close();
}
