"""Generated avatars: a lichen drawn from each key, to tell people apart at a glance.

A *face* here is that drawing of a person's public key. ``program/pages/files.py`` serves it as an
SVG file. It is a visual aid and proves nothing: an attacker can search for keys that look alike.

Each major trait comes from one byte of the key, so two keys differ in ways that can be described:
the leafy gold one with nine lobes. The first byte selects one of the ``FORMS``. A hash of the key
adds small irregularities, through ``Canvas.wobble``. A palette has three colours: ``thallus`` for
the lichen's body, ``inner`` for its interior, and ``mark`` for its fruit. Index 0 of a colour is
its lightness. Lengths are units of a box of 100 x 100, whose centre is (50, 50).

A key must have the same face in every version, and tests compare known drawings. So no number here
may change, nor the order of the forms, nor that of the calls of ``wobble``.

Nothing is ever marked with two or three dots: they would look like the face of an animal.
"""

import math
from functools import lru_cache

import msgspec

from lichen.web.faces.colours import PALETTES, Palette, mix, shade
from lichen.web.faces.shapes import Canvas, Wobble, cell, closed, patch, polar


class Traits(msgspec.Struct, frozen=True):
    """The traits that a key's bytes select, besides the form."""

    palette: Palette
    lobes: int
    """From 5 to 10. Some forms draw a few more."""
    turn: float
    """The rotation of the whole drawing, in radians."""
    fruit: int
    """From 0 to 3: which marks are added. Each form has its own; 0 is the plainest."""
    parts: int
    """From 0 to 3: how many cells ``_map`` draws, and how many cups ``_cup`` draws."""

    @property
    def step(self) -> float:
        """Return the angle from one lobe to the next."""
        return math.tau / self.lobes


def _leaf(canvas: Canvas, traits: Traits) -> None:
    """Draw three whorls of lobes. The fruit is one dot, a dot on each lobe, or five dots."""
    thallus = traits.palette.thallus
    inner = traits.palette.inner
    mark = traits.palette.mark
    lobes = traits.lobes
    turn = traits.turn
    rim = traits.palette.rim
    canvas.storey(lobes, 44, turn, fill=thallus, edge=rim, width=1.8)
    offset_turn = turn + traits.step / 2
    middle = mix(thallus, inner, 0.42)
    canvas.storey(lobes, 31, offset_turn, fill=middle, edge=mix(rim, inner, 0.5), width=1.6)
    canvas.storey(max(5, lobes - 2), 18.5, turn, fill=inner, edge=shade(inner, -0.12), width=1.4)
    if traits.fruit == 1:
        canvas.disc(50, 50, 6.5, mark)
    elif traits.fruit == 2:
        for i in range(lobes):
            canvas.disc(*polar(36, turn + i * traits.step), 3.6, mark)
    elif traits.fruit == 3:
        for i in range(5):
            canvas.disc(*polar(10, turn + i * math.tau / 5), 3, mark)


def _ring(canvas: Canvas, traits: Traits) -> None:
    """Draw a ring of lobes around a patch. The fruit is a smaller patch in the centre."""
    thallus = traits.palette.thallus
    inner = traits.palette.inner
    mark = traits.palette.mark
    lobes = traits.lobes
    turn = traits.turn
    rim = traits.palette.rim
    fruit = traits.fruit
    canvas.storey(lobes + 3, 44.5, turn, fill=thallus, edge=rim, width=1.8)
    canvas.storey(lobes + 3, 37, turn + 0.3, fill=mix(thallus, mark, 0.5), edge=rim, width=1.2)
    canvas.fill(
        patch(25, canvas.wobble, bumps=lobes, depth=0.16, turn=turn), inner, shade(inner, -0.1)
    )
    if fruit:
        middle = patch(5 + fruit * 3.2, canvas.wobble, bumps=5, depth=0.14, turn=turn)
        canvas.fill(middle, thallus if fruit > 1 else mark)


def _map(canvas: Canvas, traits: Traits) -> None:
    """Draw a crust that is cracked into cells. The fruit colours every few cells."""
    thallus = traits.palette.thallus
    inner = traits.palette.inner
    mark = traits.palette.mark
    turn = traits.turn
    fruit = traits.fruit
    wobble = canvas.wobble
    edge = shade(inner, 0.22 if inner[0] < 0.45 else -0.08)
    canvas.fill(patch(46.5, wobble, bumps=traits.lobes + 4, depth=0.06, turn=turn), inner, edge)
    count = 8 + traits.parts * 2
    # The centres of the cells lie on a spiral like the seeds of a sunflower, which fills the disc
    # evenly. 2.399963 is the golden angle.
    seeds = [
        polar(
            40 * math.sqrt((i + 0.4 + wobble() * 0.12) / count),
            turn + i * 2.399963 + wobble() * 0.12,
        )
        for i in range(count)
    ]
    for i, seed in enumerate(seeds):
        is_marked = bool(fruit) and i % (fruit + 3) == 1
        colour = mark if is_marked else mix(thallus, mark, 0.1 + 0.1 * wobble())
        canvas.fill(closed(cell(seed, seeds, 41.5, 1.7)), colour)


