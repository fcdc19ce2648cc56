"""Makes a font with some characters of Noto Sans SC. `cargo xtask font` runs it.

The package on npm has the font in about 100 files, because browsers load only those that a page needs. The characters
of each file are about equally common, and files with a higher number have more common ones.
"""

import argparse
import json
import re
import sys
from collections.abc import Iterator
from pathlib import Path

from fontTools.subset import Options, Subsetter
from fontTools.ttLib import TTFont
from fontTools.varLib.instancer import instantiateVariableFont

# Browsers make bold characters from these. A font with all weights would be nearly twice as large.
WEIGHT = 400


def parts(package: Path) -> Iterator[tuple[int, set[str]]]:
    """The number and the characters of each file, the most common characters first."""
    ranges = json.loads((package / "unicode.json").read_text())
    numbers = sorted((int(name.strip("[]")) for name in ranges if name.startswith("[")), reverse=True)
    for number in numbers:
        found = re.findall(r"U\+([0-9a-f]+)(?:-([0-9a-f]+))?", ranges[f"[{number}]"], re.IGNORECASE)
        yield number, {chr(code) for first, last in found for code in range(int(first, 16), int(last or first, 16) + 1)}


def is_simplified_chinese(character: str) -> bool:
    """Whether this is a character or punctuation mark of simplified Chinese."""
    in_range = any(first <= character <= last for first, last in ("\u3000\u303f", "\u4e00\u9fff", "\uff00\uffef"))
    return in_range and character.encode("gb2312", "ignore") != b""


def part_with(file: Path, characters: set[str]) -> TTFont:
    """A part of the font with only these characters, their outlines and widths."""
    font = TTFont(file)
    options = Options(layout_features=[], hinting=False, name_IDs=[0, 14])
    options.drop_tables += ["BASE", "GPOS", "GSUB", "HVAR", "STAT", "gasp", "vhea", "vmtx"]
    subsetter = Subsetter(options)
    subsetter.populate(text="".join(characters))
    subsetter.subset(font)
    return instantiateVariableFont(font, {"wght": WEIGHT})


def add(font: TTFont, part: TTFont) -> None:
    """Adds the characters of another part."""
    for glyph in part.getGlyphOrder():
        if glyph == ".notdef":
            continue
        if glyph in font["glyf"].glyphs:
            sys.exit(f"two parts of the font have a glyph {glyph}; adapt xtask/font/subset.py to this version")
        font["glyf"][glyph] = part["glyf"][glyph]
        font["hmtx"][glyph] = part["hmtx"][glyph]
    for table in font["cmap"].tables:
        if table.isUnicode():
            table.cmap.update(part.getBestCmap())


def main() -> None:
    """Writes the font and, if wanted, the list of its characters."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("package", type=Path, help="the folder of the npm package")
    parser.add_argument("font", type=Path, help="the woff2 file to write")
    parser.add_argument("characters", help="the characters that the font must have")
    parser.add_argument("--common", type=int, default=0, metavar="N", help="also add at least N common characters")
    parser.add_argument("--list", type=Path, metavar="FILE", help="write the font's characters to this file")
    options = parser.parse_args()

    wanted, font = set(options.characters), None
    common: set[str] = set()
    for number, characters in parts(options.package):
        if len(common) < options.common:
            common |= {character for character in characters if is_simplified_chinese(character)}
        if selected := characters & (wanted | common):
            part = part_with(options.package / f"files/noto-sans-sc-{number}-wght-normal.woff2", selected)
            if font:
                add(font, part)
            else:
                font = part
    covered = {chr(code) for code in font.getBestCmap()} if font else set()
    if missing := wanted - covered:
        sys.exit(f"Noto Sans SC doesn't have these characters: {''.join(sorted(missing))}")
    if font is None:
        sys.exit("give at least one character")
    # The names of the original are those of its thinnest weight.
    for number, name in {1: "Noto Sans SC", 2: "Regular", 4: "Noto Sans SC", 6: "NotoSansSC-Regular"}.items():
        font["name"].setName(name, number, 3, 1, 0x409)
    font.flavor = "woff2"
    font.save(options.font)
    if options.list:
        options.list.write_text("".join(sorted(covered)) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
