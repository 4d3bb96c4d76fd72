"""The scikit-learn transformers for topic models."""

import copy
import math
import os
from collections.abc import Mapping
from dataclasses import KW_ONLY, dataclass
from pathlib import Path
from typing import Any, Self

import numpy as np
import pyarrow as pa
from numpy.typing import NDArray
from sklearn.base import ClassNamePrefixFeaturesOutMixin, TransformerMixin
from sklearn.utils.validation import check_array, check_is_fitted, check_non_negative

from ._completion import complete
from ._corpus import Corpus, Form, as_corpus
from ._errors import InputError, warn
from ._estimator import Estimator
from ._inputs import input_columns
from ._lists import vector_columns
from ._model import Model
from ._scratch import scratch_directory
from ._table import collected, content_of, is_table, table_of
from ._terms import Bags, Vocabulary, vocabulary_for
from ._unknown import explains_unknown
from ._variance import Variance, variance_of, warn_of_rounding

# The keys of `data` that say nothing about the form of the rows, or about their columns.
NEUTRAL_KEYS = {"holdout", "refit"}


def _repeatable(X: Any) -> Any:
    """Return rows in a form that can be read several times."""
    return as_corpus(collected(X))


def _has_only_numbers(table: pa.Table) -> bool:
    """Report whether all cells of a table are numbers or booleans, and none is missing."""
    return all(content_of(column) in ("numbers", "bool") and not column.null_count for column in table.columns)


