// Continues when the owner has decided on the computer. Without this module a link does.

import { unlessLeaving } from "./navigation.js";

const WAITING = 202;

setInterval(async () => {
  const response = await fetch(location.href, { method: "HEAD" }).catch(() => null);
  if (response?.ok && response.status !== WAITING) unlessLeaving(() => location.reload());
}, 1000);
