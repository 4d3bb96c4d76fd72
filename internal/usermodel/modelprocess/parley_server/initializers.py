"""Records how a module draws its initial weights, so that Parley can draw a table's rows likewise at its true size."""

from __future__ import annotations

import dataclasses
import inspect
import math
from collections.abc import Callable, Iterable, Iterator
from types import FrameType
from typing import Any

import torch
from torch.multiprocessing.reductions import StorageWeakRef
from torch.utils._python_dispatch import TorchDispatchMode

from .protocol import Header

# The values of "scaling" in the description of a table, with the divisors of its spread.
SQRT_ROWS, SQRT_FANS, ROWS = "sqrt_rows", "sqrt_rows_and_width", "rows"


def divisor(scaling: str, rows: int, width: int) -> float:
    return {"": 1, SQRT_ROWS: math.sqrt(rows), SQRT_FANS: math.sqrt(rows + width), ROWS: rows}[scaling]


@dataclasses.dataclass(frozen=True)
class Draw:
    """The distribution of the values of a tensor. A constant has the spread 0."""

    mean: float
    # The standard deviation, before any truncation.
    spread: float = 0
    is_normal: bool = False
    # The bounds of a truncated normal distribution, in units of spread from the mean.
    bounds: tuple[float, float] | None = None
    # How the spread depends on the tensor's shape, or None if it is made of numbers that the module has computed.
    scaling: str | None = ""
    # So many of the first elements have other values, as a padding row does.
    skipped: int = 0
    # The fractions that stand in the code which has computed such numbers. One may be a factor, as in 0.1 / sqrt(rows).
    factors: frozenset[float] = frozenset()

    def times(self, factor: float, is_literal: bool) -> Draw:
        bounds = self.bounds if self.bounds is None or factor >= 0 else (-self.bounds[1], -self.bounds[0])
        scaling = self.scaling if is_literal or self.scaling else None
        spread = self.spread * abs(factor)
        return dataclasses.replace(self, mean=self.mean * factor, spread=spread, bounds=bounds, scaling=scaling)

    def plus(self, term: float) -> Draw:
        return dataclasses.replace(self, mean=self.mean + term)


def callers() -> Iterator[FrameType]:
    frame = inspect.currentframe()
    while frame is not None:
        if frame.f_globals.get("__package__") != __package__:
            yield frame
        frame = frame.f_back


def library_calls() -> dict[str, FrameType]:
    """Returns the running functions of torch.nn by their names."""
    return {f.f_code.co_name: f for f in callers() if f.f_globals.get("__name__", "").startswith("torch.nn.")}


