"""Tests of the rules by which parley_server reads a module. TestTorchServer runs them in this directory."""

# They use unittest, since the interpreter may have nothing but PyTorch.
# ruff: noqa: PT009, PT027

from __future__ import annotations

import builtins
import collections
import pathlib
import random
import sys
import tempfile
import unittest
from collections.abc import Callable
from typing import Any

import torch
from torch import Tensor, nn

sys.path.insert(0, "..")
from parley_server.errors import Sources
from parley_server.loading import import_file
from parley_server.model import Model
from parley_server.replay import host_state
from parley_server.steps import Stepper

X = torch.tensor([[1.0, 2.0], [3.0, 5.0]])


class Base(nn.Module):
    """A working module, to which a test adds layers, buffers and methods."""

    def __init__(self, buffers: dict[str, Tensor] | None = None, **attributes: Any) -> None:
        super().__init__()
        self.linear = nn.Linear(2, 1)
        for name, value in attributes.items():
            setattr(self, name, value)
        for name, value in (buffers or {}).items():
            self.register_buffer(name, value)

    def forward(self, x: Tensor) -> Any:
        return self.linear(x)

    def loss(self, out: Any) -> Any:
        return out.mean()


def start(make: Callable[[], Any], name: str = "make", settings: dict[str, Any] | None = None, **fields: Any) -> Any:
    vars(builtins)["make_test_module"] = make
    sys.modules.pop("modules", None)
    return Model({"torch": {"file": "modules.py", "name": name, **(settings or {})}, **fields})


def changing(change: Callable[[Any], Any], **attributes: Any) -> Any:
    """Returns a model whose forward first calls change with the module."""
    module = Base(**attributes)
    module.register_forward_pre_hook(lambda *_: (change(module), None)[1])
    return start(lambda: module)


def answer(model: Any, task: str = "gradients", **inputs: Tensor) -> dict[str, Any]:
    return {name: values.tolist() for name, values in model.answer({"type": task}, inputs or {"x": X.clone()})}


def message_of(action: Callable[[], Any]) -> str:
    try:
        action()
    except BaseException as error:
        return str(Sources("modules.py", {"modules.py": "own/modules.py"}).describe(error))
    return "no error"


def embedding(values: list[list[float]], **options: Any) -> Any:
    return nn.Embedding.from_pretrained(torch.tensor(values), freeze=False, **options)


