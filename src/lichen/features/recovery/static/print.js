// Shows the button with data-print, which opens the browser's dialog for printing.

const button = document.querySelector("[data-print]");
button.hidden = false;
button.addEventListener("click", () => print());
