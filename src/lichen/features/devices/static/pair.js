// Continues when the owner has decided on the computer. Without this module a link does.

const WAITING = 202;

setInterval(async () => {
  const response = await fetch(location.href, { method: "HEAD" }).catch(() => null);
  if (response?.ok && response.status !== WAITING) location.reload();
}, 1000);
