// Shows each element with data-unsent while the outbox has items of the kind that it names:
//   own      those of the page's owner
//   locked   the same, if none of them can be decrypted
//   others   those of other people who have used this browser

import { resultOf, transact } from "./outbox_database.js";
import { owner, watch } from "./outbox_store.js";

watch(async (readable) => {
  const rows = await transact("readonly", ({ items }) => resultOf(items.getAll())).catch(() => []);
  const ownCount = rows.filter((row) => row.owner === owner).length;
  const counts = { own: ownCount, locked: readable.length ? 0 : ownCount, others: rows.length - ownCount };
  for (const element of document.querySelectorAll("[data-unsent]")) {
    const count = counts[element.dataset.unsent];
    element.hidden = count === 0;
    element.querySelector("[data-count]")?.replaceChildren(count);
  }
});
