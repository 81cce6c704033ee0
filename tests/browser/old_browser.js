// Removes from a page what tests/frontend/missing.js lists, and what cannot be deleted by its name.

({ globals, members, properties }) => {
  for (const [type, member] of members) {
    for (const holder of [window[type], window[type]?.prototype]) if (holder) Reflect.deleteProperty(holder, member);
  }
  for (const name of globals) Reflect.deleteProperty(window, name);

  window.FormData = new Proxy(FormData, { construct: (Type, [form]) => new Type(form) });
  const { supports } = CSS;
  CSS.supports = (...asked) => !properties.includes(asked[0]) && supports(...asked);
  addEventListener("beforetoggle", (event) => event.target.hasAttribute("popover") && event.preventDefault(), true);
};
