// Filters the rows of #people by their data-words while a search is typed into #people-query. On the form of
// a profile, shows the picture that is chosen in #photo before it is sent.

import { typedSpellings } from "../search_keys.js";

const PREVIEW_PIXELS = 512;

// The server makes each row's data-words in the same way.
const inCapitals = (text) => text.toUpperCase().replace(/[^\p{L}\p{N} ]/gu, "");

function filter(query) {
  const spellingsByWord = query.value.split(/\s+/).map((typedWord) => typedSpellings(typedWord).map(inCapitals));
  const isFound = (key) =>
    spellingsByWord.every((wordSpellings) => wordSpellings.some((spelling) => key.includes(spelling)));
  const rows = [...document.querySelectorAll("#people [data-words]")];
  for (const row of rows) row.hidden = !isFound(row.dataset.words);
  document.getElementById("people-none").hidden = rows.some((row) => !row.hidden);
}

// The content security policy allows no blob: images, so the photo is drawn.
async function drawPreview(file) {
  const picture = await createImageBitmap(file);
  const canvas = document.createElement("canvas");
  const scale = PREVIEW_PIXELS / Math.max(picture.width, picture.height);
  canvas.width = Math.ceil(picture.width * scale);
  canvas.height = Math.ceil(picture.height * scale);
  canvas.className = "ava xl";
  canvas.getContext("2d").drawImage(picture, 0, 0, canvas.width, canvas.height);
  picture.close();
  return canvas;
}

const query = document.getElementById("people-query");
if (query) {
  query.addEventListener("input", () => filter(query));
  // The list is replaced when somebody joins.
  new MutationObserver(() => filter(query)).observe(query.closest("main"), { childList: true, subtree: true });
}

const photo = document.getElementById("photo");
if (photo) {
  const savedPicture = photo.previousElementSibling;
  photo.classList.add("vh");
  // file_field.js sends this once it has shrunk or refused the photo.
  photo.addEventListener("chosen", async () => {
    const preview = await drawPreview(photo.files[0]).catch(() => savedPicture);
    photo.previousElementSibling.replaceWith(preview);
    // If the browser cannot draw a file, the field shows its name.
    photo.classList.toggle("vh", preview !== savedPicture || !photo.files.length);
  });
}
