// Refuses before its upload a file that the peer would refuse after it.
//
// `limits` is the dataset of an element with the attributes of the macro `limits` in web/files.html.
// Files are told apart by their first bytes, as in feed/media_types.py.

const PICTURE = /^(\xff\xd8\xff|\x89PNG|GIF8|.{8}WEBP|.{4}ftypavi[fs]|BM.{4}\0{4}|II[*+]\0|MM\0[*+])/s;
const HEIC = /^.{4}ftyp(hei[cxms]|hev[cx]|m[is]f1)/s;
const FIRST_BYTES = 12;

// Fills the {placeholders} of a translated text.
export function fill(text, values) {
  return text.replace(/\{(\w+)\}/g, (_all, name) => values[name].toLocaleString(document.documentElement.lang));
}

// Returns why a file cannot be sent, or "". `ready` is the promise of its shrunk version.
export async function refusalOf(file, ready, limits) {
  const bytes = await file
    .slice(0, FIRST_BYTES)
    .arrayBuffer()
    .catch(() => null);
  if (!bytes) return limits.unreadable;
  const firstBytes = String.fromCharCode(...new Uint8Array(bytes));
  if (HEIC.test(firstBytes) && limits.noHeic) return limits.noHeic;
  if (HEIC.test(firstBytes) || PICTURE.test(firstBytes)) return sizeRefusal(await ready, limits.pictureMost, limits);
  return limits.noPicture ?? sizeRefusal(file, limits.most, limits);
}

// Rounds like node/attachments/refusals.py, so that the two sizes never look equal.
function sizeRefusal({ name, size, type }, most, limits) {
  if (size <= Number(most)) return "";
  const values = { name, size: Math.ceil(size / 1e5) / 10, most: Math.floor(most / 1e5) / 10 };
  const advice = limits[`${type.split("/")[0]}Advice`] ?? limits.advice;
  return `${fill(limits.tooLarge, values)} ${advice}`;
}
