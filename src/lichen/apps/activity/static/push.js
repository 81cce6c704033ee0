// The form #push that turns Web Push on for this device, and the suggestion #push-tip to do so.
//
// A part of the form with data-push is shown only in the states that it lists: on, off, busy, failed,
// certificate, or a result of `obstacle`.

import { submit } from "../compat.js";
import { isNoted, note } from "../device.js";
import { isAt, obstacle, pushManager, subscribe } from "./push_subscription.js";

const form = document.getElementById("push");
const tip = document.getElementById("push-tip");
let state = null;

async function findState() {
  if (obstacle()) return obstacle();
  try {
    const manager = await pushManager();
    const { firstCheck } = await import("./push_renewal.js");
    const address = (await firstCheck)?.address ?? form.dataset.address;
    if (address !== form.dataset.address) form.querySelector(".notice.warn")?.remove();
    return isAt(await manager.getSubscription(), address) ? "on" : "off";
  } catch ({ name }) {
    return name === "SecurityError" ? "certificate" : "unable";
  }
}

function show(newState) {
  state = newState;
  for (const part of form.querySelectorAll("[data-push]")) part.hidden = !part.dataset.push.split(" ").includes(state);
}

// Stops the first click, subscribes, and then presses the button again with the subscription in the form.
async function turnOn(event) {
  const button = event.currentTarget;
  if (form.elements.address.value) return; // the browser has subscribed, so the form is sent
  event.preventDefault();
  if (state === "busy") return;
  // Safari asks only in direct answer to a tap.
  if ((await window.Notification?.requestPermission()) !== "granted") return show(obstacle() ?? "off");
  show("busy");
  const subscription = await subscribe(form.dataset.key).catch(() => null);
  if (!subscription) return show("failed");
  form.elements.address.value = JSON.stringify(subscription);
  submit(form, button);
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
