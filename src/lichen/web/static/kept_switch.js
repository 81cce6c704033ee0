// The switch #keeping of web/kept.html, which turns kept pages on and off. On the offline page it works
// without the peer. A part with data-when is shown in the states that it lists: off, busy, on, behind (turned
// on, but not up to date) or unable.

import { readIndex, startKeeping, stopKeeping } from "./kept_store.js";
import { ownerOfCopy } from "./offline_copy.js";
import { owner as pageOwner } from "./outbox_store.js";

const section = document.getElementById("keeping");
let state = null;

function show(newState) {
  state = newState;
  section.hidden = false;
  for (const part of section.querySelectorAll("[data-when]")) {
    part.hidden = !part.dataset.when.split(" ").includes(state);
  }
}

// Returns whose pages are to be kept. Falsy if there is no service worker to show them, or no owner is known.
async function findOwner() {
  if (!pageOwner) return ownerOfCopy();
  await (
    await import("./device.js")
  ).settled;
  return (await navigator.serviceWorker.getRegistration()) && pageOwner;
}

async function renew() {
  if (!pageOwner) return show("behind");
  show("busy");
  const isComplete = await (await import("./kept_renewal.js")).renewKept();
  if (state === "busy") show(isComplete ? "on" : "behind");
}

async function toggle(owner) {
  if (state === "off") return startKeeping(owner).then(renew);
  await stopKeeping(owner);
  show("off");
}

async function begin() {
  const owner = await findOwner();
  if (!owner) return show("unable");
  section.querySelector("button").addEventListener("click", () => toggle(owner).catch(() => show("unable")));
  const index = await readIndex(owner);
  if (!index) show("off");
  else if (pageOwner) await renew();
  else show(index.pages["/"] ? "on" : "behind");
}

begin().catch(() => show("unable"));
