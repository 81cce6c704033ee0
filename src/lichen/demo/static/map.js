// Keeps the demo's map (#tour in map.html) up to date, and sends its forms without leaving the page. Without
// this module, each button loads the page again.

import { formData } from "../compat.js";
import { ask, probe } from "../reach.js";

const tour = document.getElementById("tour");
let isLoading = false;
let isStale = false;

// Changes nodes in place, so that the focus, typed text and a click that has begun are not lost.
function update(node, renewed) {
  if (node.isEqualNode(renewed)) return;
  if (!(node instanceof Element) || node.nodeName !== renewed.nodeName) return node.replaceWith(renewed);
  for (const name of node.getAttributeNames()) if (!renewed.hasAttribute(name)) node.removeAttribute(name);
  for (const { name, value } of renewed.attributes) {
    if (node.getAttribute(name) !== value) node.setAttribute(name, value);
  }
  const children = [...renewed.childNodes];
  while (node.childNodes.length > children.length) node.lastChild.remove();
  children.forEach((child, index) =>
    node.childNodes[index] ? update(node.childNodes[index], child) : node.append(child),
  );
}

function show(html) {
  const renewed = new DOMParser().parseFromString(html, "text/html").getElementById(tour.id);
  const focused = document.activeElement;
  if (renewed) update(tour, renewed);
  if (!focused.isConnected) document.getElementById("play").focus({ preventScroll: true });
}

// One request at a time, so that an older answer never replaces a newer one.
async function reload() {
  isStale = true;
  if (isLoading) return;
  isLoading = true;
  while (isStale) {
    isStale = false;
    const response = await ask(`${location.pathname}${location.search}&live`, { headers: { accept: "text/html" } });
    if (response?.ok) show(await response.text());
  }
  isLoading = false;
}

// The bare address leads to the scene that was shown last, which another tab may change.
history.replaceState(null, "", document.getElementById("map").action);

tour.addEventListener("answer", ({ detail }) => {
  if (isLoading || detail.version !== tour.dataset.version) reload();
});

tour.addEventListener("submit", async (event) => {
  const { target: form, submitter } = event;
  if (submitter?.formTarget) return;
  event.preventDefault();
  const body = new URLSearchParams(formData(form, submitter));
  body.set("live", "");
  const response = await ask(form.action, { method: "POST", body, redirect: "manual" });
  if (!response) probe();
  else if (response.type === "opaqueredirect") reload();
  else location.reload(); // the page says why, such as that the session has ended
});

tour.addEventListener("click", (event) => {
  const { target } = event;
  if (target.matches(".tour-link > path")) target.parentNode.querySelector("button").click();
  const face = target.closest(".tour-face");
  if (!face || event.ctrlKey || event.metaKey || event.shiftKey) return;
  event.preventDefault();
  history.replaceState(null, "", face.getAttribute("href"));
  reload();
});
