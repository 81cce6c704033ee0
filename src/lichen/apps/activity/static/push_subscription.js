// This browser's subscription at its push service, for push.js and push_renewal.js.

import { isStandalone, register, settled } from "../device.js";

const SUBSCRIBE_MS = 30_000; // a browser that cannot reach its push service may never answer

// Returns why this browser cannot subscribe, as far as that is known without trying, or else null: "denied",
// "unable", or "home-screen" if the site must first be added to the home screen of an iPhone or iPad.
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
  const [inBrowser, onPeer] = [JSON.stringify(subscription), address].map((json) => JSON.parse(json));
  return (
    inBrowser.endpoint === onPeer.endpoint &&
    inBrowser.keys.p256dh === onPeer.keys.p256dh &&
    inBrowser.keys.auth === onPeer.keys.auth
  );
}

async function replaceSubscription(key, mayKeep) {
  const manager = await pushManager();
  await navigator.serviceWorker.ready;
  const options = { userVisibleOnly: true, applicationServerKey: key };
  const present = await manager.getSubscription();
  // The browser returns the present subscription, unless that was made with another key.
  const reused = present && mayKeep && (await manager.subscribe(options).catch(() => null));
  if (reused) return reused;
  await present?.unsubscribe();
  return manager.subscribe(options);
}

// Returns a subscription for the peer's key. Without `mayKeep` it is a new one, since a browser does not know
// when the push service has ended the present one.
export function subscribe(key, { mayKeep = false } = {}) {
  const deadline = new Promise((_resolve, reject) => setTimeout(reject, SUBSCRIBE_MS, new Error("No subscription")));
  return Promise.race([replaceSubscription(key, mayKeep), deadline]);
}

// Ends the subscription, and removes its notifications: they may be for the browser's previous user.
export async function unsubscribe() {
  const registration = await navigator.serviceWorker.getRegistration();
  const present = await registration?.pushManager.getSubscription();
  if (!present) return;
  await present.unsubscribe();
  for (const notification of await registration.getNotifications()) notification.close();
}
