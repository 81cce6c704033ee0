// The oldest supported browsers, and what they lack according to MDN's data.

const data = require("@mdn/browser-compat-data");

const FLOOR = { safari_ios: 15.4, chrome_android: 100, firefox: 100 };

/** Return the first version of a browser that has a feature, at least in part. */
function firstVersion(feature, browser, prefixes = []) {
  const versions = [feature.__compat.support[browser]]
    .flat()
    .filter((each) => !each.flags && !each.alternative_name && (!each.prefix || prefixes.includes(each.prefix)))
    .filter((each) => !(parseFloat(each.version_removed) <= FLOOR[browser]))
    .map((each) => parseFloat(String(each.version_added).replace("≤", "")) || Infinity);
  return Math.min(...versions);
}

/** Return the browsers that may lack a feature although they have all of `tested`. */
function lacking(feature, { tested = [], prefixes } = {}) {
  if (!feature?.__compat) return [];
  const oldest = (browser) => Math.max(FLOOR[browser], ...tested.map((each) => firstVersion(each, browser)));
  return Object.keys(FLOOR)
    .filter((browser) => firstVersion(feature, browser, prefixes) > oldest(browser))
    .map((browser) => `${data.browsers[browser].name} ${FLOOR[browser]}`);
}

/** Return the complaint about a feature, or "" if every supported browser has it. */
function complaint(name, feature, options) {
  const browsers = lacking(feature, options);
  return browsers.length ? `${name} is missing in ${browsers.join(", ")}` : "";
}

module.exports = { complaint, data, lacking };
