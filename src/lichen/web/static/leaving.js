// Asks before the user leaves a page that holds something unsent.
//
// iOS never shows the browser's own question, so links and forms ask as well.

const reasons = new Set();
let hasAgreed = false;

// Asks until the returned function is called.
export function askBeforeLeaving() {
  const reason = Symbol();
  reasons.add(reason);
  hasAgreed = false;
  addEventListener("beforeunload", askAtUnload);
  addEventListener("click", askAtLink);
  addEventListener("submit", askAtForm);
  return () => {
    reasons.delete(reason);
    if (reasons.size) return;
    removeEventListener("beforeunload", askAtUnload);
    removeEventListener("click", askAtLink);
    removeEventListener("submit", askAtForm);
  };
}

function askAtUnload(event) {
  // The page of a session that has ended is hidden, and must go.
  if (!hasAgreed && !document.body.hidden) {
    event.preventDefault();
    event.returnValue = "unsent"; // Chrome needs it before version 119
  }
  hasAgreed = false;
}

function askAtLink(event) {
  const link = event.target.closest?.("a[href]:not([target], [download])");
  if (!link?.protocol.startsWith("http") || event.ctrlKey || event.metaKey || event.shiftKey) return;
  const staysOnPage = link.href.startsWith(`${location.href.split("#")[0]}#`);
  if (!staysOnPage) ask(event);
}

function askAtForm(event) {
  if (event.target.getAttribute("method") !== "dialog") ask(event);
}

function ask(event) {
  const question = document.querySelector("[data-leaving]")?.dataset.leaving;
  if (event.defaultPrevented || !question) return;
  hasAgreed = confirm(question);
  if (!hasAgreed) event.preventDefault();
}
