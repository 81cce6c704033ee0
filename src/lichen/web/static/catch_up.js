// Loads the page that was asked for, once the peer has caught up.

import { unlessLeaving } from "./navigation.js";

document.getElementById("catch-up").addEventListener("answer", ({ detail }) => {
  if (detail === null) unlessLeaving(() => location.reload());
});