class Description(unittest.TestCase):
    def test_arguments(self) -> None:
        def forward(a: Any, b: Any = None, c: Any = None, **rest: Any) -> None: ...

        def loss(out: Any, c: Any, d: Any, e: Any = None) -> None: ...

        model = start(lambda: Base(forward=forward, loss=loss), columns=["a", "d", "z"])
        got = [(a["name"], a["loss_only"], a["optional"]) for a in model.describe()["arguments"]]
        want = [("a", 0, 0), ("b", 0, 1), ("c", 0, 0), ("z", 0, 0), ("d", 1, 0), ("e", 1, 1)]
        self.assertEqual(got, want)

    def test_dictionaries(self) -> None:
        def forward(inputs: Any) -> Any:
            return inputs["price"], inputs.get("boost")

        def loss(out: Any, batch: Any) -> Any:
            return batch["class"], batch["id"]

        def arguments(**settings: Any) -> list[tuple[str, bool, bool]]:
            settings |= {"read": ["weight"], "tables": {"t": ["id"]}}
            module = Base(forward=forward, loss=loss, t=nn.ModuleDict({k: nn.Embedding(2, 1) for k in ("id", "other")}))
            model = start(lambda: module, settings=settings, columns=["class", "z"], tables=["t"])
            self.assertEqual([(t["name"], t["column"]) for t in model.describe()["tables"]], [("t.id", "id")])
            return [(a["name"], a["loss_only"], a["optional"]) for a in model.describe()["arguments"]]

        want = [("boost", 0, 1), ("price", 0, 0), ("id", 0, 0), ("z", 0, 0), ("class", 1, 0), ("weight", 1, 0)]
        self.assertEqual(arguments(), want)
        self.assertEqual(arguments(earlier=True), [("inputs", 0, 0), ("batch", 1, 0)])

    def test_float64_buffer_is_rounded_only_in_earlier_releases(self) -> None:
        for earlier in (False, True):
            origin = torch.tensor(1_700_000_001, dtype=torch.float64)
            model = start(lambda: Base({"origin": origin}), settings={"earlier": earlier})  # noqa: B023
            self.assertEqual("origin" in model.tensors, earlier)

    def test_roles(self) -> None:
        def make() -> Base:
            buffers = {
                "mean": torch.zeros(2, dtype=torch.float64),
                "count": torch.tensor(0),
                "mask": torch.tensor([True, False]),
                "positions": torch.arange(3).expand(2, 3),
                "primes": torch.tensor([2**31 - 1, 3]),
                "causal": torch.tensor([0, -torch.inf]),
                "graph": torch.eye(2).to_sparse(),
            }
            module = Base(buffers, tied=nn.Linear(2, 1), fixed=nn.Parameter(torch.ones(1), requires_grad=False))
            module.tied.weight = module.linear.weight
            return module

        model = start(make)
        roles = {tensor["name"]: tensor["role"] for tensor in model.describe()["tensors"]}
        trained = dict.fromkeys(["linear.weight", "linear.bias", "tied.bias"], "parameter")
        frozen = dict.fromkeys(["fixed", "mask", "positions"], "frozen")
        self.assertEqual(roles, {**trained, **frozen, "mean": "buffer", "count": "buffer"})
        self.assertEqual(answer(model)["tensor/tied.bias"], [0])

    def test_initial_values_are_those_under_the_seed(self) -> None:
        torch.manual_seed(7)
        want = Base().linear.weight.tolist()
        self.assertEqual(answer(start(Base, seed=7), "initial")["tensor/linear.weight"], want)

    def test_distribution_of_tables_in_earlier_releases(self) -> None:
        def distribution(layer: nn.Module) -> tuple[float, float]:
            model = start(lambda: Base(t=nn.ModuleList([layer])), settings={"earlier": True}, tables=["t.0"])
            table = model.describe()["tables"][0]
            return table["mean"], table["spread"]

        self.assertEqual(distribution(embedding([[0, 0], [0.1, 0.1]], padding_idx=0)), (0.1, 0))
        self.assertEqual(distribution(embedding([[0.0], [0.0]])), (0, 0))
        self.assertEqual(distribution(embedding([[1.0]])), (1, 0))
        self.assertEqual(distribution(embedding([[-0.73519]])), (0, 0.735))
        self.assertEqual(distribution(embedding([[0.25, -0.25], [0.25, 0.25]])), (0, 0.25))
        self.assertEqual(distribution(embedding([[1.25, 0.75]] * 10)), (1, 0.25))
        self.assertEqual(distribution(nn.Embedding(1, 4, padding_idx=0)), (0, 0.1))

    def test_mistakes(self) -> None:
        def tied() -> Base:
            module = Base(t=nn.Embedding(1, 2))
            module.linear.weight = module.t.weight
            return module

        def aliased() -> Base:
            values = torch.ones(2)
            return Base(a=nn.Parameter(values), b=nn.Parameter(values))

        shared = nn.Embedding(2, 2)
        cases: list[tuple[str, Callable[[], Any], list[str]]] = [
            ("embeddings: item", lambda: Base(item=nn.Embedding(2, 2)), ["items"]),
            ("is a Linear", Base, ["linear"]),
            ("is frozen", lambda: Base(t=nn.Embedding(2, 2).requires_grad_(False)), ["t"]),
            ("use padding_idx=0", lambda: Base(t=nn.Embedding(2, 2, padding_idx=-1)), ["t"]),
            ("tied to linear.weight", tied, ["t"]),
            ("a and b are one embedding", lambda: Base(a=shared, b=shared), ["a", "b"]),
            ("share their memory", aliased, []),
            ("must be float32", lambda: Base().double(), []),
            ("lazy layer", lambda: Base(lazy=nn.LazyLinear(2)), []),
            ("starts with NaN", lambda: Base(p=nn.Parameter(torch.tensor(torch.nan))), []),
            ("has no method loss", lambda: nn.Linear(2, 1), []),
            ("has no method forward", nn.Module, []),
            ("must first take", lambda: Base(loss=lambda: 0), []),
            ("takes no column", lambda: Base(forward=lambda **columns: 0), []),
            ("must return a torch.nn.Module", list, []),
            ("model.files", lambda: open("weights.pt"), []),  # noqa: SIM115
            ("model.files", lambda: __import__("my_layers"), []),
            ("SystemExit: 2", lambda: sys.exit(2), []),
        ]
        for want, make, tables in cases:
            with self.subTest(want):
                self.assertIn(want, message_of(lambda: start(make, tables=tables)))  # noqa: B023
        self.assertIn("its modules: Failing", message_of(lambda: start(Base, "Missing")))
        self.assertRegex(message_of(lambda: start(Base, "needs_size")), r"^own/modules.py:\d+: .* with model.args")

    def test_syntax_error_has_its_line(self) -> None:
        with tempfile.TemporaryDirectory() as directory:
            path = pathlib.Path(directory, "broken.py")
            path.write_text("import torch\nclass Net(:\n")
            sources = Sources("broken.py", {})
            sources.directory = directory + "/"
            with self.assertRaises(SyntaxError) as caught:
                import_file(str(path))
        self.assertRegex(sources.describe(caught.exception), "^broken.py:2: SyntaxError")


