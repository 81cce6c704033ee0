// The form that turns Web Push on for this device, and the suggestion to do so.

import { isNoted, isStandalone, note, register, settled } from "../device.js";

const SUBSCRIBE_MS = 30_000; // a browser that cannot reach its push service may never answer

const form = document.getElementById("push");
const tip = document.getElementById("push-tip");
let state = null;

// Returns why this browser cannot subscribe, as far as it says so unasked.
function obstacle() {
  if (navigator.serviceWorker && window.PushManager && window.Notification) return Notification.permission === "denied" ? "denied" : null;
  const isApple = /iPhone|iPad|Macintosh/.test(navigator.userAgent) && navigator.maxTouchPoints > 0;
  return isApple && !isStandalone ? "home-screen" : "unable";
}

async function findState() {
  if (obstacle()) return obstacle();
  try {
    await settled;
    const subscription = await (await register()).pushManager.getSubscription();
    if (!subscription) return "off";
    if (subscription.endpoint === JSON.parse(form.dataset.address || "{}").endpoint) return "on";
    await subscription.unsubscribe(); // it was turned off, is gone, or is of an earlier session
    return "off";
  } catch ({ name }) {
    return name === "SecurityError" ? "certificate" : "unable";
  }
}

function show(next) {
  state = next;
  for (const part of form.querySelectorAll("[data-push]")) part.hidden = !part.dataset.push.split(" ").includes(state);
}

async function subscribe() {
  const { pushManager } = await navigator.serviceWorker.ready;
  note("subscribed");
  return pushManager.subscribe({ userVisibleOnly: true, applicationServerKey: form.dataset.key });
}

async function turnOn(event) {
  const button = event.currentTarget;
  event.preventDefault();
  if (state === "busy" && !form.elements.address.value) return;
  // Safari asks only in direct answer to a tap.
  if ((await Notification.requestPermission()) !== "granted") return show(obstacle() ?? "off");
  show("busy");
  const late = new Promise((resolve) => setTimeout(resolve, SUBSCRIBE_MS));
  const subscription = await Promise.race([subscribe().catch(() => null), late]);
  if (!subscription) return show("failed");
  form.elements.address.value = JSON.stringify(subscription);
  form.requestSubmit(button);
}

if (form) {
  note("suggested");
  form.querySelector("[name=act][value=on]").addEventListener("click", turnOn);
  findState().then(show);
}

if (tip) {
  const isSelfSigned = /\.local$|^[\d.]+$|:/.test(location.hostname); // the names of Lichen's own listener
  tip.hidden = isNoted("suggested") || isSelfSigned || ![null, "home-screen"].includes(obstacle());
  tip.querySelector("button").addEventListener("click", () => {
    note("suggested");
    tip.remove();
  });
}
