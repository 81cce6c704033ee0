// Search as you type. Without this module Enter shows them.

const voice = document.querySelector("[data-searches]");
const formIn = (page) => page.querySelector("main form[role=search]");
const form = formIn(document);
const field = form.elements.q;
const path = form.getAttribute("action");
let isAsking = false;
let shown = null; // the query as the peer completed it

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
  shown = renewed?.elements.q.value;
  replaceAfter(form, renewed);
  if (renewed) replaceAfter(field.parentNode, renewed.elements.q.parentNode);
  const count = form.parentNode.querySelectorAll("section .list > li, section > .row > .chip").length;
  voice.textContent = shown ? voice.dataset.searches.replace("{n}", count) : "";
}

// One request at a time, however fast somebody types.
field.addEventListener("input", async () => {
  if (isAsking) return;
  isAsking = true;
  for (let asked = null; asked !== field.value;) await search((asked = field.value));
  isAsking = false;
});

// Going back from a result shows the results again.
form.parentNode.addEventListener("click", ({ target }) => {
  if (shown && target.closest("a")) history.replaceState(null, "", `${path}?${new URLSearchParams({ q: shown })}`);
});
