// Stands in for the memoizer of axe, which searches a list of all earlier arguments at each call,
// and so takes quadratic time in the number of elements. Like that one, it ignores undeclared
// arguments, and axe clears it after each run.
(compute) => {
  const results = new Map();
  const depth = Math.max(compute.length - 1, 0);

  function memoized(...given) {
    let level = results;
    for (let at = 0; at < depth; at++) {
      if (!level.has(given[at])) level.set(given[at], new Map());
      level = level.get(given[at]);
    }
    const key = compute.length ? given[depth] : null;
    if (!level.has(key)) level.set(key, compute.apply(this, given));
    return level.get(key);
  }

  memoized.clear = () => results.clear();
  axe._memoizedFns.push(memoized);
  return memoized;
}