class Batches(unittest.TestCase):
    def test_names_of_outputs(self) -> None:
        pair = collections.namedtuple("pair", "mean scale")
        for out, want in [
            (X, ["output"]),
            ((X, None, X), ["output_0", "output_2"]),
            (pair(X, X), ["mean", "scale"]),
            ({"b": X, "a": [X], "prior": torch.distributions.Normal(0, 1), "n": X.long()}, ["b", "a_0", "n"]),
        ]:
            model = start(lambda: Base(forward=lambda x: out))  # noqa: B023
            self.assertEqual(answer(model, "outputs"), {"output/" + name: X.tolist() for name in want})

    def test_loss_gets_the_input_that_forward_has_changed(self) -> None:
        model = start(lambda: Base(forward=lambda x: x.zero_(), loss=lambda out, x: x.sum()))
        self.assertEqual(answer(model, "loss")["loss"], 11)

    def test_no_state_is_kept(self) -> None:
        def change(module: Any) -> None:
            module.mean = module.mean + 1
            module.count += 1

        model = changing(change, buffers={"mean": torch.zeros(1), "count": torch.tensor(0)})
        model.tensors["count"].received.fill_(4.9999)
        first = answer(model)
        self.assertEqual((first["tensor/mean"], first["tensor/count"]), ([1], 6))
        self.assertEqual(answer(model), first)

    def test_buffer_keeps_no_graph(self) -> None:
        module = Base({"center": torch.zeros(1)})
        vars(module)["loss"] = lambda out: module.center.add_(out.square().mean()).sum()
        model = start(lambda: module)
        self.assertEqual(answer(model), answer(model))

    def test_table_keeps_its_hooks_and_its_rows(self) -> None:
        def model_with(change: Callable[[Any], Any], **options: Any) -> Any:
            item = nn.Embedding(2, 1, **options)
            item.weight.register_hook(lambda gradient: 5 * gradient)
            model = start(lambda: Base(item=item, forward=lambda x: (change(item), item(x))[1]), tables=["item"])
            model.tables["item"].load(torch.full((2, 1), 2.0))
            return model

        ids = torch.tensor([1])
        self.assertEqual(answer(model_with(id), x=ids)["table/item"], [[0], [5]])
        self.assertAlmostEqual(answer(model_with(id, max_norm=1), x=ids)["loss"], 1, places=5)
        scaling = model_with(lambda item: item.weight.data.mul_(2))
        self.assertIn("the parameter item.weight", message_of(lambda: answer(scaling, x=ids)))

    def test_table_follows_the_batch(self) -> None:
        model = start(Base, "Failing", tables=["item"])
        model.tables["item"].load(torch.ones(4, 2))
        got = answer(model, x=torch.tensor([3, 1, 3]))
        self.assertEqual(got, {"loss": 6, "table/item": [[0, 0], [1, 1], [0, 0], [2, 2]]})
        self.assertEqual(model.module.item.num_embeddings, 4)

    def test_mistakes(self) -> None:
        def frozen(size: int) -> nn.Parameter:
            return nn.Parameter(torch.ones(size), requires_grad=False)

        def with_loss(loss: Callable[[Any], Any]) -> Any:
            return start(lambda: Base(loss=loss))

        for want, model in [
            ("has changed key", changing(lambda m: m.key.data.mul_(2), key=frozen(2))),
            ("has changed key", changing(lambda m: m.key.data.mul_(2), key=frozen(100_000))),
            ("has changed key", changing(lambda m: setattr(m.key, "data", m.key + 1), key=frozen(2))),
            ("has changed seen", changing(lambda m: m.seen.add_(1), buffers={"seen": torch.arange(2)})),
            ("the parameter linear.weight", changing(lambda m: m.linear.weight.data.clamp_(0, 0))),
            ("the parameter linear.bias", changing(lambda m: setattr(m.linear.bias, "data", torch.ones(1)))),
            ("began as None", changing(lambda m: setattr(m, "mean", X), buffers={"mean": None})),
            ("must keep its shape", changing(lambda m: setattr(m, "queue", X), buffers={"queue": X[0]})),
            ("such as its .mean()", with_loss(lambda out: out)),
            ("without .item()", with_loss(lambda out: out.mean().item())),
            ("has no gradient", with_loss(lambda out: out.mean().detach())),
        ]:
            with self.subTest(want):
                self.assertIn(want, message_of(lambda: answer(model)))  # noqa: B023
        large = start(lambda: Base(forward=lambda x: torch.tensor([2**24 + 1])))
        self.assertIn("cannot hold", message_of(lambda: answer(large, "outputs")))

    def test_exceptions_have_the_line_and_a_hint(self) -> None:
        lines = pathlib.Path("modules.py").read_text().splitlines()
        line = 1 + next(i for i, text in enumerate(lines) if "the deepest line" in text)
        model = start(Base, "Failing")
        text = message_of(lambda: answer(model, x=torch.tensor([5])))
        self.assertRegex(
            text, rf"^own/modules.py:{line}: IndexError: .*\nHint: an embedding that is not in model.tables"
        )
        self.assertIn("arrives as float32", message_of(lambda: answer(model)))
        self.assertIn("data.read", message_of(lambda: answer(start(Base), x=X.long())))
        bag = nn.EmbeddingBag(2, 2)
        self.assertIn("not in model.tables", message_of(lambda: bag(X.long())))
        self.assertIn("arrives as float32", message_of(lambda: nn.functional.cross_entropy(X, X[0])))


