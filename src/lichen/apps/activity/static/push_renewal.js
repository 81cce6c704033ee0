// Keeps the browser's subscription equal to the one that the peer has for this session.
//
// Only the peer knows whether the signed-in person wants notifications. If they do and the
// subscription is lost, a page makes a new one. Where it cannot, Home has a notice with a button.
//
// That notice is the template #push-notice, whose parts with data-push are shown while busy or after a
// failure.

import { timeout } from "../compat.js";
import { ask } from "../reach.js";
import { isAt, obstacle, pushManager, subscribe, unsubscribe } from "./push_subscription.js";

const PATH = "/activity/subscription";
const SETTINGS_PATH = "/activity/settings";
const ANSWER_MS = 45_000; // the peer may wait 30 seconds for the push service

const template = document.getElementById("push-notice");
const notice = template && document.importNode(template.content.firstElementChild, true);
let peerRecord = null; // the peer's last answer: {address, key, needsTap}, or null if notifications are off
let hasFailed = false;
let isBusy = false;

async function request(path, fields) {
  const form = fields && { method: "POST", body: new URLSearchParams(fields) };
  const response = await ask(path, { ...form, signal: timeout(ANSWER_MS) });
  if (!response?.ok) throw new Error("The peer did not accept the request");
  return response;
}

// Runs `work` once, under a lock if possible: two tabs would end each other's new subscription. Where storage
// is forbidden, so are locks.
function inTurn(work) {
  let result = null;
  const once = () => (result ??= work());
  return navigator.locks?.request("push", once).catch(once) ?? once();
}

// Subscribes, and gives the subscription to the peer together with the further form `fields`.
async function renew(fields) {
  const subscription = await subscribe(peerRecord.key, { mayKeep: Boolean(peerRecord.address) });
  const response = await request(PATH, { ...fields, address: JSON.stringify(subscription) });
  peerRecord = await response.json();
}

async function isWorking() {
  if (!peerRecord.address || obstacle() === "denied") return false;
  if (obstacle()) return true; // a tab of Safari may share its session with the app on the home screen
  const manager = await pushManager();
  return isAt(await manager.getSubscription(), peerRecord.address);
}

// Subscribes or unsubscribes to match the peer's record. Returns false if that needs the user.
async function repair() {
  if (!peerRecord) {
    await unsubscribe().catch(() => null);
    return true;
  }
  if (await isWorking()) return true;
  if (hasFailed || peerRecord.needsTap || obstacle() || window.Notification?.permission !== "granted") return false;
  await renew();
  return true;
}

// Fetches and returns the peer's record. Shows the notice if the subscription cannot be repaired.
async function check() {
  peerRecord = await (await request(PATH)).json();
  hasFailed = !(await repair().catch(() => false));
  if (hasFailed) template?.after(notice);
  else notice?.remove();
  return peerRecord;
}

function show(state) {
  isBusy = state === "busy";
  for (const part of notice.querySelectorAll("[data-push]")) part.hidden = part.dataset.push !== state;
}

async function turnOn() {
  if (isBusy) return;
  // Safari asks only in direct answer to a tap.
  const isAllowed = !obstacle() && (await window.Notification?.requestPermission()) === "granted";
  if (obstacle()) location.assign(SETTINGS_PATH); // it says what to do
  if (!isAllowed) return;
  show("busy");
  await inTurn(() => renew({ tapped: "" }));
  show("");
  notice.remove();
}

async function turnOff() {
  await request(SETTINGS_PATH, { act: "off" });
  await inTurn(check);
}

const checkInTurn = () => inTurn(check).catch(() => null); // the page says when the peer does not answer

notice?.querySelector("[data-on]").addEventListener("click", () => turnOn().catch(() => show("failed")));
notice?.querySelector("[data-off]").addEventListener("click", () => turnOff().catch(() => null));

// An app on the home screen can show one page for days. The form of the settings subscribes by itself.
if (!document.getElementById("push")) {
  document.addEventListener("visibilitychange", () => document.hidden || checkInTurn());
}

export const firstCheck = checkInTurn();