class Recorder(TorchDispatchMode):  # type: ignore[misc]
    """Follows the operations that make a module, and knows the distribution of each tensor that they have drawn."""

    def __init__(self, arguments: Header) -> None:
        super().__init__()
        self.literals = {0, 1, *(abs(value) for value in arguments.values() if isinstance(value, (int, float)))}
        # A weak reference keeps a storage's address from being used again.
        self.draws: dict[StorageWeakRef, Draw] = {}

    @classmethod
    def _should_skip_dynamo(cls) -> bool:
        return False  # PyTorch would otherwise import its compiler, which takes seconds

    def __torch_dispatch__(self, operation: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        result = operation(*args, **(kwargs or {}))
        schema = operation._schema
        given = {a.name: a.default_value for a in schema.arguments}
        given |= dict(zip(given, args)) | (kwargs or {})
        if schema.is_mutable:
            for argument in schema.arguments:
                if argument.alias_info and argument.alias_info.is_write:
                    self.write(given[argument.name], self.result_of(schema.name, given))
        elif not any(returned.alias_info for returned in schema.returns):  # a view changes nothing
            self.write(result, self.result_of(schema.name, given))
        return result

    def draw_of(self, tensor: Any) -> Draw | None:
        """Returns the distribution of a tensor, or None if it is unknown."""
        return self.draws.get(StorageWeakRef(tensor.untyped_storage())) if has_memory(tensor) else None

    def write(self, target: Any, draw: Draw | None) -> None:
        if isinstance(target, (list, tuple)):
            for tensor in target:
                self.write(tensor, None)
        if not has_memory(target) or "_fill_padding_idx_with_zero" in library_calls():
            return
        storage = target.untyped_storage()
        key = StorageWeakRef(storage)
        before = self.draws.pop(key, None)
        first = target.storage_offset()
        if draw and (first + target.numel()) * target.element_size() == storage.nbytes():
            if draw.scaling is None:
                draw = dataclasses.replace(draw, factors=draw.factors | {x for x in self.known_numbers() if x % 1})
            self.draws[key] = dataclasses.replace(draw, skipped=max(first, draw.skipped))
        elif before and first == 0 and target.is_contiguous():
            self.draws[key] = dataclasses.replace(before, skipped=max(before.skipped, target.numel()))

    def is_literal(self, *numbers: float) -> bool:
        return {abs(number) for number in numbers} <= self.known_numbers()

    def known_numbers(self) -> set[float]:
        """Returns the magnitudes of the numbers that stand in the running code, as a default too, or in model.args."""
        known = set(self.literals)
        for frame in callers():
            function = getattr(type(frame.f_locals.get("self")), frame.f_code.co_name, None)
            function = function or frame.f_globals.get(frame.f_code.co_name)
            constants = [*frame.f_code.co_consts, *(getattr(function, "__defaults__", None) or ())]
            known.update(abs(value) for value in constants if isinstance(value, (int, float)))
        return known

    def result_of(self, operation: str, given: dict[str, Any]) -> Draw | None:
        """Returns the distribution of what an operation has written. given has its arguments."""
        name = operation.removeprefix("aten::").removesuffix("_like").removeprefix("new_").rstrip("_")
        calls = library_calls()
        if "trunc_normal_" in calls:  # its operations differ between the versions of PyTorch
            return self.truncated(*(calls["trunc_normal_"].f_locals[key] for key in ("mean", "std", "a", "b")))
        if name in ("normal", "randn", "uniform", "rand"):
            return self.random(name in ("normal", "randn"), given, calls)
        if name in ("zero", "zeros", "ones", "fill", "full"):
            value = number_of(given.get("value", given.get("fill_value", int(name == "ones"))))
            return None if value is None else Draw(value, scaling="" if self.is_literal(value) else None)
        if name in ("clone", "copy", "_to_copy"):
            source = given.get("src", given["self"])
            is_whole = has_memory(source) and source.numel() == given["self"].numel()
            return self.draw_of(source) if is_whole and given["self"].is_floating_point() else None
        return self.arithmetic(name, given) if name in ("mul", "div", "add", "sub") else None

    def random(self, is_normal: bool, given: dict[str, Any], calls: dict[str, FrameType]) -> Draw | None:
        keys = ("mean", "std") if is_normal else ("from", "to")
        first, second = number_of(given.get(keys[0], 0)), number_of(given.get(keys[1], 1))
        if first is None or second is None:
            return None
        scaling = "" if self.is_literal(first, second) else None
        for name, frame in calls.items():
            if name.startswith("xavier_"):
                scaling = SQRT_FANS
            elif name.startswith("kaiming_"):
                scaling = SQRT_ROWS if frame.f_locals["mode"].lower() == "fan_out" else ""
        if is_normal:
            return Draw(first, second, is_normal=True, scaling=scaling)
        return Draw((first + second) / 2, (second - first) / math.sqrt(12), scaling=scaling)

    def truncated(self, mean: float, std: float, low: float, high: float) -> Draw | None:
        if std <= 0:
            return None
        # Nothing is drawn so far out, and JSON has no infinities.
        bounds = max(-100, (low - mean) / std), min(100, (high - mean) / std)
        if math.erf(bounds[1] / math.sqrt(2)) - math.erf(bounds[0] / math.sqrt(2)) < 0.01:
            return None  # Parley draws by rejection
        return Draw(mean, std, is_normal=True, bounds=bounds, scaling="" if self.is_literal(std) else None)

    def arithmetic(self, name: str, given: dict[str, Any]) -> Draw | None:
        draw, number = self.draw_of(given["self"]), number_of(given["other"])
        if draw is None or number is None or given.get("rounding_mode"):
            return None
        if name in ("add", "sub"):
            return draw.plus(number * given["alpha"] * (1 if name == "add" else -1))
        if name == "div" and number == 0:
            return None
        return draw.times(number if name == "mul" else 1 / number, self.is_literal(number))


def has_memory(value: Any) -> bool:
    return type(value) in (torch.Tensor, torch.nn.Parameter) and value.layout == torch.strided


def number_of(value: Any) -> float | None:
    if isinstance(value, torch.Tensor) and value.dim() == 0 and not value.is_meta:
        value = value.item()
    return float(value) if isinstance(value, (int, float)) else None


# The squares of the usual bounds and deviations, times the square of their divisor. TorchRec has √(1 / rows).
FORMULAS = {SQRT_ROWS: (1, 2, 3, 6), SQRT_FANS: (1, 2, 6), ROWS: (1,)}


def is_among(value: float, numbers: Iterable[float]) -> bool:
    return any(math.isclose(value, number, rel_tol=1e-6) for number in numbers)


def is_round(value: float, digits: int = 2) -> bool:
    return is_among(value, [float(f"{value:.{digits}g}")])


def is_distinctive(count: int) -> bool:
    """Reports whether a count has a large prime factor, so that it hardly occurs in a formula for another reason."""
    for prime in (2, 3, 5, 7):
        while count % prime == 0:
            count //= prime
    return count > 1


def scalings_of(draw: Draw, rows: int, width: int) -> dict[str, float]:
    """Returns the ways in which the module can have computed a table's values from its declared size.

    Each has the divisor that the module has then used. Only the result of Python's arithmetic can be seen, so this
    tries formulas on it. There is no way if none fits.
    """
    size = (draw.spread if draw.is_normal else math.sqrt(3) * draw.spread) or abs(draw.mean)
    if draw.scaling is not None or size == 0:
        return {draw.scaling or "": divisor(draw.scaling or "", rows, width)}
    constant = {"": 1.0}
    counts = [count for count in (rows - 1, rows) if count > 1]  # a module may add a row for padding

    def fitting(counts: list[int], fits: Callable[[str, float], bool]) -> dict[str, float]:
        divisors = [(scaling, divisor(scaling, count, width)) for scaling in FORMULAS for count in counts]
        return {scaling: by for scaling, by in divisors if fits(scaling, size * by)}

    def is_usual(scaling: str, factor: float) -> bool:
        return is_among(factor**2, FORMULAS[scaling])

    is_usual_of_width = is_usual(SQRT_ROWS, size * math.sqrt(width)) or is_among(size * width, (0.5, 1))
    if usual := fitting([rows], is_usual):
        return usual | constant if is_round(size) or is_usual_of_width else usual
    if is_usual_of_width:
        return constant
    if is_round(size, 3) or any(is_among(size * by, draw.factors) for by in (math.sqrt(width), width)):
        return constant | fitting(counts, lambda s, factor: is_among(factor, draw.factors) or is_usual(s, factor))
    # A mere 2 or 16 may stand in a formula for many reasons, so it leaves the constant as a further way.
    distinctive = [count for count in counts if is_distinctive(count)]
    found = fitting(distinctive or counts, lambda s, factor: is_round(factor) or (s != ROWS and is_round(factor**2)))
    is_of_width = is_round(size * width) or is_round(size * math.sqrt(width)) or is_round(size**2 * width)
    if is_of_width or (found and not distinctive) or (not found and draw.spread == 0):
        return found | constant
    return found


def describe(draw: Draw | None, rows: int, width: int) -> tuple[Header, str]:
    """Returns the fields of a table's description, or else why Parley cannot draw it and what to do."""
    if draw is None or draw.skipped > width:
        return {}, (
            "Parley would discard its initial weights, which are loaded or computed. For pretrained vectors, leave it "
            "out of model.tables. Otherwise initialize it with normal_, uniform_, trunc_normal_, constant_, or the "
            "xavier_ or kaiming_ functions of nn.init"
        )
    scalings = scalings_of(draw, rows, width)
    if len(scalings) > 1:
        return {}, (
            f"its initial spread may or may not follow from its {rows} declared rows. Declare another number, such as "
            f"{13 if rows != 13 else 17}, which does not limit the ids"
        )
    if not scalings or (draw.scaling is None and draw.mean != 0 and "" not in scalings):
        return {}, (
            "its initializer gets a computed number, and Parley cannot tell what that would be at the table's true "
            "size. Write the number out, or pass it in model.args. A spread around 0 may also be a number over rows, "
            "sqrt(rows) or sqrt(rows + width)"
        )
    scaling, by = scalings.popitem()
    # The last bits of a module's own arithmetic may depend on the machine.
    spread = float(f"{draw.spread * by:.7g}")
    fields = {"mean": float(f"{draw.mean:.7g}"), "spread": spread, "normal": draw.is_normal, "scaling": scaling}
    return fields | ({"bounds": [float(f"{bound:.7g}") for bound in draw.bounds]} if draw.bounds else {}), ""


def measure(values: torch.Tensor) -> Header:
    """Is describe for the jobs of releases up to 0.7.0, which drew uniformly with the spread of the declared rows."""
    if values.numel() == 0:
        return {"mean": 0.0, "spread": 0.1}
    step = max(1, values.numel() >> 20)  # a million values are enough, and bound the copy
    sample = values[::step].double()
    count = sample.numel()
    mean = sample.mean().item()
    spread = (sample - mean).square().mean().sqrt().item()
    if count == 1:
        is_significant = math.isclose(mean, float(f"{mean:.3g}"), rel_tol=1e-7)  # a person has chosen a round number
    else:
        is_significant = spread == 0 or (count >= 8 and abs(mean) > 5 * spread / math.sqrt(count))
    if not is_significant:
        mean, spread = 0.0, math.hypot(mean, spread)
    return {"mean": float(f"{mean:.7g}"), "spread": float(f"{spread:.3g}")}