class Inspection(unittest.TestCase):
    def refusal(self, make: Callable[[], Any], tables: tuple[str, ...] = ()) -> str:
        def inspect() -> None:
            model = start(make, tables=list(tables))
            for table in model.tables.values():
                table.load(torch.ones(2, table.description["width"]))
            model.answer({"type": "inspect", "inspection": {"penalizes": True}}, {"x": X})

        return message_of(inspect)

    def test_habits(self) -> None:
        def with_forward(forward: Callable[[Any, Tensor], Any], **attributes: Any) -> Callable[[], Any]:
            module = Base(**attributes)
            vars(module)["forward"] = lambda x: forward(module, module.linear(x))
            return lambda: module

        def view_of_buffer(changes: bool) -> Callable[[], Any]:
            values = torch.zeros(2)
            return with_forward(
                lambda m, h: h + m.head + m.b.add_(changes).sum(), buffers={"b": values}, head=values[:1]
            )

        class Lightning(Base):
            def configure_optimizers(self) -> None: ...

        class WithoutOptimizer(Lightning):
            configure_optimizers = None  # type: ignore[assignment]

        functional = nn.functional
        total = {"total": torch.zeros((), dtype=torch.float64)}
        cases = [
            ("dropout stays on", with_forward(lambda m, h: nn.Dropout(0.5)(h))),
            ("dropout stays on", with_forward(lambda m, h: functional.dropout(h))),
            ("dropout stays on", with_forward(lambda m, h: m.listed[0](h), listed=[nn.AlphaDropout()])),
            (
                "dropout stays on",
                with_forward(lambda m, h: functional.scaled_dot_product_attention(h, h, h, None, 0.1)),
            ),
            ("no error", with_forward(lambda m, h: m.drop(functional.dropout(h, 0.5, m.training)), drop=nn.Dropout())),
            ("ignore configure_optimizers", Lightning),
            ("no error", WithoutOptimizer),
            ("a view of b,", view_of_buffer(changes=True)),
            ("no error", view_of_buffer(changes=False)),
            ("the attribute mean", with_forward(lambda m, h: h + m.mean.add_(1), mean=torch.zeros(()))),
            ("no error", with_forward(lambda m, h: (setattr(m, "last", h), h)[1])),
            ("the parameter late.weight", with_forward(lambda m, h: (setattr(m, "late", nn.PReLU()), h)[1])),
            ("float64 and changes", with_forward(lambda m, h: h + m.total.add_(0.1).float(), buffers=total)),
            ("spare.weight gets no gradient", lambda: Base(spare=nn.Linear(1, 1))),
            ("TorchScript", lambda: Base(layer=torch.jit.script(nn.Linear(1, 1)))),
        ]
        for number, (want, make) in enumerate(cases):
            with self.subTest(number):
                self.assertIn(want, self.refusal(make))

    def test_initializers(self) -> None:
        def table(rows: int, initialize: Callable[[Any], Any]) -> Callable[[], Any]:
            def make() -> Base:
                module = Base(t=nn.Embedding(rows, 4))
                initialize(module.t.weight.data)
                return module

            return make

        cases = [
            ("discard its initial weights", table(3, lambda w: w.copy_(torch.tensor([[0.1, 0.2, 0.3, 0.4]] * 3)))),
            ("discard its initial weights", table(3, lambda w: w[1].zero_())),
            ("discard its initial weights", table(3, lambda w: w[:, 3].fill_(1))),
            ("discard its initial weights", table(3, nn.init.orthogonal_)),
            ("no error", table(3, lambda w: w[0].zero_())),
            ("no error", table(10_000, lambda w: w.normal_(std=0.01))),
            ("Declare another number", table(400, lambda w: w.normal_(std=len(w) ** -0.5))),
            ("Declare another number", table(2, lambda w: w.normal_(std=0.1 / len(w) ** 0.5))),
            ("Declare another number", table(100, lambda w: w.normal_(std=0.3 / len(w) ** 0.5))),
            ("Declare another number", table(101, lambda w: w.normal_(std=(len(w) - 1) ** -0.5))),
            ("gets a computed number", table(13, lambda w: w.normal_(std=len(w) ** -0.25))),
            ("gets a computed number", table(13, lambda w: w.uniform_(0, 1 / len(w)))),
            ("gets a computed number", table(13, lambda w: w.fill_(1 / len(w)))),
        ]
        for number, (want, make) in enumerate(cases):
            with self.subTest(number):
                self.assertIn(want, self.refusal(make, ("t",)))

    def test_computed_spreads(self) -> None:
        def described(rows: int, spread: Callable[[int, int], float]) -> tuple[str, float]:
            def make() -> Base:
                module = Base(t=nn.Embedding(rows, 32))
                nn.init.normal_(module.t.weight, std=spread(rows, 32))
                return module

            table = start(make, tables=["t"]).describe()["tables"][0]
            return table["scaling"], round(table["spread"], 4)

        self.assertEqual(described(13, lambda rows, _: 0.1 / rows**0.5), ("sqrt_rows", 0.1))
        self.assertEqual(described(944, lambda rows, _: 0.1 / (rows - 1) ** 0.5), ("sqrt_rows", 0.1))
        self.assertEqual(described(13, lambda rows, _: 0.5 / rows), ("rows", 0.5))
        self.assertEqual(described(13, lambda rows, width: (4 / (rows + width)) ** 0.5), ("sqrt_rows_and_width", 2))
        self.assertEqual(described(13, lambda _, width: 0.1 / width**0.5), ("", 0.0177))
        self.assertEqual(described(17, lambda _, width: (2 / (5 * width)) ** 0.5), ("", 0.1118))
        self.assertEqual(described(2, lambda _, width: width**-0.5), ("", 0.1768))
        self.assertEqual(described(2, lambda *_: float("0.02")), ("", 0.02))

    def test_offsets_that_are_added_to_ids(self) -> None:
        module = Base(t=nn.Embedding(100, 2))
        vars(module)["forward"] = lambda x: module.t(x + 50)
        model = start(lambda: module, tables=["t"])
        model.tables["t"].load(torch.ones(2, 2))
        self.assertIn("the table t has only the rows of", message_of(lambda: answer(model, x=torch.tensor([0, 1]))))


