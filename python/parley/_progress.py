"""Reads the standard error of the command, and shows its progress."""

import shutil
import sys

# The command writes this before it draws its bar again.
ERASE = b"\r\x1b[K"
# Errors and warnings begin with this, and lines of progress do not.
PREFIX = "parley: "


def can_redraw() -> bool:
    """Report whether standard error is a terminal or a notebook, where a line can be drawn again."""
    return sys.stderr.isatty() or "ipykernel" in sys.modules


class Progress:
    """Collects the lines of a command. If `shown`, it passes progress on to `sys.stderr`."""

    def __init__(self, shown: bool) -> None:
        self.lines: list[str] = []
        self._shown = shown
        self._rest = b""
        self._drawn = 0

    def feed(self, chunk: bytes) -> None:
        """Take the next bytes, which may end anywhere."""
        *whole, rest = (self._rest + chunk).split(b"\n")
        for raw in whole:
            line = raw.rpartition(ERASE)[2].decode(errors="replace")
            self.lines.append(line)
            if self._shown and not line.startswith(PREFIX):
                self.draw("")
                print(line, file=sys.stderr, flush=True)
        _, erase, bar = rest.rpartition(ERASE)
        self._rest = erase + bar
        if erase:
            self.draw(bar.decode(errors="replace"))

    def draw(self, bar: str) -> None:
        """Replace the bar. Blanks cover the old one, because notebooks have no code that erases a line."""
        if not self._shown or not (bar or self._drawn):
            return
        bar = bar[: shutil.get_terminal_size((120, 24)).columns - 1]
        print("\r" + bar.ljust(self._drawn), end="" if bar else "\r", file=sys.stderr, flush=True)
        self._drawn = len(bar)

    def warnings(self) -> list[str]:
        """Return the warnings of a command that has succeeded."""
        return [line.removeprefix(PREFIX) for line in self.lines if line.startswith(PREFIX)]

    def error(self) -> str:
        """Return the last message of a command that has failed, or "" if it left none."""
        _, found, message = "\n".join(["", *self.lines]).rpartition("\n" + PREFIX)
        return message if found else ""
