// Keeps the map up to date, and sends its forms without leaving the page. Without this module, each
// button loads the page again.

import { formData } from "../compat.js";
import { ask, probe } from "../reach.js";

const tour = document.getElementById("tour");
let isLoading = false;
let isStale = false;

// Changes nodes in place, so that the focus, typed text and a click that has begun are not lost.
function update(node, wanted) {
  if (node.isEqualNode(wanted)) return;
  if (!(node instanceof Element) || node.nodeName !== wanted.nodeName) return node.replaceWith(wanted);
  for (const name of node.getAttributeNames()) if (!wanted.hasAttribute(name)) node.removeAttribute(name);
  for (const { name, value } of wanted.attributes) {
    if (node.getAttribute(name) !== value) node.setAttribute(name, value);
  }
  const children = [...wanted.childNodes];
  while (node.childNodes.length > children.length) node.lastChild.remove();
  children.forEach((child, at) => (node.childNodes[at] ? update(node.childNodes[at], child) : node.append(child)));
}

function show(html) {
  const wanted = new DOMParser().parseFromString(html, "text/html").getElementById(tour.id);
  const focused = document.activeElement;
  if (wanted) update(tour, wanted);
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
