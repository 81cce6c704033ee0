// Keeps elements with data-steady, on which one tap publishes something, from moving under a finger.
//
// Such an element renews itself. If the page changes around it while it is in use, the page scrolls
// along. If it does move, it ignores the tap that was aimed at its old place.

const IN_USE_MS = 15_000;
const REACTION_MS = 400;
const SLACK_PX = 8;

const movedAt = new WeakMap();
const topOf = (element) => element.getBoundingClientRect().top;
let lastUse = null;

for (const name of ["pointermove", "pointerdown", "keydown", "focusin"]) {
  addEventListener(
    name,
    ({ target, timeStamp }) => (lastUse = { element: target.closest?.("[data-steady]"), timeStamp }),
    { passive: true },
  );
}

// Returns the element that was just touched or pointed at, or null.
export function steadyInUse() {
  return lastUse?.element?.isConnected && performance.now() - lastUse.timeStamp < IN_USE_MS ? lastUse.element : null;
}

// Makes an element ignore taps for a moment.
export const markMoved = (element) => movedAt.set(element, performance.now());

// Runs `change`, which alters the page, and scrolls so that the steady element in use stays where it was.
export function keepSteady(change, scroller = document.scrollingElement) {
  const tops = new Map([...document.querySelectorAll("[data-steady]")].map((element) => [element, topOf(element)]));
  change();
  const usedElement = steadyInUse();
  if (usedElement) scroller.scrollTop += topOf(usedElement) - tops.get(usedElement);
  for (const [element, top] of tops) if (Math.abs(topOf(element) - top) > SLACK_PX) markMoved(element);
}

addEventListener("click", (event) => {
  const isByPointer = event.detail > 0;
  if (isByPointer && event.timeStamp - movedAt.get(event.target.closest("[data-steady]")) < REACTION_MS)
    event.preventDefault();
});
