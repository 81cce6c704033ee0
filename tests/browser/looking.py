"""Looking through the page that is open: axe finds nothing, nothing is wider than the window.

A page is loaded once and looked at wide and light, then narrow and dark, by all rules. At full size
the contrasts of the other two combinations are checked too.
"""

from pathlib import Path

import axe_playwright_python
from playwright.sync_api import Page
from sizes import sized
from windows import NARROW, WIDE

AXE = (Path(axe_playwright_python.__file__).parent / "axe.min.js").read_text("utf-8")
RUN_AXE = """async (rules) => {
  // A button under the mouse is still changing its colour after the light was changed.
  for (const each of document.getAnimations()) if (each instanceof CSSTransition) each.finish();
  const only = rules ? { runOnly: { type: "rule", values: rules } } : {};
  const result = await axe.run(document, { resultTypes: ["violations"], ...only });
  return {
    violations: result.violations.map(
      ({ id, nodes }) => `${id}: ${nodes.slice(0, 3).map((node) => node.html.slice(0, 200))}`),
    contrasts: result.passes.find(({ id }) => id === "color-contrast")?.nodes.length ?? 0,
  };
}"""
NARROWEST = {"width": 305, "height": 640}
"""A phone of 360 pixels whose reader has made everything a sixth larger."""
ZOOMED = {"width": 320, "height": 225}
"""A window of 1280 by 900 pixels at 400 %."""
TOO_WIDE = """() => document.documentElement.scrollWidth <= innerWidth ? [] :
  [...document.querySelectorAll("body *")]
    .filter((element) => element.getBoundingClientRect().right > innerWidth + 1)
    .map((element) => element.outerHTML.slice(0, 200)).slice(0, 5)
    .concat([`${document.documentElement.scrollWidth} > ${innerWidth}`])"""


def look_through(page: Page) -> None:
    """Look at the page that is open in every light and width."""
    if not page.evaluate("Boolean(window.axe?.run)"):
        page.evaluate(AXE)
    for size, main_light in ((WIDE, "light"), (NARROW, "dark")):
        page.set_viewport_size(size)
        assert page.evaluate(TOO_WIDE) == []
        for light in sized((main_light,), ("light", "dark")):
            page.emulate_media(color_scheme=light, reduced_motion="reduce")
            # What else there is to find does not depend on the light.
            found = page.evaluate(RUN_AXE, None if light == main_light else ["color-contrast"])
            assert found["violations"] == [], (page.url, size, light)
            assert found["contrasts"] > 0, "the contrasts were not looked at"
    for size in (NARROWEST, ZOOMED):
        page.set_viewport_size(size)
        assert page.evaluate(TOO_WIDE) == []
    page.set_viewport_size(WIDE)
