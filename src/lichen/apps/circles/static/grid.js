// Asks before the page is left with an answer in the grid that is not saved.

let isSaving = false;

addEventListener("submit", ({ target, defaultPrevented }) => (isSaving ||= target.id === "answer" && !defaultPrevented));
addEventListener("change", () => (isSaving = false));
addEventListener("beforeunload", (event) => {
  if (!isSaving && document.querySelector(".grid-own :checked:not([checked])")) event.preventDefault();
});
