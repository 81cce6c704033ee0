// Scales an ordinary JPEG to the size that the peer would give it, so that less is uploaded.
//
// The peer still scales and strips whatever arrives, so the original is always a correct result.
// It is returned on any failure, and for what a canvas would spoil: other formats, which may be
// animated or transparent.

const SIDE_PIXELS_MAX = 1600; // as PICTURE_PIXELS_MAX in the peer's scaler
const LONG_RATIO_MIN = 2.5; // this and the next two have the same names there
const LONG_PIXELS_MAX = 32_000;
const LONG_AREA_MAX = 25_000_000;
const PIXELS_MAX = 65_000_000; // a quarter of this fills the largest canvas of iOS
const BYTES_WANTED = 550_000; // a long picture may have more, by its area
const QUALITIES = [0.85, 0.75, 0.65]; // tried in turn, until the result is as small as wanted
const PATIENCE_MS = 30_000;
const SEGMENTS_MAX = 500;
const FRAME_MARKERS = [0xffc0, 0xffc1, 0xffc2];

// A JPEG that is stored turned and mirrored. Upright, it has 2 by 3 grey squares of 8 pixels.
const SAMPLE = [
  "/9j/4AAQSkZJRgABAQAAAQABAAD/4QAiRXhpZgAATU0AKgAAAAgAAQESAAMAAAABAAcAAAAAAAD/2wBDAAMCAgMCAgMDAwMEAwMEBQgF",
  "BQQEBQoHBwYIDAoMDAsKCwsNDhIQDQ4RDgsLEBYQERMUFRUVDA8XGBYUGBIUFRT/wAALCAAQABgBAREA/8QAFQABAQAAAAAAAAAAAAAA",
  "AAAACAn/xAAUEAEAAAAAAAAAAAAAAAAAAAAA/9oACAEBAAA/AHqFQVKgBSFT/9k=",
].join("");
const SAMPLE_GREYS = [
  [20, 60],
  [100, 140],
  [180, 220],
];
const SQUARE_PIXELS = 8;
const GREY_TOLERANCE = 12;

let lastShrink = Promise.resolve(); // one at a time: a decoded photo takes 50 MB or more

// Returns the file to send. Never rejects.
export function shrinkPhoto(file) {
  if (file.size <= BYTES_WANTED) return Promise.resolve(file);
  const giveUp = () => new Promise((resolve) => setTimeout(resolve, PATIENCE_MS, file));
  lastShrink = lastShrink.then(() => Promise.race([shrink(file), giveUp()])).catch(() => file);
  return lastShrink;
}

async function shrink(file) {
  if (!(await isOrdinaryJpeg(file)) || !(await drawsCorrectly())) return file;
  const shrunk = await redraw(file);
  return shrunk.size < file.size ? new File([shrunk], file.name, { type: shrunk.type }) : file;
}

// Returns whether a file is a JPEG that is neither CMYK nor huge. Reads only the headers, because decoding a
// huge picture could crash the page.
async function isOrdinaryJpeg(file) {
  const read = async (start) => new DataView(await file.slice(start, start + 10).arrayBuffer());
  if ((await read(0)).getUint16(0) !== 0xffd8) return false;
  let start = 2;
  for (let count = 0; count < SEGMENTS_MAX; count += 1) {
    const segment = await read(start);
    if (FRAME_MARKERS.includes(segment.getUint16(0))) {
      const height = segment.getUint16(5);
      const width = segment.getUint16(7);
      const isCmyk = segment.getUint8(9) === 4;
      return !isCmyk && width * height <= PIXELS_MAX;
    }
    start += 2 + segment.getUint16(2);
  }
  return false;
}

// Some browsers ignore a photo's orientation, and protection against fingerprinting silently
// replaces what a canvas holds. So a known picture takes the same way first.
async function drawsCorrectly() {
  const bytes = Uint8Array.from(atob(SAMPLE), (character) => character.charCodeAt(0));
  const canvas = await drawScaled(await redraw(new Blob([bytes], { type: "image/jpeg" })));
  const isGrey = (grey, column, row) =>
    pixelOf(canvas, (column + 0.5) * SQUARE_PIXELS, (row + 0.5) * SQUARE_PIXELS)
      .slice(0, 3)
      .every((value) => Math.abs(value - grey) <= GREY_TOLERANCE);
  return SAMPLE_GREYS.every((greys, row) => greys.every((grey, column) => isGrey(grey, column, row)));
}

const pixelOf = (canvas, x, y) => canvas.getContext("2d").getImageData(x, y, 1, 1).data;

// Returns a picture as a scaled JPEG, at the first of `QUALITIES` that is small enough, or else the last.
async function redraw(blob) {
  const canvas = await drawScaled(blob);
  try {
    // A browser that is short of memory draws nothing, without an error.
    const alpha = pixelOf(canvas, canvas.width - 1, canvas.height - 1)[3];
    if (!alpha) throw new Error("The picture was not drawn.");
    const bytesWanted = BYTES_WANTED * Math.max((canvas.width * canvas.height) / SIDE_PIXELS_MAX ** 2, 1);
    let result;
    for (const quality of QUALITIES) {
      result = await new Promise((resolve) => canvas.toBlob(resolve, "image/jpeg", quality));
      if (result.size <= bytesWanted) break;
    }
    return result;
  } finally {
    release(canvas);
  }
}

// Returns the factor by which to scale a picture. Panoramas and long screenshots stay wide enough to read.
function scaleOf(width, height) {
  const short = Math.min(width, height);
  const long = Math.max(width, height);
  if (long <= short * LONG_RATIO_MIN) return SIDE_PIXELS_MAX / long;
  return Math.min(SIDE_PIXELS_MAX / short, LONG_PIXELS_MAX / long, Math.sqrt(LONG_AREA_MAX / (short * long)));
}

// Returns a canvas with the scaled picture. Each step at most halves it: with larger steps Firefox skips
// pixels, and edges get jagged.
async function drawScaled(blob) {
  let picture = await createImageBitmap(blob);
  const { width, height } = picture;
  const finalScale = Math.min(scaleOf(width, height), 1);
  let scale = 1;
  do {
    scale = Math.max(scale / 2, finalScale);
    picture = moveToCanvas(picture, Math.round(width * scale), Math.round(height * scale));
  } while (scale > finalScale);
  return picture;
}

function moveToCanvas(picture, width, height) {
  try {
    const canvas = Object.assign(document.createElement("canvas"), { width, height });
    const context = canvas.getContext("2d");
    context.imageSmoothingQuality = "high";
    context.drawImage(picture, 0, 0, width, height);
    return canvas;
  } finally {
    release(picture);
  }
}

// Frees a bitmap or canvas at once. Safari frees this memory late, and limits it for all canvases together.
function release(picture) {
  if (picture instanceof ImageBitmap) picture.close();
  else Object.assign(picture, { width: 0, height: 0 });
}
