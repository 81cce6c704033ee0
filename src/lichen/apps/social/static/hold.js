// Counts down the time to undo, then shows the outcome of the post. The peer signs it in any case.

const TICK_MS = 200;
const ASK_MS = 1000;
const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

// Returns the current state; null while the post is pending, or if the peer does not answer.
async function outcome(form) {
  const html = await fetch(`${form.action}?stay`, { cache: "no-store" })
    .then((response) => response.text())
    .catch(() => "");
  if (!html) return null;
  const state = new DOMParser().parseFromString(html, "text/html").querySelector("[data-hold]");
  return state?.dataset.hold === "waiting" ? null : (state ?? ""); // nothing, once the session has ended
}

async function follow(form) {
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
  let state;
  while ((state = await outcome(form)) === null) await pause(ASK_MS);
  if (isSent) return;
  if ("alone" in form.dataset) location.replace(form.action);
  else form.replaceWith(state);
}

document.querySelectorAll("[data-hold=waiting]").forEach(follow);

// A page restored by the Back button may show an expired countdown.
const isOld = performance.getEntriesByType("navigation")[0]?.type === "back_forward";
async function renew() {
  for (const form of document.querySelectorAll("[data-hold=waiting]")) {
    delete form.dataset.alone;
    const state = await outcome(form);
    if (state !== null) form.replaceWith(state);
  }
}
addEventListener("pageshow", ({ persisted }) => (persisted || isOld) && renew());
