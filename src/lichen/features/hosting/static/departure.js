// Goes on to the new address once the outbox is empty and the peer has the drafts, since each address
// has its own storage. Without this module, a button does it.

import { stopKeeping } from "./kept_store.js";
import { owner, ownersWithItems, sentDrafts, watch } from "./outbox_store.js";
import { RETRY_MS } from "./reach.js";
import { fetchKey } from "./sealed.js";

let hasLeft = false;

// This page brings no key, and none is stored just after a change of user.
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
  const others = [...document.querySelectorAll("[data-outbox-of]")];
  for (const each of others) each.hidden = !owners.has(each.dataset.outboxOf);
  document.querySelector("[data-sends-first]").hidden = !owners.has(owner);
  if (hasLeft || hasDrafts() || owners.has(owner) || others.some((each) => !each.hidden)) return;
  hasLeft = true;
  document.querySelector("form[data-when-sent]")?.submit();
});
