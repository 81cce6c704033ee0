// Goes on to the new address once the outbox is empty, since each address has its own. Without this
// module, a button does it.

import { owner, ownersWithItems, watch } from "./outbox_store.js";
import { RETRY_MS } from "./reach.js";
import { fetchKey } from "./sealed.js";

let hasLeft = false;

// This page brings no key, and none is stored just after a change of user.
async function findKey() {
  if ((await ownersWithItems()).has(owner) && !(await fetchKey())) setTimeout(findKey, RETRY_MS);
}

findKey();
watch(async () => {
  const owners = await ownersWithItems();
  const others = [...document.querySelectorAll("[data-outbox-of]")];
  for (const each of others) each.hidden = !owners.has(each.dataset.outboxOf);
  document.querySelector("[data-sends-first]").hidden = !owners.has(owner);
  if (hasLeft || owners.has(owner) || others.some((each) => !each.hidden)) return;
  hasLeft = true;
  document.querySelector("form[data-when-sent]")?.submit();
});
