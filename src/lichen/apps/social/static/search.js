// Shows the results of search.html while the query is typed. Without this module Enter shows them.
//
// The results are what follows the search form. The element with data-searches tells screen readers their
// number.

const liveRegion = document.querySelector("[data-searches]");
const formIn = (page) => page.querySelector("main form[role=search]");
const form = formIn(document);
const field = form.elements.q;
const path = form.getAttribute("action");
let isAsking = false;
let shownQuery = null; // the query as the peer completed it

// Replaces the siblings after `old` with those after `renewed`, or removes them if there is no `renewed`.
function replaceAfter(old, renewed) {
  while (old.nextSibling) old.nextSibling.remove();
  while (renewed?.nextSibling) old.parentNode.append(renewed.nextSibling);
}

// A complete id, an expired session or an offline peer shows no results; Enter explains.
async function search(q) {
  const html = await fetch(path, { method: "POST", body: new URLSearchParams({ q }), redirect: "manual" })
    .then((response) => response.text())
    .catch(() => "");
  const renewed = formIn(new DOMParser().parseFromString(html, "text/html"));
  // An unfinished query must not interrupt a screen reader.
  for (const alert of renewed?.parentNode.querySelectorAll("[role=alert]") ?? []) alert.removeAttribute("role");
  shownQuery = renewed?.elements.q.value;
  replaceAfter(form, renewed);
  if (renewed) replaceAfter(field.parentNode, renewed.elements.q.parentNode);
  const count = form.parentNode.querySelectorAll("section .list > li, section > .row > .chip").length;
  liveRegion.textContent = shownQuery ? liveRegion.dataset.searches.replace("{n}", count) : "";
}

// One request at a time, however fast somebody types.
field.addEventListener("input", async () => {
  if (isAsking) return;
  isAsking = true;
  for (let sentQuery = null; sentQuery !== field.value;) await search((sentQuery = field.value));
  isAsking = false;
});

// Going back from a result shows the results again.
form.parentNode.addEventListener("click", ({ target }) => {
  if (shownQuery && target.closest("a"))
    history.replaceState(null, "", `${path}?${new URLSearchParams({ q: shownQuery })}`);
});
