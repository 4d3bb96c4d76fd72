"""Parley trains machine-learning models in one process or on a cluster.

`train` runs a job, and `Model` predicts with its result. `Classifier`, `Regressor`, `Ranker`, `LSI`, `LDA`, `NMF` and
`ALS` are scikit-learn estimators that do both. `versions`, `rollback` and `promote` manage the output of a job with
`run.publish`. All run the `parley` binary, which is installed with this package. `parley.torch.load` returns a trained
model of the kind custom as a PyTorch module.
"""

from . import torch as torch  # It is not in __all__, since a star import would hide PyTorch itself.
from ._als import ALS
from ._classifier import Classifier
from ._errors import ClusterError, InputError, ParleyError, ParleyWarning
from ._evaluation import Evaluation, RequirementError
from ._model import Model
from ._ranker import Ranker
from ._regressor import Regressor
from ._topics import LDA, LSI, NMF
from ._train import RejectedError, Run, train
from ._versions import promote, rollback, versions

__all__ = [
    "ALS",
    "LDA",
    "LSI",
    "NMF",
    "Classifier",
    "ClusterError",
    "Evaluation",
    "InputError",
    "Model",
    "ParleyError",
    "ParleyWarning",
    "Ranker",
    "Regressor",
    "RejectedError",
    "RequirementError",
    "Run",
    "promote",
    "rollback",
    "train",
    "versions",
]
