// Loads the page that was asked for, once the peer has caught up.

document.getElementById("catch-up").addEventListener("answer", ({ detail }) => {
  if (detail === null) location.reload();
});
