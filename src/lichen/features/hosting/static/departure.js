// Goes on to the new address once the outbox is empty, since each address has its own. Without this
// module, a button does it.

import { owner, ownersWithItems, watch } from "./outbox_store.js";

let hasLeft = false;

watch(async () => {
  const owners = await ownersWithItems();
  const others = [...document.querySelectorAll("[data-outbox-of]")];
  for (const each of others) each.hidden = !owners.has(each.dataset.outboxOf);
  document.querySelector("[data-sends-first]").hidden = !owners.has(owner);
  if (hasLeft || owners.has(owner) || others.some((each) => !each.hidden)) return;
  hasLeft = true;
  document.querySelector("form[data-when-sent]")?.submit();
});
