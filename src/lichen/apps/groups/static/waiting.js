// Reloads the page of an invitation once its circle has arrived; the peer then redirects there.

const notice = document.getElementById("waiting");
notice.addEventListener("answer", ({ detail }) => {
  if (!detail.includes(notice.dataset.path)) location.reload();
});
// An answer may have come before this module ran.
document.dispatchEvent(new Event("inserted"));
