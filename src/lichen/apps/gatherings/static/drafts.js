// Saves the input of a gathering's form in the browser until it is published or discarded.
//
// A draft holds the edited fields of form[data-gathering], and the token (the field "once") of the form that
// last showed it. The page that follows publishing has that token in its URL as "saved", and removes the
// draft.

const PREFIX = "gathering ";

function restoreAndSave(form) {
  const key = `${PREFIX}${form.dataset.gathering} ${location.pathname}`;
  const notice = form.querySelector("[data-restored]");
  let typed = JSON.parse(localStorage.getItem(key))?.typed ?? {};
  const save = () => localStorage.setItem(key, JSON.stringify({ once: form.elements.once.value, typed }));

  for (const [name, value] of Object.entries(typed)) {
    if (form.elements[name].value !== value) notice.hidden = false;
    form.elements[name].value = value;
  }
  form.addEventListener("input", ({ target }) => {
    if (target.matches("[type=file], [type=checkbox]")) return;
    typed[target.name] = target.value;
    save();
  });
  form.addEventListener("submit", save);
  form.addEventListener("reset", () => {
    typed = {};
    localStorage.removeItem(key);
    notice.hidden = true;
    form.elements.title.focus();
    setTimeout(() => form.dispatchEvent(new Event("renewed", { bubbles: true }))); // once it is reset
  });
}

function removeDraft(once) {
  for (const [key, draft] of Object.entries(localStorage)) {
    if (key.startsWith(PREFIX) && JSON.parse(draft).once === once) localStorage.removeItem(key);
  }
}

try {
  const form = document.querySelector("form[data-gathering]");
  if (form) restoreAndSave(form);
  else removeDraft(new URLSearchParams(location.search).get("saved"));
} catch {
  // The browser's storage is disabled; the form works without it.
}
