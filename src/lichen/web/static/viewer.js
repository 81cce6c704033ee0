// Shows the pictures (a.photo) of a text large, one at a time, in the dialog of web/viewer.html. Without this
// module each links to its file.

const SWIPE_PX = 50;

let dialog = null;
let links = [];
let index = 0;
let loading = null;
let touch = null;

function show(wantedIndex) {
  index = (wantedIndex + links.length) % links.length;
  const { src, alt } = links[index].querySelector("img");
  // A new element, so that the previous picture does not stand in while this one loads.
  const picture = Object.assign(new Image(), { src, alt });
  // The preview stands in until the whole picture has come, and stays if that fails.
  const whole = Object.assign(new Image(), { alt });
  whole.addEventListener("load", () => picture.replaceWith(whole));
  loading?.removeAttribute("src"); // on a slow line, a skipped picture would delay this one
  loading = whole;
  whole.src = links[index].href;
  const frame = dialog.querySelector("[data-frame]");
  frame.replaceChildren(picture);
  frame.classList.toggle("tall", links[index].parentElement.matches(".tall"));
  frame.scrollTop = 0;
  dialog.querySelector("[data-caption]").textContent = alt;
  dialog.querySelector("[data-number]").textContent = links.length > 1 ? `${index + 1} / ${links.length}` : "";
  dialog.querySelector("a").href = whole.src;
}

// Moves to the picture on the right (1) or left (-1).
const turn = (step) => show(index + (document.dir === "rtl" ? -step : step));

function build() {
  const viewer = document.importNode(document.querySelector("[data-viewer]").content.firstElementChild, true);
  viewer.addEventListener("click", ({ target }) => {
    const button = target.closest("[data-step]");
    if (button) show(index + Number(button.dataset.step));
    else if (target.closest("[data-close]") || target.matches("[data-frame]")) viewer.close();
  });
  viewer.addEventListener("keydown", ({ key, altKey }) => {
    const step = { ArrowLeft: -1, ArrowRight: 1 }[key];
    if (step && !altKey) turn(step);
  });
  // With two fingers, or after zooming in, a move is not a swipe.
  viewer.addEventListener(
    "touchstart",
    ({ touches }) => (touch = touches.length === 1 && visualViewport.scale < 1.05 ? touches[0] : null),
    { passive: true },
  );
  viewer.addEventListener("touchend", ({ changedTouches: [end] }) => {
    const across = touch ? touch.clientX - end.clientX : 0;
    if (Math.abs(across) > SWIPE_PX && Math.abs(across) > Math.abs(touch.clientY - end.clientY))
      turn(Math.sign(across));
  });
  viewer.addEventListener("close", () => {
    viewer.remove();
    links[index].focus({ preventScroll: true });
  });
  return viewer;
}

document.addEventListener("click", (event) => {
  const link = event.target.closest("a.photo");
  if (!link || event.ctrlKey || event.metaKey || event.shiftKey) return;
  links = [...(link.closest(".voice") ?? link.parentElement).querySelectorAll("a.photo")];
  dialog = build();
  for (const button of dialog.querySelectorAll("[data-step]")) button.hidden = links.length < 2;
  show(links.indexOf(link));
  document.body.appendChild(dialog).showModal();
  dialog.querySelector("[data-close]").focus();
  event.preventDefault();
});
