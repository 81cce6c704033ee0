// Suggestions for @people, #channels and :emoji in a textarea beside an element with data-suggests.
//
// The focus stays in the text. Enter and Tab insert the chosen suggestion. Once a name is begun, that
// is the first person. A channel or emoji must be chosen with an arrow key, because the text may be
// complete as it is, like ":-p". Only Tab, which neither sends nor breaks a line, takes the first emoji.
// Only the word at the caret goes to the peer, in the body of a request.

const WORD =
  /(?:^|[^\w/\\@#:&=[`])(@(?:[^\s@()[\]]{1,40}(?: [^\s@#:()[\]]{1,40}){0,2})?|#[^\s#@:]{1,30}|:[\p{L}\d_+-]{2,60})$/u;
const LOOKED_BACK = 130;

const make = (tag, members) => Object.assign(document.createElement(tag), members);
const list = make("ul", { id: "suggestions", className: "suggest" });
list.setAttribute("role", "listbox");

let field = null; // the textarea whose suggestions are requested or shown
let offered = [];
let chosen = -1;
let asking = null; // the request that is under way
let isAwaited = false; // Enter or Tab was pressed while the list was that of an earlier word

// Returns the element that announces a text area's suggestions. Falsy for an element that gets none.
const liveRegionOf = (textarea) =>
  textarea.matches?.("textarea") && textarea.parentElement.querySelector("[data-suggests]");

// Returns the @name, #channel or :emoji that ends at the caret. Falsy if there is none, or text is selected.
function wordIn({ value, selectionStart, selectionEnd }) {
  return selectionStart === selectionEnd && WORD.exec(value.slice(0, selectionStart).slice(-LOOKED_BACK))?.[1];
}

const isName = (typed) => /^@./.test(typed || "");
const isEmoji = (typed) => /^:/.test(typed || "");

function close() {
  asking?.abort();
  isAwaited = false;
  if (!field) return;
  list.remove();
  for (const name of ["aria-controls", "aria-activedescendant"]) field.removeAttribute(name);
  liveRegionOf(field).textContent = "";
  [field, offered, chosen] = [null, [], -1];
}

async function suggestFor(textarea) {
  const typed = wordIn(textarea);
  if (!typed) return close();
  asking?.abort();
  const { signal } = (asking = new AbortController());
  field = textarea;
  isAwaited = false;
  choose(-1);
  const people = [...document.querySelectorAll("main a[href^='/'][href*='/people/']")].map(
    ({ pathname }) => pathname.split("/people/")[1]?.split("/")[0],
  );
  const body = new URLSearchParams({ typed, present: [...new Set(people)].join(" ") });
  if (field.closest(".chat")) body.set("chat", location.pathname);
  const suggestions = await fetch("/suggest", { method: "POST", body, signal })
    .then((response) => (response.ok ? response.json() : []))
    .catch(() => []);
  if (signal.aborted) return;
  asking = null;
  if (!suggestions.length) return close();
  show(suggestions);
  if (isAwaited) insert(Math.max(chosen, 0));
}

function show(suggestions) {
  const liveRegion = liveRegionOf(field);
  const chosenText = offered[chosen]?.text;
  offered = suggestions;
  list.replaceChildren(...suggestions.map(optionOf));
  list.setAttribute("aria-label", liveRegion.dataset.suggests);
  list.style.setProperty("--below-caret", `${belowCaret()}px`);
  field.after(list);
  field.setAttribute("aria-controls", list.id);
  choose(
    Math.max(
      suggestions.findIndex(({ text }) => text === chosenText),
      isName(wordIn(field)) ? 0 : -1,
    ),
  );
  list.firstChild.scrollIntoView({ block: "nearest" });
  const announcement = liveRegion.dataset.offers.replace("{n}", suggestions.length);
  if (liveRegion.textContent !== announcement) liveRegion.textContent = announcement;
}

function optionOf({ label, hint, image }, position) {
  const option = make("li", { id: `suggestion-${position}`, onclick: () => insert(position) });
  option.setAttribute("role", "option");
  if (image) option.append(make("img", { className: "ava s", src: image, alt: "" }));
  option.append(make("bdi", { textContent: label }), " ", make("bdi", { className: "hint", textContent: hint }));
  return option;
}

// Returns the offset in pixels of the line below the caret. A textarea does not expose its caret's position,
// but a copy of the text before the caret ends at that height.
function belowCaret() {
  const copy = make("div", { textContent: field.value.slice(0, field.selectionStart) });
  const { fontFamily, fontSize, lineHeight, padding } = getComputedStyle(field);
  Object.assign(copy.style, {
    fontFamily,
    fontSize,
    lineHeight,
    padding,
    position: "absolute",
    whiteSpace: "pre-wrap",
    overflowWrap: "break-word",
    inlineSize: `${field.clientWidth}px`,
  });
  field.after(copy);
  const height = copy.offsetHeight;
  copy.remove();
  return field.offsetTop + Math.min(height - field.scrollTop, field.offsetHeight);
}

// Highlights the suggestion at a position, or none for -1.
function choose(position) {
  chosen = position;
  [...list.children].forEach((option, index) => option.setAttribute("aria-selected", index === position));
  if (position < 0) return field.removeAttribute("aria-activedescendant");
  field.setAttribute("aria-activedescendant", list.children[position].id);
  list.children[position].scrollIntoView({ block: "nearest" });
}

function insert(position) {
  const plain = field.closest(".chat") && offered[position].plain;
  const [textarea, typed, end, insertion] = [
    field,
    wordIn(field),
    field.selectionEnd,
    `${plain || offered[position].text} `,
  ];
  close();
  if (!typed) return;
  textarea.setSelectionRange(end - typed.length, textarea.value[end] === " " ? end + 1 : end);
  // Only this method preserves the browser's undo history.
  if (document.execCommand("insertText", false, insertion)) return;
  textarea.setRangeText(insertion, textarea.selectionStart, textarea.selectionEnd, "end");
  textarea.dispatchEvent(new Event("input", { bubbles: true }));
}

function handleKey(event) {
  // Key code 229 is a key that an input method is handling.
  if (event.target !== field || event.isComposing || event.keyCode === 229) return;
  const { key } = event;
  const isOurs = offered.length && !(event.shiftKey || event.ctrlKey || event.altKey || event.metaKey);
  const completes = isOurs && (key === "Enter" || key === "Tab");
  const takesFirst = completes && (isName(wordIn(field)) || (key === "Tab" && isEmoji(wordIn(field))));
  if (isOurs && key === "ArrowDown") choose((chosen + 1) % offered.length);
  else if (isOurs && key === "ArrowUp") choose((chosen > 0 ? chosen : offered.length) - 1);
  else if (completes && chosen >= 0) insert(chosen);
  else if (takesFirst && !asking) insert(0);
  else if (takesFirst && !isAwaited) isAwaited = true;
  else return /^(Escape|Arrow|Home|End|Page)/.test(key) && close();
  event.preventDefault();
}

list.addEventListener("mousedown", (event) => event.preventDefault()); // the text keeps the focus
document.addEventListener(
  "focusin",
  ({ target }) => liveRegionOf(target) && target.setAttribute("aria-autocomplete", "list"),
);
document.addEventListener(
  "input",
  ({ target }) => liveRegionOf(target) && target === document.activeElement && suggestFor(target),
);
document.addEventListener("keydown", handleKey);
document.addEventListener("focusout", close);
document.addEventListener("click", close);