@explains_unknown
@dataclass(repr=False, eq=False)
class TopicModel(ClassNamePrefixFeaturesOutMixin, TransformerMixin, Estimator):  # type: ignore[misc]
    """The base of LSI, LDA and NMF."""

    n_components: int = 2
    _: KW_ONLY
    id2word: Mapping[int, str] | None = None
    tolerance: float | None = None
    passes: int | None = None

    def fit(self, X: Any, y: Any = None) -> Self:
        """Find the topics of a matrix, a table, documents or a path. `y` is ignored.

        Documents are any iterable of strings, of lists of tokens, or of bags of words with the ids of `id2word`.
        """
        if hasattr(y, "token2id"):
            raise InputError("fit ignores its second argument: give the dictionary to the constructor, as id2word")
        self._fit(_repeatable(X))
        return self

    def fit_transform(self, X: Any, y: Any = None, **parameters: Any) -> NDArray[np.float64]:
        """Find the topics, and return the vectors of the same rows. An iterable of documents is read only once."""
        X = _repeatable(X)
        return self.fit(X, y, **parameters).transform(X)

    def _fit(self, X: Any) -> None:
        """Do the work of `fit` for rows that can be read repeatedly."""
        section = {"topics": self.n_components, "tolerance": self.tolerance, "passes": self.passes} | self._section()
        own = {f"model.{key}": value for key, value in section.items()}
        if isinstance(X, Corpus) and X.form is not Form.TEXTS:
            self._fit_bags(X, own)
            return
        if self.id2word is not None:
            raise InputError(
                "id2word is for lists of tokens and bags of words: omit it. "
                "The columns of a matrix get their words from model_.topics(terms=...)"
            )
        X = table_of(X) if is_table(X) else X
        numbers = is_table(X) and self._is_matrix(X)
        if is_table(X) and not numbers and _has_only_numbers(X) and not self.data:
            self._matrix(X, reset=True)  # It rejects infinities and negative counts, as scikit-learn does.
        if isinstance(X, Corpus):
            self._forget()
            source = {"data.text.field": self._text_field(), "data.train": X.texts(self._text_field())}
        else:
            source = self._begin(X, as_matrix=numbers)
        keys = self._job(source | own)
        self._name_documents(keys)
        if "data.text.field" not in keys:
            self._list_numbers(keys)
        if keys["model.kind"] == "lsi" and "model.init" not in keys and (self._contents or "data.train.path" in keys):
            keys.setdefault("model.standardize", False)
        self._train(keys)
        if numbers:
            self.model_._column_names = X.column_names

    def _fit_bags(self, corpus: Corpus, own: Mapping[str, Any]) -> None:
        """Train on lists of tokens or bags of words. `own` has the job keys of the parameters."""
        if self.text is not None and len(self.text):
            raise InputError("text names a text column, but X has lists of tokens or bags of words: omit it")
        self._check_signs(corpus)
        earlier = self._earlier()
        if earlier and earlier.takes_tables:
            raise InputError("the model was trained on strings or a table, so an update needs rows of that form")
        vocabulary = vocabulary_for(corpus, self.id2word, self._earlier_vocabulary(earlier))
        self._forget()
        keys = self._job({"data.train": Bags(corpus, vocabulary), **own})
        if earlier:
            weight = earlier.info["job"]["data"].get("text", {}).get("weight")
        else:  # Tokens get the weights of strings, and bags keep theirs, as in a file.
            weight = "tfidf" if corpus.form is Form.TOKENS and own["model.kind"] != "lda" else None
        if weight:
            keys.setdefault("data.text.weight", weight)
        self._train(keys)
        self.model_._has_ids = vocabulary.has_ids
        self.model_._weighted = vocabulary.weighted

    def _earlier_vocabulary(self, earlier: Model | None) -> Vocabulary | None:
        """Return the columns of the model of `model.init`. In `partial_fit` more is known than its files say."""
        if earlier and self.__sklearn_is_fitted__() and self.model_.sha256 == earlier.sha256:
            return self.model_._vocabulary
        return earlier._vocabulary if earlier else None

    def partial_fit(self, X: Any, y: Any = None) -> Self:
        """Update the topics with new rows, without forgetting the earlier ones. The first call is `fit`."""
        if not self.__sklearn_is_fitted__():
            return self.fit(X)
        X = _repeatable(X)
        self._rows(X)  # It rejects other columns than before.
        updated = copy.copy(self)  # A failed update leaves the model as it was.
        if self.text is None and is_table(X) and "data.text.field" not in self._job({}):
            updated.text = self.model_._inputs.texts  # as they were detected
        with scratch_directory(self.shared) as scratch:
            self.model_.save(scratch)
            updated.model = {**(self.model or {}), "init": scratch}
            updated.fit(X)
        self.__dict__.update(updated.__dict__, model=self.model, text=self.text)
        return self

    def transform(self, X: Any) -> NDArray[np.float64]:
        """Return the vectors of the rows, with the shape (rows, topics)."""
        return self.model_.transform(self._rows(X))

    @property
    def n_iter_(self) -> int:
        """The number of passes over the training data."""
        check_is_fitted(self)
        return int(self.run_.report["epochs"])

    @property
    def _n_features_out(self) -> int:
        return int(self.model_.info["job"]["model"]["topics"])

    def _section(self) -> dict[str, Any]:
        """Return the kind and its own keys of the job's `model` section."""
        raise NotImplementedError

    def _tensor(self, name: str) -> NDArray[np.float64]:
        return self.model_._arrays[name].astype(float)

    def _combine(self, X: Any) -> NDArray[np.float64]:
        """Return the sums of the topics, weighted by the rows of X."""
        components, vectors = self.components_, check_array(X, accept_sparse=True)
        if vectors.shape[1] != len(components):
            raise InputError(f"X has {vectors.shape[1]} columns, but the model has {len(components)} topics")
        return np.asarray(vectors @ components)

    def _is_matrix(self, table: pa.Table) -> bool:
        """Report whether a table is passed as a matrix, since an earlier model or a key of `data` may need one."""
        contents, model = set(map(content_of, table.columns)), self.model or {}
        if not contents <= {"numbers", "bool"}:
            return False
        if earlier := self._earlier():
            return not earlier.takes_tables
        keys = (self.data or {}).keys()
        if keys <= NEUTRAL_KEYS:
            return False
        names_columns = keys & {"features", "read", "missing"} or "bool" in contents
        return not (names_columns or model.get("standardize") or any(column.null_count for column in table.columns))

    def _list_numbers(self, keys: dict[str, Any]) -> None:
        """List the columns of a table without categories, so that none is taken for a label or a code by its name."""
        if not self._contents or (self.data or {}).keys() - NEUTRAL_KEYS:
            return
        earlier = self._earlier()
        if "model.init" in keys and not (earlier and earlier.info["job"]["data"].get("features")):
            return  # An update keeps the features that were inferred for its model.
        known = input_columns(earlier._inputs.recipe) if earlier else set()  # They stay, even if they are empty now.
        vectors = vector_columns(keys["data.train"], self._contents)
        if all(of in ("numbers", "bool", None) or name in vectors for name, of in self._contents.items()):
            names = [name for name, of in self._contents.items() if of or name in known]
            if empty := sorted(self._contents.keys() - names):
                warn(f"the model leaves out the columns whose values are all missing: {', '.join(empty)}")
            keys["data.features"] = [{"numeric": names}]

    def _earlier(self) -> Model | None:
        """Return the model of `model.init`, if that is a local directory."""
        init = (self.model or {}).get("init")
        return Model(init) if init and Path(init).expanduser().is_dir() else None

    def _rows(self, X: Any) -> Any:
        width = len(getattr(self, "_contents", ()))
        if (
            width
            and isinstance(X, list | tuple)
            and all(isinstance(row, list | tuple) and len(row) == width for row in X)
        ):
            return super()._rows(X)  # These are rows of the training table, whose strings are cells and not tokens.
        X = as_corpus(X)
        if not isinstance(X, Corpus):
            return super()._rows(X)
        self._check_signs(X)
        return X

    def _check_signs(self, corpus: Corpus) -> None:
        if corpus.negative and self.__sklearn_tags__().input_tags.positive_only:
            raise InputError(f"the bags of words have negative values, which {type(self).__name__} cannot use: use LSI")

    def _matrix(self, X: Any, reset: bool, allow_nan: bool = False) -> Any:
        values = super()._matrix(X, reset, allow_nan)
        if self.__sklearn_tags__().input_tags.positive_only:
            check_non_negative(values, type(self).__name__)
        return values


