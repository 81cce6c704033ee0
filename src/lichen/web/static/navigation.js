// Keeps a page that reloads by itself from overriding a link or form that the user has just used.
//
// A browser loads one page at a time, and the later request cancels the earlier one. The user's
// form would be lost, or its answer never shown. Often that very form is what changed the page.

// A page is not told when it stays after all, as for a download, so the wait must end by itself.
const ANSWER_MS = 10_000;

let departures = []; // the recent events of links and forms, including those that a script stopped

// Whether a click is on a link that loads another page in this tab.
export function isLinkAway(click) {
  const link = click.target.closest?.("a[href]:not([target], [download])");
  if (!link || click.ctrlKey || click.metaKey || click.shiftKey) return false;
  // A link in an SVG does not resolve its address, and `new URL` would throw on a malformed one.
  const resolved = Object.assign(document.createElement("a"), { href: link.getAttribute("href") });
  return resolved.protocol.startsWith("http") && !resolved.href.startsWith(`${location.href.split("#")[0]}#`);
}

// Whether a submitted form loads another page.
export const isFormAway = (submission) => submission.target.getAttribute("method") !== "dialog";

// Calls `navigate` at once, unless the user's own next page is on its way. In that case it is called
// only if this page is still open when that page is overdue.
export function unlessLeaving(navigate) {
  const pending = departures.filter((event) => !event.defaultPrevented && remainingMs(event) > 0);
  if (pending.length === 0) navigate();
  else setTimeout(unlessLeaving, Math.max(...pending.map(remainingMs)), navigate);
}

const remainingMs = (event) => event.timeStamp + ANSWER_MS - performance.now();

function remember(departure) {
  departures = [...departures.filter((event) => remainingMs(event) > 0), departure];
}

addEventListener("click", (click) => isLinkAway(click) && remember(click));
addEventListener("submit", (submission) => isFormAway(submission) && remember(submission));
addEventListener("pagehide", () => (departures = [])); // the Back button may show this page again
