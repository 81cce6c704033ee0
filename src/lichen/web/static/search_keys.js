// What a filter ignores when it compares typed words with a text. text/search_keys.py explains the
// rules, and tests/text/test_search_keys.py checks that both files give the same spellings.

const ACCENTS = /[\u0300-\u0307]|\u0309|[\u030b-\u036f]|[\u0483-\u0487]/g;
const RARE_ACCENTS = /[\u1ab0-\u1aff]|[\u1dc0-\u1dff]|[\u20d0-\u20ff]|[\ufe20-\ufe2f]/g;
const HEBREW_VOWELS = /[\u0591-\u05bd]|\u05bf|[\u05c1-\u05c2\u05c4-\u05c5]|\u05c7/g;
const ARABIC_VOWELS = /[\u0610-\u061a\u064b-\u0652\u0656-\u065f]|\u0640|\u0670/g;
const QURAN_MARKS = /[\u06d6-\u06dc\u06df-\u06e4\u06e7-\u06e8\u06ea-\u06ed]/g;
const INVISIBLE = /\u00ad|\u061c|\u200d|\u200e|\u200f|\u2060|[\ufe00-\ufe0f]|\ufeff/g;
const IGNORED = [ACCENTS, RARE_ACCENTS, HEBREW_VOWELS, ARABIC_VOWELS, QURAN_MARKS, INVISIBLE].map((marks) => [
  marks,
  "",
]);
const KEPT_MARKS = /\u0308|\u030a|\u0335|[\u0653-\u0655]/g;
const VARIANTS = [
  [/æ/g, "ae"],
  [/œ/g, "oe"],
  [/ø/g, "o\u0308"],
  [/đ/g, "d\u0335"],
  [/ð/g, "d"],
  [/þ/g, "th"],
  [/ħ/g, "h"],
  [/ł/g, "l"],
  [/ŋ/g, "n"],
  [/ŧ/g, "t"],
  [/ς/g, "σ"],
  [/\u0671/g, "\u0627"],
  [/[\u0629\u06be\u06c1\u06c3\u06d5]/g, "\u0647"],
  [/[\u0649\u06cc\u06d2]/g, "\u064a"],
  [/\u06a9/g, "\u0643"],
  [/[\u02b9\u02bb-\u02bf\u2018-\u201b\u2032]/g, "'"],
  [/[\u00ab\u00bb\u201c-\u201f]/g, '"'],
  [/[\u2010\u2012-\u2015\u2212]/g, "-"],
  [/\p{Nd}/gu, digitValue],
];
const RESPELLINGS = [
  [/([aou])\u0308/g, "$1e"],
  [/a\u030a/g, "aa"],
  [/\u0335/g, "j"],
  [
    /(^|[^\u0653-\u0655\p{L}\p{N}_])(?!الله(?!\p{L}))[وف]?(?:[بك]?ال|لل)(?=[\u0621-\u064a][\u0653-\u0655]?\p{L})/gu,
    "$1",
  ],
  [/[\u0648\u064a]\u0654/g, "\u0621"],
  [/\u064a\u0621/g, "\u0621"],
];
const ELISION = /^(?:[cdjlmnst]|qu)'(?=[aeiouyh]\w)/;
const JOINER = /(\p{L})['-](?=\p{L})/gu;

// Unicode lists the digits of each script in a row, from zero to nine.
function digitValue(digit) {
  let value = 0;
  while (/\p{Nd}/u.test(String.fromCodePoint(digit.codePointAt(0) - value - 1))) value += 1;
  return value % 10;
}

const replaced = (text, rules) => rules.reduce((result, [pattern, usual]) => result.replace(pattern, usual), text);

// Returns the key of a text, followed by its second spelling if there is one.
function wholeSpellings(text) {
  const letters = replaced(text.replace(/\u00b4/g, "'").normalize("NFKD"), IGNORED);
  // The way through capitals turns ß into ss.
  const marked = replaced(letters.toLowerCase().toUpperCase().toLowerCase(), VARIANTS);
  return [...new Set([marked, replaced(marked, RESPELLINGS)])].map((spelling) => spelling.replace(KEPT_MARKS, ""));
}

const joined = (spelling) => spelling.replace(JOINER, "$1");

// Returns the key of a text, its second spelling if there is one, and its joined words: "wifi" for "Wi-Fi".
export function spellings(text) {
  const whole = wholeSpellings(text);
  const wholeWords = whole.join(" ").split(/\s+/);
  return [...whole, ...new Set(wholeWords.filter((wholeWord) => joined(wholeWord) !== wholeWord).map(joined))];
}

// Returns the spellings to look for. "l'école" also looks for "ecole".
export function typedSpellings(typed) {
  const whole = wholeSpellings(typed);
  return [...new Set([...whole, ...whole.map((spelling) => spelling.replace(ELISION, "")), ...whole.map(joined)])];
}
