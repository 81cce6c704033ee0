// Passes the link of an element with data-shared to another app, or copies it.

for (const box of document.querySelectorAll("[data-shared]")) {
  const [share, copy] = ["[data-share]", "[data-copied]"].map((name) => box.querySelector(name));
  const text = box.dataset.shared;
  const select = () => box.querySelector("input").select();
  share.hidden = !navigator.share;
  copy.hidden = !navigator.clipboard;
  // As text: browsers refuse an ssb: URL, and may add the page's title to any other.
  share.addEventListener("click", () => navigator.share({ text }).catch(select));
  copy.addEventListener("click", () =>
    navigator.clipboard.writeText(text).then(() => (copy.textContent = copy.dataset.copied), select),
  );
}
