// For scripts that send a form themselves. If the peer answers by asking whether to publish, the
// browser sends the form once more, and so shows that question as a page.

// If the response `page` is that question, sends the form as if by `button`, and returns true.
export function showsQuestion(page, form, button) {
  if (!page.getElementById("consent")) return false;
  const field = Object.assign(document.createElement("input"), {
    type: "hidden",
  });
  if (button) form.append(Object.assign(field, { name: button.name, value: button.value }));
  form.submit();
  field.remove();
  return true;
}
