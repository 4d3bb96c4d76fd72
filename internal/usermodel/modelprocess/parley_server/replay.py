"""Replays a training step as a CUDA graph, which spares the GPU from waiting for Python to launch each kernel.

A graph freezes whatever Python has decided, so it is used only if a step leaves nothing to decide. The step must not
read a value from the GPU, draw from a generator on the CPU, or change an attribute of the module. The graph must also
give the same bits as the step itself on further batches. So using it or not never changes a model.
"""

from __future__ import annotations

import pickle
import random
import sys
import warnings
from collections.abc import Callable, Hashable
from typing import Any

import torch

from .errors import is_full

Tensors = list[torch.Tensor]
Step = Callable[[Tensors], Tensors]

# On so many batches a graph is compared with the step itself.
TRIALS = 2


def host_state(module: torch.nn.Module) -> list[Any]:
    """Returns what a step could change outside the GPU: the generators, and the attributes of the module's layers."""
    numpy = sys.modules.get("numpy")
    state = [random.getstate(), torch.get_rng_state().tolist(), numpy and pickle.dumps(numpy.random.get_state())]
    for layer in module.modules():
        for name, value in vars(layer).items():
            if name == "num_embeddings":  # that of a table follows the batch
                continue
            if isinstance(value, (bool, int, float, str)):
                state.append(value)
            elif isinstance(value, (list, dict, set)):
                state.append(len(value))
            elif isinstance(value, random.Random):
                state.append(value.getstate())
            elif numpy and isinstance(value, (numpy.random.Generator, numpy.random.RandomState)):
                state.append(pickle.dumps(value))
    return state


def copy_all(targets: Tensors, sources: Tensors) -> None:
    for target, source in zip(targets, sources):
        target.copy_(source)


class Graph:
    """A step for arguments of fixed shapes."""

    def __init__(self, step: Step, arguments: Tensors, pool: Any) -> None:
        self.arguments = [argument.clone() for argument in arguments]
        self.graph = torch.cuda.CUDAGraph()
        with torch.cuda.graph(self.graph, pool, torch.cuda.current_stream()):
            self.results = step(self.arguments)
        self.trials_left = TRIALS

    def run(self, arguments: Tensors) -> Tensors:
        """Returns the results of the step, which are valid until the next run of any graph."""
        copy_all(self.arguments, arguments)
        self.graph.replay()
        return self.results


class Replayer:
    """Runs steps, and replaces them by graphs where it can."""

    def __init__(self, module: torch.nn.Module, state: Tensors) -> None:
        """state has all that a step changes, apart from its arguments."""
        self.module = module
        self.state = state
        self.graphs: dict[Hashable, Graph] = {}
        self.pool = torch.cuda.graph_pool_handle()
        # Why the steps are not replayed, or "".
        self.obstacle = ""

    def run(self, shapes: Hashable, step: Step, arguments: Tensors, seed: Callable[[], None]) -> Tensors:
        """Returns the results of a step, which may overwrite its arguments. seed resets the generators for it."""
        seed()
        graph = self.graphs.get(shapes)
        if self.obstacle:
            return step(arguments)
        if graph and graph.trials_left == 0:
            return graph.run(arguments)
        before = [tensor.clone() for tensor in self.state]
        try:
            return self.examine(shapes, step, arguments, seed, before)
        except RuntimeError as error:
            # If the cause is in the model itself, the step raises it again.
            self.give_up(self.explain(error))
        copy_all(self.state, before)
        seed()
        return step(arguments)

    def examine(
        self, shapes: Hashable, step: Step, arguments: Tensors, seed: Callable[[], None], before: Tensors
    ) -> Tensors:
        """Runs the step itself on a copy of the arguments, and then captures its graph or compares that with it."""
        results = self.watch(step, [argument.clone() for argument in arguments])
        graph = self.graphs.get(shapes)
        if self.obstacle:
            return results
        if graph is None:
            self.graphs[shapes] = Graph(step, arguments, self.pool)
            return results
        after = [tensor.clone() for tensor in self.state]
        copy_all(self.state, before)
        seed()
        if all(map(torch.equal, graph.run(arguments) + self.state, results + after)):
            graph.trials_left -= 1
        else:
            self.give_up("a graph gives other results than the module")
        copy_all(self.state, after)
        return results

    def watch(self, step: Step, arguments: Tensors) -> Tensors:
        """Runs a step, and gives up if Python has a part in it. A wait for the GPU raises RuntimeError."""
        before = host_state(self.module)
        with warnings.catch_warnings():
            warnings.simplefilter("ignore")  # it says that the mode is a prototype
            torch.cuda.set_sync_debug_mode("error")
        try:
            results = step(arguments)
        finally:
            torch.cuda.set_sync_debug_mode("default")
        if host_state(self.module) != before:
            self.give_up("the module draws random numbers on the CPU, or changes an attribute")
        return results

    def explain(self, error: RuntimeError) -> str:
        if is_full(error):
            return "the GPU has no memory for a graph"
        if "synchronizing CUDA operation" in str(error):
            return "the module waits for the GPU, as .item(), a condition on a tensor and a boolean mask do"
        return "a graph cannot be captured: " + str(error).partition("\n")[0]

    def give_up(self, obstacle: str) -> None:
        self.obstacle = obstacle
        self.graphs.clear()
        print(f"(the steps run without a CUDA graph, which may be slower, since {obstacle})", file=sys.stderr)
