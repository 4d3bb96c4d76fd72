"""Draws perplexity over seconds as SVG."""

import math
from collections.abc import Mapping, Sequence

Curves = Mapping[str, Sequence[tuple[float, float]]]  # the seconds and perplexities of each tool

COLORS = ["#0072b2", "#d55e00", "#009e73", "#cc79a7"]
WIDTH, HEIGHT = 640, 280  # of a panel
LEFT, RIGHT, TOP, BOTTOM = 64, 520, 34, 234  # of its axes


def figure(panels: Mapping[str, Curves]) -> str:
    """Returns a panel for each title, one below the other."""
    size = f'width="{WIDTH}" height="{HEIGHT * len(panels)}"'
    lines = [f'<svg xmlns="http://www.w3.org/2000/svg" {size} font-family="sans-serif" font-size="12">']
    lines.append(f'<rect {size} fill="white"/>')
    for i, (title, curves) in enumerate(panels.items()):
        lines += [f'<g transform="translate(0 {i * HEIGHT})">', *panel(title, curves), "</g>"]
    return "\n".join([*lines, "</svg>\n"])


def text(x: float, y: float, content: str, anchor: str = "middle", color: str = "black") -> str:
    return f'<text x="{x:.1f}" y="{y:.1f}" text-anchor="{anchor}" fill="{color}">{content}</text>'


def round_numbers(low: float, high: float) -> list[float]:
    """Returns the numbers 1, 2 and 5 times a power of ten, from the last one below low to the first above high."""
    numbers = [m * 10.0**e for e in range(-3, 9) for m in (1, 2, 5)]
    return numbers[sum(n < low for n in numbers) - 1 : sum(n <= high for n in numbers) + 1]


def panel(title: str, curves: Curves) -> list[str]:
    seconds, values = zip(*(point for curve in curves.values() for point in curve), strict=True)
    times = round_numbers(min(seconds), max(seconds))
    step = round_numbers(1, max(1, (max(values) - min(values)) / 6))[-1]
    levels = [step * i for i in range(int(min(values) // step), int(max(values) // step) + 2)]

    def x(time: float) -> float:
        return LEFT + (RIGHT - LEFT) * math.log(time / times[0]) / math.log(times[-1] / times[0])

    def y(value: float) -> float:
        return BOTTOM - (BOTTOM - TOP) * (value - levels[0]) / (levels[-1] - levels[0])

    lines = [text(LEFT, TOP - 14, f"{title}: test perplexity", "start")]
    lines.append(text((LEFT + RIGHT) / 2, BOTTOM + 34, "seconds of the whole process"))
    for time in times:
        lines += [f'<path d="M{x(time):.1f} {TOP}V{BOTTOM}" stroke="#ddd"/>', text(x(time), BOTTOM + 16, f"{time:g}")]
    for level in levels:
        lines.append(f'<path d="M{LEFT} {y(level):.1f}H{RIGHT}" stroke="#ddd"/>')
        lines.append(text(LEFT - 6, y(level) + 4, f"{level:g}", "end"))
    for i, (tool, curve) in enumerate(curves.items()):
        color, points = COLORS[i], [(f"{x(time):.1f}", f"{y(value):.1f}") for time, value in curve]
        lines.append(f'<polyline points="{" ".join(map(",".join, points))}" fill="none" stroke="{color}"/>')
        lines += [f'<circle cx="{cx}" cy="{cy}" r="3" fill="{color}"/>' for cx, cy in points]
        lines.append(text(RIGHT + 14, TOP + 12 + 18 * i, tool, "start", color))
    return lines