def _branch(canvas: Canvas, traits: Traits) -> None:
    """Draw stems that each fork into two twigs. The fruit colours the tips or the centre."""
    thallus = traits.palette.thallus
    inner = traits.palette.inner
    mark = traits.palette.mark
    lobes = traits.lobes
    wobble = canvas.wobble
    edge = shade(inner, 0.22 if inner[0] < 0.45 else -0.10)
    canvas.fill(patch(46, wobble, bumps=lobes * 2, depth=0.055, turn=traits.turn), inner, edge)
    stems = twigs = tips = ""
    for i in range(lobes):
        stem_angle = traits.turn + i * traits.step + wobble() * 0.06
        bend = wobble() * 0.14
        fork = polar(21, stem_angle + bend)
        stems += f"M50 50L{fork[0]:.1f} {fork[1]:.1f}"
        for side in (-1, 1):
            tip_angle = stem_angle + bend + side * traits.step * 0.25
            joint = polar(31, stem_angle + bend + side * traits.step * 0.12)
            tip = polar(39.5 + wobble() * 2, tip_angle)
            twigs += f"M{fork[0]:.1f} {fork[1]:.1f}"
            twigs += f"Q{joint[0]:.1f} {joint[1]:.1f} {tip[0]:.1f} {tip[1]:.1f}"
            if traits.fruit > 1:
                tips += f"M{tip[0]:.1f} {tip[1]:.1f}h.01"  # with round ends, this line is a dot
    stem_width = 10.5 - lobes * 0.45
    canvas.stroke(stems, thallus, stem_width)
    canvas.stroke(twigs, thallus, stem_width * 0.78)
    if tips:
        canvas.stroke(tips, mark, stem_width * 1.05)
    canvas.disc(50, 50, 9, mark if traits.fruit % 2 else thallus)


def _cup(canvas: Canvas, traits: Traits) -> None:
    """Draw a whorl with one large cup, or four to six small ones and the fruit between them."""
    thallus = traits.palette.thallus
    inner = traits.palette.inner
    mark = traits.palette.mark
    rim = traits.palette.rim
    canvas.storey(traits.lobes + 4, 44.5, traits.turn, fill=thallus, edge=rim, width=1.8)
    cups = (1, 4, 5, 6)[traits.parts]
    if cups == 1:
        canvas.disc(50, 50, 24, inner, edge=mark, width=6)
        canvas.disc(50, 50, 9, thallus)
        return
    distance = {4: 19, 5: 21, 6: 23}[cups]
    radius = {4: 10, 5: 8.8, 6: 8}[cups]
    for i in range(cups):
        x, y = polar(distance, traits.turn + i * math.tau / cups)
        canvas.disc(x, y, radius * (1 + canvas.wobble() * 0.08), inner, edge=mark, width=3.6)
    if traits.fruit:
        canvas.disc(50, 50, 5.5, mark)


def _script(canvas: Canvas, traits: Traits) -> None:
    """Draw dark curved strokes on a pale crust, like writing. The fruit is a central dot."""
    thallus = traits.palette.thallus
    inner = traits.palette.inner
    mark = traits.palette.mark
    lobes = traits.lobes
    turn = traits.turn
    wobble = canvas.wobble
    # The lighter of the two colours is the ground.
    ground, ink = (thallus, inner) if thallus[0] > inner[0] else (inner, thallus)
    canvas.fill(
        patch(46, wobble, bumps=lobes + 3, depth=0.09, turn=turn), ground, shade(ground, -0.17)
    )
    pale = mix(ground, (0.98, 0.01, ground[2]), 0.35)
    canvas.fill(patch(35, wobble, bumps=lobes + 3, depth=0.08, turn=turn + 0.2), pale)
    strokes = ""
    for i in range(lobes):
        angle = turn + i * traits.step
        start = polar(10 + wobble() * 2, angle + 0.5)
        control1 = polar(20, angle + (-0.35 + wobble() * 0.3))
        control2 = polar(26, angle + (0.45 + wobble() * 0.3))
        end = polar(37 + wobble() * 3, angle + 0.05)
        strokes += f"M{start[0]:.1f} {start[1]:.1f}C{control1[0]:.1f} {control1[1]:.1f} "
        strokes += f"{control2[0]:.1f} {control2[1]:.1f} {end[0]:.1f} {end[1]:.1f}"
    canvas.stroke(strokes, shade(ink, -0.06), 9 - lobes * 0.4)
    if traits.fruit:
        can_be_seen = abs(mark[0] - ground[0]) > 0.14
        canvas.disc(50, 50, 3.5 + traits.fruit * 1.6, mark if can_be_seen else ink)


FORMS = (_leaf, _ring, _map, _branch, _cup, _script)


FACES_MAX = 1024
"""Faces in the cache: about 5 MB."""


def style_of(key: bytes) -> tuple[int, int]:
    """Return the indexes in ``FORMS`` and in ``PALETTES`` of a key's face."""
    return key[0] % len(FORMS), key[1] % len(PALETTES)


@lru_cache(FACES_MAX)
def face_svg(key: bytes) -> str:
    """Draw the face of a 32-byte key, as SVG elements in a box of 100 x 100 units."""
    if len(key) != 32:
        raise ValueError("a key has 32 bytes")
    form, palette = style_of(key)
    traits = Traits(
        palette=PALETTES[palette],
        lobes=5 + key[2] % 6,
        turn=key[3] / 256 * math.tau,
        fruit=key[6] % 4,
        parts=key[7] % 4,
    )
    canvas = Canvas(
        wobble=Wobble(key),
        notch=(0.0, 0.0, 0.10, 0.17)[key[4] % 4],
        fullness=1.0 + key[5] / 255 * 0.35,
    )
    FORMS[form](canvas, traits)
    return canvas.markup()
