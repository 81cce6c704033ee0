// What is typed in the form of a gathering is kept in this browser until it is published or discarded.
//
// A draft holds the fields that were typed in, and the word of the form that showed it last. The page
// that follows publishing has that word in its address.

const PREFIX = "gathering ";

function keep(form) {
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
  });
}

function forget(once) {
  for (const [key, draft] of Object.entries(localStorage)) {
    if (key.startsWith(PREFIX) && JSON.parse(draft).once === once) localStorage.removeItem(key);
  }
}

try {
  const form = document.querySelector("form[data-gathering]");
  if (form) keep(form);
  else forget(new URLSearchParams(location.search).get("saved"));
} catch {
  // The browser's storage is switched off; the form works without it.
}
