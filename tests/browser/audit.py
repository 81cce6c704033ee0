"""Audit the open page: axe finds no violation, nothing is too wide, and no fold has a raw marker.

A page is loaded once and checked by all rules, first wide and light, then narrow and dark. In the
full test run, the contrasts of the other two combinations are checked too, and each text is
measured separately.
"""

from pathlib import Path

import axe_playwright_python
from playwright.sync_api import Page
from sizes import IS_FULL, sized

from windows import NARROW, WIDE

AXE = (Path(axe_playwright_python.__file__).parent / "axe.min.js").read_text("utf-8")
SHARE_CONTRASTS = Path(__file__).with_name("contrasts.js").read_text("utf-8")
DEFINE_AXE = f"void (window.loadAxe = function () {{ {AXE}\n}})"
"""As a script for each new document, axe is sent and compiled once for a window."""
RUN_AXE = """async (rules) => {
  // A button under the mouse is still changing its colour after the light was changed.
  for (const each of document.getAnimations()) if (each instanceof CSSTransition) each.finish();
  const only = rules ? { runOnly: { type: "rule", values: rules } } : {};
  // Axe judges no contrast of a covered text, and this transparent box covers a whole list.
  const covers = document.querySelectorAll(".fresh-line");
  for (const cover of covers) cover.style.blockSize = 0;
  const result = await axe.run(
    document, { resultTypes: ["violations"], selectors: false, ...only });
  for (const cover of covers) cover.style.blockSize = "";
  return {
    violations: result.violations.map(
      ({ id, nodes }) => `${id}: ${nodes.slice(0, 3).map((node) => node.html.slice(0, 200))}`),
    contrasts: result.passes.find(({ id }) => id === "color-contrast")?.nodes.length ?? 0,
    paints: result.paints ?? [],
  };
}"""
NARROWEST = {"width": 305, "height": 640}
"""A phone 360 pixels wide, zoomed in by a sixth."""
ZOOMED = {"width": 320, "height": 225}
"""A window of 1280 by 900 pixels at 400 %."""
TOO_WIDE = """() => document.documentElement.scrollWidth <= innerWidth ? [] :
  [...document.querySelectorAll("body *")]
    .filter((element) => element.getBoundingClientRect().right > innerWidth + 1)
    .map((element) => element.outerHTML.slice(0, 200)).slice(0, 5)
    .concat([`${document.documentElement.scrollWidth} > ${innerWidth}`])"""
NATIVE_MARKERS = """() => [...document.querySelectorAll("summary")]
  .filter((summary) => {
    const { display, listStyleType } = getComputedStyle(summary);
    return display.includes("list-item") && listStyleType !== "none";
  })
  .map((summary) => summary.outerHTML.slice(0, 200))"""
"""The summaries before which the browser draws its own triangle."""

_passed_paints: set[str] = set()


def load_axe(page: Page) -> None:
    """Inject axe into the open document."""
    if not page.evaluate("Boolean(window.loadAxe)"):
        page.add_init_script(DEFINE_AXE)
        page.evaluate(DEFINE_AXE)
    page.evaluate("void loadAxe()")
    if not IS_FULL:
        page.evaluate(SHARE_CONTRASTS, "\n".join(_passed_paints))


def audit_page(page: Page) -> None:
    """Audit the open page in every theme and width."""
    if not page.evaluate("Boolean(window.axe?.run)"):
        load_axe(page)
    assert (markers := page.evaluate(NATIVE_MARKERS)) == [], (page.url, markers)
    for size, main_light in ((WIDE, "light"), (NARROW, "dark")):
        page.set_viewport_size(size)
        assert (too_wide := page.evaluate(TOO_WIDE)) == [], (page.url, size, too_wide)
        for light in sized((main_light,), ("light", "dark")):
            page.emulate_media(color_scheme=light, reduced_motion="reduce")
            # The other rules do not depend on the theme.
            report = page.evaluate(RUN_AXE, None if light == main_light else ["color-contrast"])
            assert report["violations"] == [], (page.url, size, light, report["violations"])
            assert report["contrasts"] or report["paints"], "the contrasts were not looked at"
            _passed_paints.update(report["paints"])
    for size in (NARROWEST, ZOOMED):
        page.set_viewport_size(size)
        assert (too_wide := page.evaluate(TOO_WIDE)) == [], (page.url, size, too_wide)
    page.set_viewport_size(WIDE)
