// Shows each element with data-unsent while the outbox has items of that kind.

import { resultOf, transact } from "./outbox_database.js";
import { owner, watch } from "./outbox_store.js";

watch(async (readable) => {
  const rows = await transact("readonly", ({ items }) => resultOf(items.getAll())).catch(() => []);
  const own = rows.filter((row) => row.owner === owner).length;
  const counts = { own, locked: readable.length ? 0 : own, others: rows.length - own };
  for (const element of document.querySelectorAll("[data-unsent]")) {
    const count = counts[element.dataset.unsent];
    element.hidden = count === 0;
    element.querySelector("[data-count]")?.replaceChildren(count);
  }
});
