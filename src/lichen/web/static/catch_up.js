// For catch_up_page.html. Loads the page that was asked for once the peer has caught up, which the watch of
// #catch-up reports as null.

import { unlessLeaving } from "./navigation.js";

document.getElementById("catch-up").addEventListener("answer", ({ detail }) => {
  if (detail === null) unlessLeaving(() => location.reload());
});