@explains_unknown
@dataclass(repr=False, eq=False, kw_only=True)
class LSI(TopicModel):
    """Finds `n_components` topics by an exact truncated singular value decomposition.

    A matrix or a numeric table is decomposed as it is, like TruncatedSVD. Documents get tf-idf weights
    first. With `center` it is a PCA, also of a sparse matrix. docs/guides/python.md describes the other parameters.
    """

    center: bool = False

    def _fit(self, X: Any) -> None:
        if isinstance(X, np.ndarray) and (self.model or {}).get("standardize"):
            raise InputError("standardize needs a table: pass a DataFrame, or put a StandardScaler before LSI")
        super()._fit(X)
        self._variance: Variance | None = None
        # The data of a path may not fit in memory, so it is read only on demand.
        self._path = X if isinstance(X, str | os.PathLike) else None
        if self._path is None:
            rows = self._rows(X)
            self._variance = variance_of(self.run_, rows)
            if self.center and isinstance(rows, np.ndarray):
                warn_of_rounding(rows)

    def partial_fit(self, X: Any, y: Any = None) -> Self:
        """Update the topics with new rows, without forgetting the earlier ones. The first call is `fit`."""
        X = _repeatable(X)
        earlier = self._known_variance() if self.center and self.__sklearn_is_fitted__() else None
        super().partial_fit(X)
        if earlier is not None and self._path is None:
            self._variance = variance_of(self.run_, self._rows(X), earlier)
        return self

    def inverse_transform(self, X: Any) -> NDArray[np.float64]:
        """Return the rows that topic vectors X stand for, with the shape (rows, terms) and in the units of the data."""
        return self._combine(X) * self.model_._arrays.get("scale", 1.0) + self.mean_

    @property
    def explained_variance_(self) -> NDArray[np.float64]:
        """The variance of the training rows along each topic, as in PCA with `center`, and else in TruncatedSVD."""
        return self._required_variance().of_topics.copy()

    @property
    def explained_variance_ratio_(self) -> NDArray[np.float64]:
        """`explained_variance_` as shares of the total variance of the columns."""
        variance = self._required_variance()
        return variance.of_topics / variance.total

    @property
    def mean_(self) -> NDArray[np.float64]:
        """What is subtracted from each column: its mean with `center`, and otherwise 0."""
        return self._tensor("mean") if "mean" in self.model_._arrays else np.zeros(self.model_.info["columns"])

    @property
    def components_(self) -> NDArray[np.float64]:
        """The topics, with the shape (topics, terms)."""
        return self._tensor("components")

    @property
    def singular_values_(self) -> NDArray[np.float64]:
        """The singular value of each topic. The largest comes first."""
        return self._tensor("singular_values")

    def _section(self) -> dict[str, Any]:
        return {"kind": "lsi", "center": self.center or None}

    def _known_variance(self) -> Variance | None:
        check_is_fitted(self)
        if getattr(self, "_variance", None) is None:  # Pickles of earlier releases lack both attributes.
            self._variance = variance_of(self.run_, getattr(self, "_path", None))
        return self._variance

    def _required_variance(self) -> Variance:
        if (variance := self._known_variance()) is None:
            raise AttributeError(
                "the explained variance is unknown, since it needs exactly the rows that the model was trained on: "
                "fit on all rows at once, or use transform(X).var(axis=0)"
            )
        return variance


