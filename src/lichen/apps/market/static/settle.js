// Keeps the cards (#own) of the plan for settling up from moving under a finger, since one tap on them enters
// a payment.

import { markMoved } from "../steady.js";

const SCROLL_KEY = "scroll of the plan";
const ownCards = document.getElementById("own");
let height = ownCards.offsetHeight;

// A new bill can add a card above the one that is aimed at, or take one away.
new MutationObserver(() => {
  if (ownCards.offsetHeight !== height) markMoved(ownCards);
  height = ownCards.offsetHeight;
}).observe(ownCards, { childList: true });

// The answer to a tap is a new page, which would begin at the top.
try {
  const top = Number(sessionStorage.getItem(SCROLL_KEY));
  sessionStorage.removeItem(SCROLL_KEY);
  if (top && new URLSearchParams(location.search).has("since")) scrollTo({ top, behavior: "instant" });
  ownCards.addEventListener("submit", () => sessionStorage.setItem(SCROLL_KEY, scrollY));
} catch {
  // The storage is forbidden.
}
