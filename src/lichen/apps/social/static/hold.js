// Counts down the time to undo a post, then shows its outcome. The peer signs the post in any case.
//
// The form with data-hold="waiting" has the remaining seconds in data-left. The outcome replaces the form, or
// the whole page if the form has data-alone.

const TICK_MS = 200;
const ASK_MS = 1000;
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

// Returns the element that shows the outcome, or "" if the response has none. Returns null while the post is
// pending, or if the peer does not answer.
async function fetchOutcome(form) {
  const html = await fetch(`${form.action}?stay`, { cache: "no-store" })
    .then((response) => response.text())
    .catch(() => "");
  if (!html) return null;
  const outcome = new DOMParser().parseFromString(html, "text/html").querySelector("[data-hold]");
  return outcome?.dataset.hold === "waiting" ? null : (outcome ?? ""); // nothing, once the session has ended
}

async function countDown(form) {
  const total_ms = form.dataset.left * 1000;
  const due = performance.now() + total_ms;
  let isSent = false;
  form.addEventListener("submit", () => (isSent = true));
  for (let left_ms = total_ms; left_ms > 0; left_ms = due - performance.now()) {
    form.querySelector("text").textContent = Math.ceil(left_ms / 1000);
    form.querySelector(".left").style.strokeDashoffset = 100 - (100 * left_ms) / total_ms;
    await pause(TICK_MS);
  }
  form.querySelector("text").textContent = 0;
  let outcome;
  while ((outcome = await fetchOutcome(form)) === null) await pause(ASK_MS);
  if (isSent) return;
  if ("alone" in form.dataset) location.replace(form.action);
  else form.replaceWith(outcome);
}

document.querySelectorAll("[data-hold=waiting]").forEach(countDown);

// A page restored by the Back button may show an expired countdown.
const isBack = performance.getEntriesByType("navigation")[0]?.type === "back_forward";
async function renew() {
  for (const form of document.querySelectorAll("[data-hold=waiting]")) {
    delete form.dataset.alone;
    const outcome = await fetchOutcome(form);
    if (outcome !== null) form.replaceWith(outcome);
  }
}
addEventListener("pageshow", ({ persisted }) => (persisted || isBack) && renew());
