"""Presents figures as Markdown tables and as a chart."""

import json
import pathlib
from typing import NamedTuple


class Figure(NamedTuple):
    """A row of a table. Its floor is the worst acceptable ratio, or value if only Zebu was measured."""

    name: str
    zebu: float
    apache: float | None = None
    ratio: float | None = None
    more_is_better: bool = False
    floor: float | None = None

    def misses_floor(self) -> bool:
        value = self.zebu if self.ratio is None else self.ratio
        return self.floor is not None and (value < self.floor if self.more_is_better else value > self.floor)

    def row(self) -> str:
        values = [rounded(value) for value in (self.zebu, self.apache, self.ratio) if value is not None]
        floor = f"{'≥' if self.more_is_better else '≤'} {rounded(self.floor)}" if self.floor else ""
        return f"| {self.name} | {' | '.join(values)} | {floor}{', missed' if self.misses_floor() else ''} |"


def rounded(value: float) -> str:
    """Three significant digits, or two below 1."""
    return f"{float(f'{value:.{2 if value < 1 else 3}g}'):,.10g}"


def tables(figures: list[Figure]) -> str:
    paired = [figure.row() for figure in figures if figure.ratio is not None]
    alone = [figure.row() for figure in figures if figure.ratio is None]
    parts = {
        "| | Zebu | Apache | Zebu ÷ Apache | Floor |\n|---|---:|---:|---:|---|": paired,
        "| | Zebu | Floor |\n|---|---:|---|": alone,
    }
    return "\n".join("\n".join([head, *rows, ""]) for head, rows in parts.items() if rows)


def chart(figures: list[Figure]) -> str:
    """An SVG with a bar for each ratio. Its colours can be read on white and on black."""
    left, width, step = 330, 300, 22
    shapes, y = [], 0
    for more, title in ((True, "Speed: more is better"), (False, "Cost: less is better")):
        bars = [(one.name, one.ratio) for one in figures if one.ratio is not None and one.more_is_better == more]
        if not bars:
            continue

        unit = width / max(1, *(ratio for _, ratio in bars))
        y += step
        shapes.append(f'<text x="{left - 10}" y="{y}" text-anchor="end" font-weight="bold">{title}</text>')
        shapes.append(f'<text x="{left + unit:.0f}" y="{y}" text-anchor="middle">Apache</text>')
        line = f'<path d="M{left + unit:.0f} {y + 5}v{len(bars) * step + 2}" stroke="#777" stroke-width="2"/>'
        for name, ratio in bars:
            y += step
            # A ratio has no unit.
            shapes.append(f'<text x="{left - 10}" y="{y}" text-anchor="end">{name.split(" (")[0]}</text>')
            shapes.append(f'<rect x="{left}" y="{y - 12}" width="{ratio * unit:.0f}" height="14" fill="#4da3e8"/>')
            shapes.append(f'<text x="{left + max(1, ratio) * unit + 8:.0f}" y="{y}">{rounded(ratio)} ×</text>')
        shapes.append(line)
        y += step // 2

    size = f'width="700" height="{y}" viewBox="0 0 700 {y}"'
    head = f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="14" fill="#777">'
    return "\n".join([head, "<title>Zebu compared with Apache ZooKeeper</title>", *shapes, "</svg>\n"])


def save(folder: pathlib.Path, part: str, figures: list[Figure]) -> None:
    """Replaces the figures of one part, and writes the tables and the chart of all parts measured so far."""
    folder.mkdir(parents=True, exist_ok=True)
    store = folder / "figures.json"
    parts = json.loads(store.read_text()) if store.exists() else {}
    # Programs that read this file may know a floor by its old name.
    parts[part] = [{**figure._asdict(), "target": figure.floor} for figure in figures]
    store.write_text(json.dumps(parts, indent=2))

    everything = [Figure(*map(fields.get, Figure._fields)) for rows in parts.values() for fields in rows]
    (folder / "tables.md").write_text(tables(everything), encoding="utf-8")
    (folder / "benchmarks.svg").write_text(chart(everything), encoding="utf-8")
