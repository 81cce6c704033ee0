// Reloads the page on which a new device waits, once the owner has decided about it on the computer. Until
// then the page has the status 202. Without this module a link reloads it.

import { unlessLeaving } from "./navigation.js";

const WAITING = 202;

setInterval(async () => {
  const response = await fetch(location.href, { method: "HEAD" }).catch(() => null);
  if (response?.ok && response.status !== WAITING) unlessLeaving(() => location.reload());
}, 1000);