@explains_unknown
@dataclass(repr=False, eq=False)
class LDA(TopicModel):
    """Finds `n_components` topics by latent Dirichlet allocation, in documents or a matrix of term counts.

    `alpha` and `eta` are the Dirichlet priors that scikit-learn calls `doc_topic_prior` and `topic_word_prior`.
    They are learned by default. `transform` returns the shares of the topics, which sum to 1 in each row.
    docs/guides/python.md describes the other parameters.
    """

    n_components: int = 10
    _: KW_ONLY
    alpha: float | str | None = None
    eta: float | str | None = None

    @property
    def components_(self) -> NDArray[np.float64]:
        """The expected counts plus eta, with the shape (topics, terms). A row over its sum gives probabilities."""
        arrays = self.model_._arrays
        topics = arrays["topics"].astype(float)
        return np.asarray(topics * (arrays["topic_totals"] + topics.shape[1] * arrays["eta"])[:, None])

    @property
    def alpha_(self) -> NDArray[np.float64]:
        """The prior of each topic in a document."""
        return self._tensor("alpha")

    @property
    def eta_(self) -> float:
        """The prior of each term in a topic."""
        return float(self._tensor("eta")[0])

    def score(self, X: Any, y: Any = None) -> float:
        """Return the log-likelihood of every second token of each row, given the others. Higher is better."""
        return self._complete(X)[0]

    def perplexity(self, X: Any) -> float:
        """Return the perplexity by document completion, as in a job's metrics. Lower is better."""
        log_likelihood, tokens = self._complete(X)
        if tokens == 0:
            raise InputError("perplexity is undefined: no row of X has two or more tokens that the model knows")
        return math.exp(-log_likelihood / tokens)

    def _complete(self, X: Any) -> tuple[float, float]:
        counts, arrays = self.model_.features(self._rows(X)), self.model_._arrays
        check_non_negative(counts, type(self).__name__)
        return complete(counts, arrays["topics"], arrays["alpha"])

    def _section(self) -> dict[str, Any]:
        return {"kind": "lda", "alpha": self.alpha, "eta": self.eta}

    def __sklearn_tags__(self) -> Any:
        tags = super().__sklearn_tags__()
        tags.input_tags.positive_only = True
        return tags


@explains_unknown
@dataclass(repr=False, eq=False, kw_only=True)
class NMF(TopicModel):
    """Factorizes X ≈ W·H into non-negative matrices, with `n_components` topics and the Frobenius loss.

    `transform` returns W, and `components_` is H. Documents get tf-idf weights first. In scikit-learn's terms,
    `l1` is alpha_W · l1_ratio, and `l2` is alpha_W · (1 - l1_ratio).
    docs/guides/python.md describes the other parameters.
    """

    l1: float | None = None
    l2: float | None = None

    def _fit(self, X: Any) -> None:
        super()._fit(X)
        report, section = self.run_.report, self.model_.info["job"]["model"]
        self._squared_error: float | None = None
        if not section.get("l1") and not section.get("l2"):
            self._squared_error = 2 * report["rows"] * report["objective"]
        elif not isinstance(X, str | os.PathLike):  # The data of a path may not fit in memory.
            parts = (
                self.model_._features_in_parts(X) if isinstance(X, Corpus) else [self.model_.features(self._rows(X))]
            )
            squares = sum(np.square(part.data, dtype=float).sum() for part in parts)
            self._squared_error = (1 - self.run_.metrics["train"].get("explained", 1)) * squares

    def inverse_transform(self, X: Any) -> NDArray[np.float64]:
        """Return X·H for topic vectors X, with the shape (rows, terms)."""
        return self._combine(X)

    @property
    def components_(self) -> NDArray[np.float64]:
        """H, with the shape (topics, terms)."""
        return self._tensor("topics")

    @property
    def reconstruction_err_(self) -> float:
        """The Frobenius norm of X - W·H on the training data."""
        check_is_fitted(self)
        if self._squared_error is None:
            raise AttributeError(
                'reconstruction_err_ is not available for a path with l1 or l2: use run_.metrics["train"]["explained"]'
            )
        return math.sqrt(max(self._squared_error, 0))

    def _section(self) -> dict[str, Any]:
        return {"kind": "nmf", "l1": self.l1, "l2": self.l2}

    def __sklearn_tags__(self) -> Any:
        tags = super().__sklearn_tags__()
        tags.input_tags.positive_only = True
        return tags
