"""The optimizers' steps, by the formulas of torch.optim. Parley's servers have the same ones for several workers."""

from __future__ import annotations

import math

import torch

from .protocol import Header

# The floats that each kind keeps for a parameter: its weight, and then the accumulators.
SLOTS = {"sgd": 1, "momentum": 2, "adagrad": 2, "adam": 3}


class Optimizer:
    """Updates flat parameters and rows of tables alike.

    Whatever changes from step to step is in a tensor of factors, since a CUDA graph would freeze a Python number.
    """

    def __init__(self, settings: Header) -> None:
        self.kind: str = settings["kind"]
        self.slots = SLOTS[self.kind]
        self.settings = settings

    def factors(self, number: int, schedule: float) -> list[list[float]]:
        """Returns the size of a step, epsilon and the factor of the weight decay: for dense parameters, then tables.

        number counts the steps before this one, and schedule multiplies the learning rates.
        """
        settings = self.settings
        rows = []
        for is_table in (False, True):
            size = rate = settings["table_rate" if is_table else "rate"] * schedule
            epsilon = settings["epsilon"]
            if self.kind == "adam":
                root = math.sqrt(1 - settings["beta2"] ** (number + 1))
                size *= root / (1 - settings["beta1"] ** (number + 1))
                if not is_table:  # Adam adds epsilon after the bias correction, and SparseAdam before it
                    epsilon *= root
            rows.append([size, epsilon, 1 - rate * settings["weight_decay"]])
        return rows

    def clip(self, gradients: list[torch.Tensor]) -> None:
        """Limits the norm of all gradients together, as clip_grad_norm_ does."""
        if self.settings["clip_norm"]:
            norm = torch.linalg.vector_norm(torch.stack([torch.linalg.vector_norm(g) for g in gradients]))
            scale = (self.settings["clip_norm"] / (norm + 1e-6)).clamp(max=1)
            for gradient in gradients:
                gradient.mul_(scale)

    def step(self, state: torch.Tensor, gradient: torch.Tensor, factors: torch.Tensor, penalized: bool) -> None:
        """Updates state, whose first dimension has the slots. It overwrites gradient."""
        settings = self.settings
        weight, *accumulators = state
        size, epsilon, decay = factors
        if penalized and settings["weight_decay"]:
            weight.mul_(decay)
        if penalized and settings["l2"]:
            gradient.add_(weight, alpha=settings["l2"])
        if self.kind == "adam":
            mean, squares = accumulators
            mean.lerp_(gradient, 1 - settings["beta1"])
            squares.mul_(settings["beta2"]).addcmul_(gradient, gradient, value=1 - settings["beta2"])
            torch.sqrt(squares, out=gradient).add_(epsilon)
            torch.div(mean, gradient, out=gradient)
        elif self.kind == "adagrad":
            squares = accumulators[0].addcmul_(gradient, gradient)
            gradient.div_(squares.sqrt().add_(epsilon))
        elif self.kind == "momentum":
            velocity = accumulators[0].mul_(settings["momentum"]).add_(gradient)
            gradient = gradient.add_(velocity, alpha=settings["momentum"]) if settings["nesterov"] else velocity
        weight.addcmul_(gradient, size, value=-1)
