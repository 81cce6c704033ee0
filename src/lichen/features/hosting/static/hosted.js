// Fills in the phone's time zone, reloads a waiting page when it is out of date, and goes on to a
// new address. Without this module, the host's zone applies, and a link or a button does the rest.

const RETRY_MS = 3000;

for (const field of document.querySelectorAll("input[name=zone]")) {
  field.value = Intl.DateTimeFormat().resolvedOptions().timeZone ?? "";
}

document.querySelector("form[data-at-once]")?.submit();

async function follow(seen) {
  const response = await fetch(`/wait/version?${new URLSearchParams({ seen })}`).catch(() => null);
  const version = response?.ok ? await response.text().catch(() => seen) : seen;
  if (version !== seen || response?.status === 401) location.replace(location.href.split("#")[0]);
  else setTimeout(follow, response?.ok ? 0 : RETRY_MS, seen);
}

const waiting = document.querySelector("[data-seen]");
if (waiting) follow(waiting.dataset.seen);
