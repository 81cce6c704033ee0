// Fills in the phone's time zone, and reloads a waiting page when it is out of date.
// Without this module, the host's zone applies, and a link reloads.

const RETRY_MS = 3000;

for (const field of document.querySelectorAll("input[name=zone]")) {
  field.value = Intl.DateTimeFormat().resolvedOptions().timeZone ?? "";
}

async function follow(seen) {
  const response = await fetch(`/wait/version?${new URLSearchParams({ seen })}`).catch(() => null);
  const version = response?.ok ? await response.text().catch(() => seen) : seen;
  if (version !== seen || response?.status === 401) location.replace(location.pathname + location.search);
  else setTimeout(follow, response?.ok ? 0 : RETRY_MS, seen);
}

const waiting = document.querySelector("[data-seen]");
if (waiting) follow(waiting.dataset.seen);
