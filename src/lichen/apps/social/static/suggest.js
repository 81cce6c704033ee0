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

const voiceOf = (text) => text.matches?.("textarea") && text.parentElement.querySelector("[data-suggests]");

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
  voiceOf(field).textContent = "";
  [field, offered, chosen] = [null, [], -1];
}

async function ask(text) {
  const typed = wordIn(text);
  if (!typed) return close();
  asking?.abort();
  const { signal } = (asking = new AbortController());
  field = text;
  isAwaited = false;
  choose(-1);
  const people = [...document.querySelectorAll("main a[href^='/'][href*='/people/']")].map(
    ({ pathname }) => pathname.split("/people/")[1]?.split("/")[0],
  );
  const body = new URLSearchParams({ typed, present: [...new Set(people)].join(" ") });
  if (field.closest(".chat")) body.set("chat", location.pathname);
  const found = await fetch("/suggest", { method: "POST", body, signal })
    .then((response) => (response.ok ? response.json() : []))
    .catch(() => []);
  if (signal.aborted) return;
  asking = null;
  if (!found.length) return close();
  show(found);
  if (isAwaited) insert(Math.max(chosen, 0));
}

function show(found) {
  const voice = voiceOf(field);
  const before = offered[chosen]?.text;
  offered = found;
  list.replaceChildren(...found.map(optionOf));
  list.setAttribute("aria-label", voice.dataset.suggests);
  list.style.insetBlockStart = `${belowCaret()}px`;
  field.after(list);
  field.setAttribute("aria-controls", list.id);
  choose(
    Math.max(
      found.findIndex(({ text }) => text === before),
      isName(wordIn(field)) ? 0 : -1,
    ),
  );
  list.firstChild.scrollIntoView({ block: "nearest" });
  const told = voice.dataset.offers.replace("{n}", found.length);
  if (voice.textContent !== told) voice.textContent = told;
}

function optionOf({ label, hint, image }, number) {
  const option = make("li", { id: `suggestion-${number}`, onclick: () => insert(number) });
  option.setAttribute("role", "option");
  if (image) option.append(make("img", { className: "ava s", src: image, alt: "" }));
  option.append(make("bdi", { textContent: label }), " ", make("bdi", { className: "hint", textContent: hint }));
  return option;
}

// A textarea does not expose its caret position; a copy of the text before it ends at that height.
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

function choose(number) {
  chosen = number;
  [...list.children].forEach((option, each) => option.setAttribute("aria-selected", each === number));
  if (number < 0) return field.removeAttribute("aria-activedescendant");
  field.setAttribute("aria-activedescendant", list.children[number].id);
  list.children[number].scrollIntoView({ block: "nearest" });
}

function insert(number) {
  const plain = field.closest(".chat") && offered[number].plain;
  const [text, typed, end, words] = [field, wordIn(field), field.selectionEnd, `${plain || offered[number].text} `];
  close();
  if (!typed) return;
  text.setSelectionRange(end - typed.length, text.value[end] === " " ? end + 1 : end);
  // Only this method preserves the browser's undo history.
  if (document.execCommand("insertText", false, words)) return;
  text.setRangeText(words, text.selectionStart, text.selectionEnd, "end");
  text.dispatchEvent(new Event("input", { bubbles: true }));
}

function press(event) {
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
  ({ target }) => voiceOf(target) && target.setAttribute("aria-autocomplete", "list"),
);
document.addEventListener("input", ({ target }) => voiceOf(target) && target === document.activeElement && ask(target));
document.addEventListener("keydown", press);
document.addEventListener("focusout", close);
document.addEventListener("click", close);