class Steps(unittest.TestCase):
    def test_padded_tables_give_the_same_step(self) -> None:
        """Parley pads the tables only on a GPU, with the position after the round's last row."""

        def step(positions: list[int]) -> list[Any]:
            item = nn.Embedding(2, 2)
            model = start(lambda: Base(item=item, forward=lambda x: item(x).square()), tables=["item"])
            stepper = Stepper(model)
            stepper.host = [torch.arange(10.0).view(1, 5, 2), torch.ones(1, 3), torch.ones(1, 0)]
            optimizer = {"kind": "sgd", "rate": 1, "table_rate": 1, "weight_decay": 0.5}
            layout = {"tables": ["item"], "parameters": ["linear.weight", "linear.bias"], "buffers": []}
            layout |= {"inputs": [{"name": "x", "type": "id"}]}
            stepper.load({"layout": layout | {"optimizer": optimizer | {"epsilon": 0, "clip_norm": 0, "l2": 0}}})
            header = {"rows": 2, "step": {"number": 0, "schedule": 1, "sizes": [len(positions)]}}
            stepper.step(header, [torch.empty(0), torch.empty(0), torch.tensor([1, 1]), torch.tensor(positions)])
            return [values.tolist() for _, values in stepper.store()[1]]

        # Only the row that is looked up gets its gradient, which equals the row, and its decay.
        want = [[20.5], [[0, 1], [2, 3], [-2, -2.5], [6, 7]], [1, 1, 1], []]
        self.assertEqual(step([0, 2]), want)
        self.assertEqual(step([0, 2, 4, 4]), want)

    def test_state_on_the_host_is_noticed(self) -> None:
        module = Base(calls=0, seen=[], generator=random.Random(1))
        for change in [
            random.random,
            lambda: torch.rand(1),
            module.generator.random,
            lambda: module.seen.append(1),
            lambda: setattr(module, "calls", 1),
        ]:
            before = host_state(module)
            module(X)
            self.assertEqual(host_state(module), before)
            change()
            self.assertNotEqual(host_state(module), before)


if __name__ == "__main__":
    unittest.main()
