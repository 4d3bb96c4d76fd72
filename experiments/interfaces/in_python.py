"""The cases of the Python package. Each prediction uses the model of the fit before it."""

import functools
from collections.abc import Iterator
from typing import Any

import lightgbm
import myfm
import numpy as np
import polars as pl
import pygam
from implicit.cpu.als import AlternatingLeastSquares
from inputs import Case, Inputs
from sklearn import decomposition, linear_model, metrics, neural_network

import parley


def fit_and_use(name: str, form: str, own: Any, peer: Any, x: Any, y: Any, method: str) -> Iterator[Case]:
    """Yield the fit of an estimator, and one of its methods on all rows."""
    tool = type(peer).__module__.partition(".")[0]
    rows = x.shape[0]
    yield Case(f"{name} fit", "Python", form, rows, lambda: own.fit(x, y), tool, lambda: peer.fit(x, y))
    own_method, peer_method = getattr(own, method), getattr(peer, method)
    yield Case(f"{name} {method}", "Python", form, rows, lambda: own_method(x), tool, lambda: peer_method(x))


def linear(data: Inputs) -> Iterator[Case]:
    """Linear models and PCA of dense numbers."""
    for form, x in ("matrix", data.matrix), ("frame", data.frame):
        logistic = parley.Classifier(), linear_model.LogisticRegression()
        yield from fit_and_use("logistic", form, *logistic, x, data.label, "predict_proba")
        own_one, peer_one = (functools.partial(model.predict_proba, x[:1]) for model in logistic)
        yield Case("logistic predict_proba", "Python", form, 1, own_one, "sklearn", peer_one)
        yield from fit_and_use("ridge", form, parley.Regressor(), linear_model.Ridge(), x, data.amount, "predict")
        pca = parley.LSI(10, center=True), decomposition.PCA(10)
        yield from fit_and_use("PCA", form, *pca, x, None, "transform")


def layouts(data: Inputs) -> Iterator[Case]:
    """The prediction of a linear model from other types and layouts of the same numbers."""
    x, frame = data.matrix, data.frame
    of_matrix = {"float64 matrix": x.astype(float), "Fortran matrix": np.asfortranarray(x)}
    of_frame = {"float64 frame": frame.astype(float), "Polars frame": pl.from_pandas(frame)}
    for trained, forms in (x, of_matrix), (frame, of_frame):
        models = [model.fit(trained, data.amount) for model in (parley.Regressor(), linear_model.Ridge())]
        for form, rows in forms.items():
            own, peer = (functools.partial(model.predict, rows) for model in models)
            yield Case("ridge predict", "Python", form, data.rows, own, "sklearn", peer)


def families(data: Inputs) -> Iterator[Case]:
    """Other linear kinds, and the evaluation of one."""
    x, y = data.matrix, data.classes
    own, peer = parley.Classifier("softmax"), linear_model.LogisticRegression()
    yield from fit_and_use("softmax", "matrix", own, peer, x, y, "predict_proba")

    def evaluate() -> object:
        p = peer.predict_proba(x)
        return metrics.log_loss(y, p), metrics.classification_report(y, p.argmax(1))

    yield Case("softmax evaluate", "Python", "matrix", len(x), lambda: own.model_.evaluate(x, y), "sklearn", evaluate)
    poisson = parley.Regressor("poisson"), linear_model.PoissonRegressor(alpha=1e-6)
    yield from fit_and_use("poisson", "matrix", *poisson, x, data.counts, "predict")


def sparse(data: Inputs) -> Iterator[Case]:
    """Logistic regression and LSI of word counts."""
    logistic = parley.Classifier(), linear_model.LogisticRegression()
    yield from fit_and_use("logistic", "sparse", *logistic, data.words, data.word_label, "predict_proba")
    lsi = parley.LSI(50), decomposition.TruncatedSVD(50, algorithm="arpack")
    yield from fit_and_use("LSI", "sparse", *lsi, data.words, None, "transform")


def trees(data: Inputs) -> Iterator[Case]:
    """Boosted trees, and SHAP values for a fiftieth of the rows."""
    own = parley.Classifier(n_estimators=100, num_leaves=31)
    peer = lightgbm.LGBMClassifier(verbose=-1, n_jobs=1)
    yield from fit_and_use("gbdt", "frame", own, peer, data.mixed, data.label, "predict_proba")
    x = data.mixed[: max(1000, data.rows // 50)]
    shap = [functools.partial(model.predict, x, pred_contrib=True) for model in (own, peer)]
    yield Case("gbdt SHAP values", "Python", "frame", len(x), shap[0], "lightgbm", shap[1])


def network(data: Inputs) -> Iterator[Case]:
    """An mlp of the same size, with the same batches and epochs."""
    own = parley.Classifier("mlp", model={"hidden": [100]}, run={"epochs": 3, "batch": 200})
    peer = neural_network.MLPClassifier((100,), max_iter=3, batch_size=200)
    yield from fit_and_use("mlp", "matrix", own, peer, data.matrix, data.label, "predict_proba")


def nonlinear(data: Inputs) -> Iterator[Case]:
    """A factorization machine and an additive model of a fiftieth of the rows, since the peers would take minutes."""
    rows = max(1000, data.rows // 50)
    fm = parley.Classifier("fm"), myfm.MyFMClassifier(8)
    yield from fit_and_use("fm", "sparse", *fm, data.words[:rows], data.word_label[:rows], "predict_proba")
    gam = parley.Regressor("gam"), pygam.LinearGAM()
    yield from fit_and_use("gam", "frame", *gam, data.frame.iloc[:rows, :15], data.amount[:rows], "predict")


def topics(data: Inputs) -> Iterator[Case]:
    """NMF and LDA of a fiftieth of the rows, since the peers would take minutes for all."""
    x = data.words[: max(1000, data.rows // 50)]
    yield from fit_and_use("NMF", "sparse", parley.NMF(20), decomposition.NMF(20), x, None, "transform")
    lda = parley.LDA(20, passes=5), decomposition.LatentDirichletAllocation(20, max_iter=5)
    yield from fit_and_use("LDA", "sparse", *lda, x, None, "transform")


def recommender(data: Inputs) -> Iterator[Case]:
    """Alternating least squares, and ten items for each user."""
    x = data.events
    own = parley.ALS(32, l2=1, alpha=10, run={"epochs": 15})
    peer = AlternatingLeastSquares(32, regularization=1, alpha=10, iterations=15, num_threads=1)
    yield Case("als fit", "Python", "sparse", data.rows, lambda: own.fit(x), "implicit", lambda: peer.fit(x, False))
    users = np.arange(x.shape[0])
    yield Case("recommend", "Python", "sparse", data.rows, own.recommend, "implicit", lambda: peer.recommend(users, x))


GROUPS = linear, layouts, families, sparse, trees, network, nonlinear, topics, recommender
