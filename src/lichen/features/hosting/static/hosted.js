// For the pages that extend a host's page.html. Fills in the phone's time zone, copies links and codes
// (data-copy-from), and keeps a waiting page up to date (data-seen, data-progress). Without this module, the
// host's zone applies, and a link does the reloading.

import { unlessLeaving } from "./navigation.js";

const RETRY_MS = 3000;
const ASK_MS = 1500;

for (const field of document.querySelectorAll("input[name=zone]")) {
  field.value = Intl.DateTimeFormat().resolvedOptions().timeZone ?? "";
}

for (const button of document.querySelectorAll("[data-copy-from]")) {
  const field = document.getElementById(button.dataset.copyFrom);
  button.addEventListener("click", async () => {
    if (await copy(field)) button.textContent = button.dataset.copied;
  });
  button.hidden = false;
}

// Browsers inside apps often refuse the clipboard. If both ways fail, the text stays selected.
async function copy(field) {
  try {
    await navigator.clipboard.writeText(field.value);
    return true;
  } catch {
    field.focus();
    field.setSelectionRange(0, field.value.length);
    return document.execCommand("copy");
  }
}

const reload = () => location.replace(location.href.split("#")[0]);

// Reloads the page once its version differs from `seen`, or the session has ended. The host holds a request
// to /wait/version until there is news. A path in data-ask answers at once, so it is asked with pauses.
async function reloadOnChange({ seen, ask }) {
  const url = ask ?? `/wait/version?${new URLSearchParams({ seen })}`;
  const response = await fetch(url).catch(() => null);
  const version = response?.ok ? await response.text().catch(() => seen) : seen;
  const pause = ask ? ASK_MS : 0;
  if (version !== seen || response?.status === 401) unlessLeaving(reload);
  else setTimeout(reloadOnChange, response?.ok ? pause : RETRY_MS, { seen, ask });
}

async function showProgress(element) {
  const progress = await fetch("/wait/progress", { cache: "no-store" })
    .then((response) => response.json())
    .catch(() => null);
  if (progress) {
    element.querySelector("progress").value = progress.value;
    element.querySelector("[data-text]").textContent = progress.text;
  }
  setTimeout(showProgress, ASK_MS, element);
}

document.querySelectorAll("[data-progress]").forEach(showProgress);

const waiting = document.querySelector("[data-seen]");
if (waiting) reloadOnChange(waiting.dataset);
