// Returns the words, controls and notices that are visible in `main`, each as a list of texts.
//
// Navigation, the content of closed folds and text for screen readers are left out. A word has a
// letter or a digit. A field shows its value or else its placeholder, and a menu its chosen option.
() => {
  const CONTROLS = "a[href], button, input, select, textarea, summary";
  const NOTICES = ".notice, .notice-line";
  const BOXES = "[type=checkbox], [type=radio], [type=file]";

  const isShown = (element) =>
    element.checkVisibility({ visibilityProperty: true }) && !element.closest("nav, .vh");
  // A box that is hidden from the eye is pressed through its label.
  const isShownControl = (control) =>
    isShown(control) || (control.checkVisibility() && [...(control.labels ?? [])].some(isShown));

  const textOf = (node) => {
    if (node instanceof Text) return node.data;
    if (!(node instanceof HTMLElement)) return "";
    const { display } = getComputedStyle(node);
    if (display !== "contents" && !isShown(node)) return "";
    if (node.matches("select")) return ` ${node.selectedOptions[0]?.text ?? ""} `;
    if (node.matches(BOXES)) return " ";
    if (node.matches("input, textarea")) return ` ${node.value || node.placeholder} `;
    const parts = node.matches("details:not([open])")
      ? node.querySelectorAll(":scope > summary")
      : node.childNodes;
    const text = [...parts].map(textOf).join("");
    return display === "inline" && !node.matches("br") ? text : ` ${text} `;
  };
  const wordsOf = (element) =>
    textOf(element)
      .split(/\s+/)
      .filter((word) => /[\p{L}\p{N}]/u.test(word));
  const labelOf = (element) =>
    wordsOf(element).join(" ") || element.ariaLabel || element.name || element.textContent.trim();

  const main = document.querySelector("main");
  return {
    words: wordsOf(main),
    controls: [...main.querySelectorAll(CONTROLS)].filter(isShownControl).map(labelOf),
    notices: [...main.querySelectorAll(NOTICES)].filter(isShown).map(labelOf),
  };
};
