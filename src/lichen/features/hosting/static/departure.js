// For new_address.html, when a host has changed its address. Each address has its own storage in the browser.
// So the form with data-when-sent goes on to the new one only once the outbox is empty and the peer has the
// drafts. A form with data-outbox-of is shown if that other member has items in this browser. Without this
// module, a button goes on.

import { stopKeeping } from "./kept_store.js";
import { owner, ownersWithItems, sentDrafts, watch } from "./outbox_store.js";
import { RETRY_MS } from "./reach.js";
import { fetchKey } from "./sealed.js";

let hasLeft = false;

// Fetches the key until it arrives, if the owner has items. This page brings no key, and none is stored just
// after a change of user.
async function findKey() {
  if ((await ownersWithItems()).has(owner) && !(await fetchKey())) setTimeout(findKey, RETRY_MS);
}

function hasDrafts() {
  try {
    return Object.keys(localStorage).some((key) => /^(draft|private) /.test(key) && key.includes(owner));
  } catch {
    return false; // the storage is forbidden
  }
}

async function saveChatDrafts() {
  if (!owner || !hasDrafts() || !(await fetchKey())) return;
  const { catchUp } = await import("./chat_drafts.js"); // it needs a running peer
  await catchUp(await sentDrafts());
}

const saving = saveChatDrafts().catch(() => null);
findKey();
stopKeeping(owner).catch(() => null); // a sign-out at the new address would not reach these pages
watch(async () => {
  await saving;
  document.querySelector("[data-drafts-of]").hidden = !hasDrafts();
  const owners = await ownersWithItems();
  const otherMembersForms = [...document.querySelectorAll("[data-outbox-of]")];
  for (const form of otherMembersForms) form.hidden = !owners.has(form.dataset.outboxOf);
  document.querySelector("[data-sends-first]").hidden = !owners.has(owner);
  if (hasLeft || hasDrafts() || owners.has(owner) || otherMembersForms.some((form) => !form.hidden)) return;
  hasLeft = true;
  document.querySelector("form[data-when-sent]")?.submit();
});
