"""A trained model."""

import contextlib
import functools
import hashlib
import importlib
import itertools
import json
import os
import shutil
from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, Literal

import numpy as np
import pyarrow as pa
import scipy.sparse
from numpy.typing import NDArray

from . import _command
from ._corpus import Corpus, Parts, as_corpus
from ._errors import InputError, ParleyError, warn
from ._evaluation import Evaluation, Target, evaluation_of, listed, quoted, with_targets
from ._events import events_for, events_of_user, id_type, ids_of, item_filters, stored, with_new_users
from ._inputs import Inputs, Rows, source_of
from ._matrix import Matrix, numbers_of
from ._predictor import predictor
from ._scoring import check_keep, frame_of, result_like
from ._scratch import StrPath, scratch_directory
from ._stored import local_path, model_directory
from ._table import collected, is_table, table_of
from ._terms import Vocabulary, lines_of


class Model:
    """A trained model, loaded from a job's output directory or its `model` subdirectory.

    Of an output with versions it is the current one, unless `version` is the number of another, or "rejected".

    The files are read into memory, so the object can be pickled and outlives the directory.

    Its methods take rows in the form of the training data. A model of named columns takes a pandas, Polars or
    Arrow table, or a dict for one row, and matches columns by name, in any case. A model of numbered features takes a
    NumPy or SciPy matrix. A text model also takes a list of documents. Every model takes a path or URL. A topic model
    also takes any iterable of documents: strings, lists of tokens or bags of words, as in training.
    `encoding` is that of the text files at a path, such as "cp932", if it is not UTF-8.

    A model of the kind custom contains code. `predict`, `predict_table` and `evaluate` run it with your permissions,
    and so need `allow_exec=True`. Loading the model runs nothing.
    """

    #: Whether the code of a custom model may run, as with the flag --allow-exec.
    allow_exec = False

    _target = Target()
    # What ALS knows about its events, and its model does not: the types of users and items, and of the frame.
    _id_types = (pa.string(), pa.string())
    _polars = False
    # The names of the columns, if an estimator has passed a table as a matrix.
    _column_names: Sequence[str] | None = None
    # What an estimator knows about its tokens or bags of words, and the model's files do not: see Vocabulary.
    _has_ids = True
    _weighted = False

    def __init__(
        self, path: StrPath, *, version: int | Literal["rejected"] | None = None, allow_exec: bool = False
    ) -> None:
        self.allow_exec = allow_exec
        directory = local_path(path)
        if version is not None:
            directory = version_directory(directory, version)
        _command.run("model", "verify", "--", directory)
        self._read(directory)

    @classmethod
    def _just_trained(cls, output: StrPath) -> Model:
        """Load a model from our own temporary directory, without a process to verify it."""
        model = cls.__new__(cls)
        model._read(Path(output))
        return model

    def _read(self, directory: Path) -> None:
        self._files = _files_of(directory)
        #: All of model.json.
        self.info: dict[str, Any] = json.loads(self._files["model.json"])
        #: Whether the model takes columns by name. Otherwise it takes a matrix.
        self.takes_tables = self.kind == "als" or not self._transform.get("sparse")

    @property
    def kind(self) -> str:
        """The `model.kind` of the job."""
        return str(self.info["kind"])

    @property
    def sha256(self) -> str:
        """The hash of the parameters, and of a custom model's code, which `parley train` prints."""
        files = self.info["files"]
        if self._has_code:
            parts = [files["params.safetensors"], files["code.zip"], *self.info["entry_point"]]
            return hashlib.sha256("\n".join(parts).encode()).hexdigest()
        return str(self.info.get("sparse", {}).get("dense_sha256") or files["params.safetensors"])

    @property
    def _has_code(self) -> bool:
        return "code.zip" in self.info["files"]

    def _consent(self) -> list[str]:
        """Return the flags of a command that predicts. Raise an error if that would run code without consent."""
        if self._has_code and not self.allow_exec:
            raise InputError(
                "the model contains code, which would run on this machine with your permissions: if you trust its "
                "author, pass allow_exec=True to parley.Model or parley.train, or set model.allow_exec = True"
            )
        return ["--allow-exec"] if self._has_code else []

    @property
    def _runs_in_own_python(self) -> bool:
        """Whether the model is a PyTorch module whose job names no interpreter that this machine has."""
        model = self.info["job"]["model"]
        return bool(model.get("torch")) and not shutil.which(model.get("python", ""))

    def _check_no_code(self, method: str) -> None:
        if self._has_code:
            raise InputError(f"{method} is not for a model of kind {self.kind}: use predict, which gives its outputs")

    @property
    def classes(self) -> NDArray[Any]:
        """The class labels, in the order of `predict_proba`. Empty for regression and topic models."""
        names = self.info.get("label_names")
        if names and all(name.removeprefix("-").isdecimal() for name in names):  # codes beyond float32
            return np.array([int(name) for name in names])
        return np.array(names or self.info.get("labels") or [])

    @property
    def threshold(self) -> float | None:
        """The decision threshold that `model.threshold` has stored in a binary classifier, or None."""
        return float(self.info["threshold"]) if "threshold" in self.info else None

    @property
    def _transform(self) -> dict[str, Any]:
        return dict(json.loads(self._files.get("transform.json", '{"sparse": true, "recipe": {}}')))

    @functools.cached_property
    def _inputs(self) -> Inputs:
        if self.kind == "als":
            raise InputError("a model of kind als does not predict for rows: use recommend or similar_items")
        return Inputs(self.info, self._transform)

    @functools.cached_property
    def _vocabulary(self) -> Vocabulary:
        text = self._files.get("vocabulary.txt")
        lines = None if text is None else text.decode(errors="replace").split("\n")[:-1]
        return Vocabulary(self.info["columns"], lines, self._has_ids, self._weighted)

    def _convert(self, rows: Any) -> Rows | StrPath:
        """Validate rows in memory. A path is returned as it is."""
        if self.info["job"]["model"].get("topics") and isinstance(corpus := as_corpus(rows), Corpus):
            return self._inputs.convert_corpus(corpus, self._vocabulary)
        return self._inputs.convert(rows)

    def __getstate__(self) -> dict[str, Any]:
        caches = ("_inputs", "_arrays", "_vocabulary")
        return {name: value for name, value in self.__dict__.copy().items() if name not in caches}

    @property
    def _loss(self) -> str:
        loss = self.info["job"]["model"].get("loss") or self.kind
        if isinstance(loss, dict):  # A custom loss predicts like the built-in loss of its link.
            return {"identity": "squared", "log": "poisson", "logit": "logistic"}[loss["link"]]
        return str(loss)

    def predict(self, rows: Any, *, encoding: str | None = None) -> Any:
        """Return what `parley predict` gives for each row.

        That is a label for the losses hinge and softmax, the probability of the second class for the
        logistic loss, and a number for the others. The result is a NumPy array. For a custom model it is a dict with
        an array for each output.
        """
        flags = _encoding_flags(rows, encoding)
        if self._has_code:
            return self._outputs(rows, flags)
        if self._loss not in ("hinge", "softmax"):
            return self._numbers(rows, 1, "predict", *flags)[:, 0]
        rows = self._convert(rows)
        if (indices := self._in_memory(rows, 1)) is not None:
            return self.classes.take(indices[:, 0].astype(np.intp))
        with self._on_disk() as scratch:
            arguments = ("predict", "--json", *flags, scratch, "--", source_of(rows, scratch))
            lines = _command.run(*arguments, scratch=scratch).splitlines()
        _check_count(rows, len(lines))
        parse = {"U": str, "f": float}.get(self.classes.dtype.kind, int)
        labels = {line: parse(json.loads(line)["prediction"]) for line in set(lines)}
        return np.array([labels[line] for line in lines], dtype=self.classes.dtype)

    def _outputs(self, rows: Any, flags: Sequence[str]) -> dict[str, NDArray[np.float32]]:
        """Return the named outputs of a custom model, with the shapes that its code gives them."""
        shapes = {output["name"]: output["shape"] or [] for output in self.info["job"]["model"]["module"]["outputs"]}
        if is_table(rows) and len(rows := table_of(rows)) == 0:  # The command refuses data without rows.
            return {name: np.empty((0, *shape), np.float32) for name, shape in shapes.items()}
        table = self._scores("predict", rows, ["--max-bad-rows=0", *flags])
        outputs = {}
        for name, shape in shapes.items():
            values = table[name].combine_chunks()
            outputs[name] = np.array(values.flatten() if shape else values, np.float32).reshape(len(table), *shape)
        return outputs

    def predict_proba(self, rows: Any, *, encoding: str | None = None) -> NDArray[np.float64]:
        """Return the probabilities of `classes`, with the shape (rows, classes)."""
        self._check_no_code("predict_proba")
        if self._loss == "softmax":
            flags = _encoding_flags(rows, encoding)
            return self._numbers(rows, len(self.classes), "predict", "--probabilities", *flags)
        if self._loss != "logistic":
            raise InputError(f"this {self.kind} model has no probabilities: they require a logistic or softmax loss")
        positive = self.predict(rows, encoding=encoding)
        both = np.empty((len(positive), 2))
        np.subtract(1, positive, out=both[:, 0])
        both[:, 1] = positive
        return both

    def predict_interval(self, rows: Any, coverage: float = 0.9, *, encoding: str | None = None) -> NDArray[np.float64]:
        """Return the lower and upper bounds of `parley predict --interval`, with the shape (rows, 2).

        The model must be a regression that was trained with `data.holdout` or `data.test`.
        """
        self._check_no_code("predict_interval")
        if not 0 < coverage < 1:
            raise InputError(f"coverage must be between 0 and 1, such as 0.9, not {coverage}")
        return self._numbers(rows, 2, "predict", *_encoding_flags(rows, encoding), interval=float(coverage))

    def predict_table(
        self,
        rows: Any,
        *,
        keep: str | Sequence[str] = (),
        explain: int = 0,
        probabilities: bool = False,
        threshold: float | None = None,
        interval: float | None = None,
        max_bad_rows: int | None = None,
        vector_column: str | None = None,
        encoding: str | None = None,
    ) -> Any:
        """Return the table that `parley predict` writes with the flags of the same names, or `parley transform`.

        A pandas frame gives one with the same index, and Polars and Arrow tables give their own type. Other rows
        give a data frame if pandas is installed. Bad rows have no prediction, and a reason in the column `error`.
        """
        rows = collected(rows)
        keep, is_path = list(listed(keep)), isinstance(rows, str | os.PathLike)
        flags = [f"--keep={quoted(name)}" for name in keep if is_path]
        if not is_path:  # Their columns need not pass through the command.
            check_keep(rows, keep)
        given: dict[str, object] = {
            "explain": explain or None,
            "threshold": threshold,
            "interval": interval,
            "max-bad-rows": max_bad_rows,
        }
        given["vector-column"] = vector_column
        flags += [f"--{name}={value}" for name, value in given.items() if value is not None]
        flags += ["--probabilities"] if probabilities else []
        flags += _encoding_flags(rows, encoding)
        command = "transform" if self.info["job"]["model"].get("topics") else "predict"
        if vector_column is not None and command != "transform":
            raise InputError(f"vector_column is for topic models, and this one has the kind {self.kind}: omit it")
        scores = self._scores(command, rows, flags)
        return frame_of(scores) if is_path else result_like(rows, keep, scores)

    def _scores(self, command: str, rows: Any, flags: Sequence[str]) -> pa.Table:
        """Return the table that a command writes for rows."""
        flags = [*flags, *self._consent()]
        with self._on_disk() as scratch:
            source = self._source(rows, scratch)
            return _table_from(scratch, command, *flags, scratch, "--", source, own_python=self._runs_in_own_python)

    def recommend(
        self,
        users: Any = None,
        top: int = 10,
        *,
        history: Any = None,
        new_items: Any = None,
        candidates: Any = None,
        exclude: Any = None,
        include_seen: bool = False,
        items: Any = None,
    ) -> Any:
        """Return a data frame with the `top` items of each user, as `parley recommend` does.

        `users` is one id or several, and all by default. `history` has the events of new users instead: a table, a
        path or a sparse matrix. `new_items` has events that are added to those of the training data, in the same forms,
        or the ids of items if `users` is one user.

        Only `candidates` are recommended, if they are given, and never the items of `exclude`. `items` is another name
        for `candidates`. With `include_seen`, users also get items that they have had. The columns are user, item, rank
        and score.
        """
        data, inputs = self._event_keys(), {}
        if not isinstance(top, int | np.integer):
            raise InputError("top must be an integer: the model knows its users' items, so omit their matrix")
        if users is not None and history is not None:
            raise InputError("give users or history, which names its own users, but not both")
        if history is not None and new_items is not None:
            raise InputError("give history, which replaces the users' events, or new_items, which adds to them")
        if history is not None:
            inputs["history"] = events_for(data, history)
        elif new_items is not None and users is None:
            inputs["new-items"] = events_for(data, new_items)
        elif new_items is not None and (added := events_of_user(data, users, new_items)).num_rows:
            inputs["new-items"] = added
        elif users is not None:
            inputs["users"] = ids_of(users, data["user"])
        asked = [id_type(rows, data["user"]) for rows in inputs.values()]
        if scipy.sparse.issparse(history):
            inputs["history"] = with_new_users(inputs["history"], data["user"])
        inputs |= item_filters(data["item"], candidates, items, exclude)
        flags = f"--top={top}", f"--include-seen={bool(include_seen)}"
        return self._recommend(inputs, asked[0] if asked else self._id_types[0], *flags)

    def similar_items(
        self, item: Any, top: int = 10, *, candidates: Any = None, exclude: Any = None, items: Any = None
    ) -> Any:
        """Return a data frame with the `top` items that are most like one, as `parley recommend --like` does.

        `candidates`, `exclude` and `items` are as in `recommend`.
        """
        if np.ndim(item) > 0:
            raise InputError("similar_items takes one item: call it for each")
        name = int(item) if isinstance(item, float | np.floating) and float(item).is_integer() else item
        filters = item_filters(self._event_keys()["item"], candidates, items, exclude)
        return self._recommend(filters, None, f"--top={top}", f"--like={name}")

    def _event_keys(self) -> Any:
        if self.kind != "als":
            raise InputError(f"a model of kind {self.kind} does not recommend: train one of kind als")
        return self.info["job"]["data"]

    def _recommend(self, inputs: dict[str, Any], user_type: pa.DataType | None, *flags: str) -> Any:
        with self._on_disk() as scratch:
            files = [f"--{name}={stored(rows, scratch / f'{name}.arrow')}" for name, rows in inputs.items()]
            found = _table_from(scratch, "recommend", *flags, *files, scratch)
        users = {} if user_type is None else {"user": found["user"].cast(user_type)}
        ranking = {"item": found["item"].cast(self._id_types[1]), "rank": found["rank"], "score": found["score"]}
        table = pa.table(users | ranking)
        return importlib.import_module("polars").from_arrow(table) if self._polars else frame_of(table)

    def evaluate(
        self,
        rows: Any,
        y: Any = None,
        *,
        sample_weight: Any = None,
        by: str | Sequence[str] = (),
        against: Model | StrPath | None = None,
        threshold: float | None = None,
        importance: bool = False,
        require: str | Sequence[str] = (),
        html: StrPath | None = None,
        unlabeled: bool = False,
        max_bad_rows: int = 0,
        include_seen: bool = False,
        predictions: str | None = None,
        encoding: str | None = None,
    ) -> Evaluation:
        """Measure the model on labeled rows, as `parley evaluate` does with the flags of the same names.

        A table or a path has its labels and weights in the columns of the training data. For a matrix, or a table
        without these columns, pass them as `y` and `sample_weight`. If a requirement is not met, `RequirementError`
        is raised, which has the `evaluation`.

        `predictions` names a column with stored predictions, which are measured instead. It needs no features.
        """
        flags = ["--json", f"--importance={bool(importance)}", f"--unlabeled={bool(unlabeled)}"]
        flags += [f"--max-bad-rows={max_bad_rows}", *(f"--require={text}" for text in listed(require))]
        flags += [f"--include-seen={bool(include_seen)}", *(f"--by={quoted(name)}" for name in listed(by))]
        if threshold is not None:
            flags.append(f"--threshold={float(threshold)!r}")
        if html is not None:
            flags.append(f"--html={Path(html).expanduser()}")
        if self._has_code and (y is not None or sample_weight is not None):
            raise InputError("the loss of a custom model names its own columns: put y and sample_weight into the table")
        flags += self._consent() + _encoding_flags(rows, encoding)
        with self._on_disk() as scratch:
            if isinstance(against, Model):
                against._consent()  # The one flag of the command covers both models.
                against.save(scratch / "against")
                against = scratch / "against"
            if against is not None:
                flags.append(f"--against={os.fspath(against)}")
            if predictions is None:
                source = self._labeled(rows, y, sample_weight, scratch, unlabeled)
            else:
                flags.append(f"--predictions={predictions}")
                source = self._with_predictions(rows, y, sample_weight, scratch)
            return evaluation_of([*flags, "--", scratch / "model", source], scratch, self._runs_in_own_python)

    def _with_predictions(self, rows: Any, y: Any, weights: Any, scratch: Path) -> StrPath:
        """Return the path of a table with stored predictions, labels and weights."""
        if isinstance(rows, str | os.PathLike):
            if y is not None or weights is not None:
                raise InputError("a path has its own labels and weights: omit y and sample_weight")
            return rows
        if not is_table(rows):
            raise InputError("predictions names a column, but the rows are not a table: pass a data frame or a path")
        table = table_of(rows)
        # A model of sparse rows has no column for its labels, and the command reads them from "label".
        recipe = {"label": {"column": "label"}} | self._inputs.recipe
        return stored(with_targets(table, recipe, self._target.labels_of(table, y), weights), scratch / "rows.arrow")

    def _labeled(self, rows: Any, y: Any, weights: Any, scratch: Path, unlabeled: bool) -> StrPath:
        """Return the path of rows with their labels and weights."""
        if self.kind == "als":
            if y is not None or weights is not None:
                raise InputError("events have no labels, and their own weights: omit y and sample_weight")
            return stored(events_for(self._event_keys(), rows), scratch / "rows.arrow")
        rows = self._convert(rows)
        if not isinstance(rows, Rows):
            if y is not None or weights is not None:
                raise InputError("a path has its own labels and weights: omit y and sample_weight")
            return source_of(rows, scratch)
        if isinstance(rows.data, Parts):
            if y is not None or weights is not None:
                raise InputError("these documents take no labels or weights: omit y and sample_weight")
            return source_of(rows, scratch)
        y = None if unlabeled else self._target.labels_of(rows.data, y)
        if not isinstance(rows.data, Matrix):
            rows.data = with_targets(rows.data, self._inputs.recipe, y, weights)
            return source_of(rows, scratch)
        if y is None and not unlabeled and not self.info["job"]["model"].get("topics"):
            raise InputError("a matrix has no labels: pass them as y")
        rows.data.labels = None if y is None else numbers_of("labels", y, len(rows))
        rows.data.weights = None if weights is None else numbers_of("sample weights", weights, len(rows))
        return source_of(rows, scratch)

    def transform(self, rows: Any, *, encoding: str | None = None) -> NDArray[np.float64]:
        """Return what `parley transform` gives, with the shape (rows, topics)."""
        self._check_no_code("transform")
        topics = self.info["job"]["model"].get("topics", 0)
        return self._numbers(rows, topics, "transform", *_encoding_flags(rows, encoding))

    def topics(
        self, top: int = 10, *, terms: Any = None, corpus: Any = None, html: StrPath | None = None
    ) -> list[dict[str, Any]]:
        """Return the topics with their `top` most important terms, as `parley topics --json` does.

        `terms` names the columns of a model of a matrix: it is a fitted vectorizer, a list, a gensim Dictionary or a
        dict from ids to words. `html` is a file for the topic browser. `corpus` adds each topic's coherence, and
        example documents to the browser.
        """
        flags = ["--json", f"--top={top}"]
        if terms is None and "vocabulary.txt" not in self._files:
            terms = self._column_names
        if html is not None:
            flags.append(f"--html={Path(html).expanduser()}")
        with self._on_disk() as scratch:
            if terms is not None:
                self._write_terms(terms, scratch / "model")
            if corpus is not None:
                flags.append(f"--corpus={os.fspath(self._source(corpus, scratch))}")
            return list(json.loads(_command.run("topics", *flags, scratch, scratch=scratch)))

    def _write_terms(self, terms: Any, directory: Path) -> None:
        """Add a vocabulary to a copy of the model."""
        names = self._names_of(terms)
        if "vocabulary.txt" in self._files:
            if names != self._vocabulary.lines:
                raise InputError("the model has its own terms: omit terms")
            return
        if len(names) != self.info["columns"]:
            raise InputError(f"terms has {len(names)} names, but the model has {self.info['columns']} columns")
        text = "".join(str(name).replace("\n", r"\n").replace("\r", r"\r") + "\n" for name in names).encode()
        files = self.info["files"] | {"vocabulary.txt": hashlib.sha256(text).hexdigest()}
        (directory / "vocabulary.txt").write_bytes(text)
        # The job must keep its spelling, so only the last field is written anew.
        head, key, _ = self._files["model.json"].rpartition(b'"files":')
        (directory / "model.json").write_bytes(head + key + json.dumps(files).encode() + b"}")

    def _names_of(self, terms: Any) -> list[Any]:
        """Return the names that the argument `terms` gives to the columns."""
        if hasattr(terms, "get_feature_names_out"):
            return list(terms.get_feature_names_out())
        # The keys of a vocabulary_ are words, and not in the order of the columns.
        if isinstance(terms, str | set) or (isinstance(terms, Mapping) and any(isinstance(key, str) for key in terms)):
            raise InputError(
                "terms must be a fitted vectorizer, a list in the order of the columns, or a mapping from ids to words"
            )
        if not isinstance(terms, Mapping):
            return list(terms)
        lines = lines_of(terms, "terms")
        if self.info["job"]["data"]["train"]["format"] == "matrix-market":  # Bags of words may lack the last ids.
            return lines[: self.info["columns"]]
        return lines

    def similar(
        self, corpus: Any, query: Any, top: int = 10, *, keep: str | Sequence[str] = ()
    ) -> list[dict[str, Any]]:
        """Return the `top` documents that are most similar to a query, as `parley similar --json` does.

        The query is a text, a list of tokens or a bag of words. Each document has its `row`, counted from 1, its
        `cosine`, and the columns `keep`. The corpus's vectors are cached.
        """
        flags = ["--json", f"--top={top}", *(f"--keep={quoted(name)}" for name in listed(keep))]
        with self._on_disk() as scratch:
            arguments: list[StrPath]
            if isinstance(query, str):
                (scratch / "query").write_text(query, encoding="utf-8")  # As an argument, it might name a file.
                arguments = ["--", scratch, self._source(corpus, scratch), scratch / "query"]
            else:
                self._write_query(query, scratch / "query.arrow")
                arguments = [f"--queries={scratch / 'query.arrow'}", "--", scratch, self._source(corpus, scratch)]
            found = list(json.loads(_command.run("similar", *flags, *arguments, scratch=scratch)))
        if not isinstance(query, str):
            for document in found:
                del document["query"]
        return found

    def _write_query(self, query: Any, path: Path) -> None:
        """Write a list of tokens or a bag of words as a dataset of one row."""
        if not isinstance(document := as_corpus([query]), Corpus):
            raise InputError(
                "the query must be a text, a list of tokens or a bag of words: "
                "for rows of a matrix, compare the results of transform"
            )
        rows = self._inputs.convert_corpus(document, self._vocabulary)
        if self._features_of(rows).nnz == 0:
            raise InputError("the query has no terms in the model's vocabulary: use other words")
        rows.write(path)

    def summary(self, *, robust: bool | None = None, confidence: float = 0.95) -> Any:
        """Return the coefficients of a model trained with `model.inference`, as `parley model summary` does.

        The result is a pandas data frame, indexed by name. Its `attrs` have the deviance and the other statistics.
        By default, the standard errors are robust only for overdispersed counts.
        """
        import pandas as pd  # Only this method needs it.

        flags = ["--json", f"--confidence={float(confidence)!r}"]
        if robust is not None:
            flags.append(f"--robust={bool(robust)}")
        with self._on_disk() as scratch:
            summary = json.loads(_command.run("model", "summary", *flags, scratch, scratch=scratch))
        frame = pd.DataFrame(summary.pop("coefficients")).set_index("name")
        frame.attrs.update(summary)
        return frame

    def effects(self, html: StrPath | None = None) -> list[dict[str, Any]]:
        """Return the features and pairs of an additive model by importance, as `parley model show` does.

        With `html`, also draw them into that file. A plain linear model is drawn too, but has no ranking.
        """
        self._check_no_code("effects")
        flags = [] if html is None else [f"--html={Path(html).absolute()}"]
        return list(self._show(*flags).get("effects", []))

    def _show(self, *flags: str) -> Any:
        with self._on_disk() as scratch:
            return json.loads(_command.run("model", "show", "--json", "--top=0", *flags, scratch, scratch=scratch))

    def arrays(self) -> dict[str, NDArray[Any]]:
        """Return the tensors, with the `names` and the units of the columns, as `parley model export` does."""
        return {name: array.copy() for name, array in self._arrays.items()}

    @functools.cached_property
    def _arrays(self) -> dict[str, NDArray[Any]]:
        with self._on_disk() as scratch:
            # The array `unsupported` says what the command warns of, and attributes such as `coef_` are not affected.
            options = ("--to=npz", f"--out={scratch / 'model.npz'}")
            _command.run("model", "export", scratch, *options, scratch=scratch, on_warning=lambda _: None, reuse=True)
            with np.load(scratch / "model.npz") as arrays:
                return dict(arrays)

    def to_sql(self, table: str = "input", dialect: str = "duckdb") -> str:
        """Return a SELECT that adds a column `prediction` to a table, as `parley model export --to sql` does."""
        with self._on_disk() as scratch:
            options = ("--to=sql", f"--table={table}", f"--dialect={dialect}")
            return _command.run("model", "export", scratch, *options, scratch=scratch).decode()

    def to_onnx(self) -> bytes:
        """Return the content of an ONNX file, as `parley model export --to onnx` writes it."""
        with self._on_disk() as scratch:
            _command.run("model", "export", scratch, "--to=onnx", "--out", scratch / "model.onnx", scratch=scratch)
            return (scratch / "model.onnx").read_bytes()

    def to_lightgbm(self) -> str:
        """Return the trees of gbdt for `lightgbm.Booster(model_str=...)`. Warnings say what its input needs."""
        with self._on_disk() as scratch:
            _command.run("model", "export", scratch, "--to=lightgbm", "--out", scratch / "model.txt", scratch=scratch)
            return (scratch / "model.txt").read_text(encoding="utf-8")

    def features(self, rows: Any) -> Any:
        """Return the features that the model computes from rows, as a SciPy CSR matrix."""
        self._check_no_code("features")
        return self._features_of(self._convert(rows))

    def _features_of(self, rows: Rows | StrPath) -> Any:
        if response := self._ask(rows, Features=True):
            arrays = itertools.batched(response["Arrays"], 3, strict=True)
            parts = [_sparse_matrix(*part, width=self.info["columns"]) for part in arrays]
            return parts[0] if len(parts) == 1 else scipy.sparse.vstack(parts, "csr")
        with self._on_disk() as scratch:
            source = source_of(rows, scratch)
            made = scratch / "rows.npz"
            _command.run("data", "convert", "--unlabeled", "--model", scratch, "--", source, made, scratch=scratch)
            return scipy.sparse.load_npz(made)

    def _features_in_parts(self, corpus: Corpus) -> Iterator[Any]:
        """Yield the `features` of documents, without holding them all in memory."""
        rows = self._inputs.convert_corpus(corpus, self._vocabulary)
        assert isinstance(rows.data, Parts)
        for part in rows.data.read():
            yield self._features_of(Rows(part, rows.zero_based, rows.durations))

    def save(self, path: StrPath) -> None:
        """Write the model to a new or empty directory, which all commands accept as MODEL."""
        directory = Path(path).expanduser()
        directory.mkdir(parents=True, exist_ok=True)
        if any(directory.iterdir()):
            raise InputError(f"{path} is not empty: choose another directory")
        for name, content in self._files.items():  # The last one is model.json, which marks a model as complete.
            (directory / name).write_bytes(content)

    @contextlib.contextmanager
    def _on_disk(self) -> Iterator[Path]:
        with scratch_directory() as scratch:
            self.save(scratch / "model")
            yield scratch

    def _numbers(self, rows: Any, width: int, *command: str, interval: float | None = None) -> NDArray[np.float64]:
        """Return the predictions, probabilities, bounds or vectors of a command, with the shape (rows, width)."""
        rows = self._convert(rows)
        options = {"Vectors": "transform" in command, "Probabilities": "--probabilities" in command}
        if (numbers := self._in_memory(rows, width, Interval=interval, **options)) is not None:
            return numbers
        flags = ["--max-bad-rows=0"] if interval is None else ["--max-bad-rows=0", f"--interval={interval}"]
        with self._on_disk() as scratch:
            table = _table_from(scratch, *command, *flags, scratch, "--", source_of(rows, scratch))
        _check_count(rows, len(table))
        # The columns that an option adds come last.
        columns = table.columns[-width:] if interval or options["Probabilities"] else table.columns[:width]
        return np.column_stack([column.to_numpy() for column in columns]).astype(np.float64, copy=False)

    def _in_memory(self, rows: Rows | StrPath, width: int, **options: object) -> NDArray[np.float64] | None:
        """Return so many numbers for each row from the child process, or None if the rows need the command."""
        if not isinstance(rows, Rows):
            return None
        numbers = np.empty((len(rows), width))
        if not (response := self._ask(rows, numbers, **options)):
            return None if len(rows) else numbers
        for text in response["Warnings"] or []:
            warn(text)
        return numbers

    def _ask(self, rows: Rows | StrPath, out: Any = None, **options: object) -> Any:
        """Return the response of the child process, or None if the rows need the command."""
        if isinstance(rows, Rows) and not self._inputs.lacks_column(rows):
            with contextlib.suppress(pa.ArrowException):  # Some types of columns cannot be divided and joined.
                return predictor.ask(self, options | {"Rows": len(rows)}, rows.parts(), out)
        return None

    def _source(self, rows: Any, scratch: Path) -> StrPath:
        return source_of(self._convert(rows), scratch)

    def __repr__(self) -> str:
        what = " ".join(self.info["entry_point"]) if self._has_code else f"{self.info['columns']} columns"
        return f"<parley.Model {self.kind}: {what}, SHA-256 {self.sha256[:12]}>"


def _sparse_matrix(offsets: Any, columns: Any, values: Any, *, width: int) -> Any:
    """Decode the features in a response of the child process."""
    arrays = values.view(np.float32), columns.view(np.uint32), offsets.view(np.int32)
    return scipy.sparse.csr_matrix(arrays, (len(arrays[2]) - 1, width))


def _check_count(rows: Rows | StrPath, predicted: int) -> None:
    if isinstance(rows, Rows) and predicted != len(rows):
        raise ParleyError(f"parley returned {predicted} predictions for {len(rows)} rows")


def version_directory(output: Path, version: int | str) -> Path:
    """Return the directory of a version of an output, or of its rejected model."""
    rejected = version == "rejected"
    directory = output / "rejected" if rejected else output / "versions" / str(version)
    if (directory / "model.json").exists():
        return directory
    if rejected:
        raise InputError(f"{output} has no rejected model")
    raise InputError(f"{output} has no version {version!r}: parley.versions lists those that it keeps")


def _files_of(path: Path) -> dict[str, bytes]:
    """Read the files of a model, and again if a job has published another one meanwhile. The last is model.json."""
    while True:
        directory = model_directory(path)
        description = directory / "model.json"
        about = b""
        try:
            about = description.read_bytes()
            files = {name: (directory / name).read_bytes() for name in json.loads(about)["files"]}
            if description.read_bytes() == about:
                return files | {"model.json": about}
        except FileNotFoundError:
            if description.exists() and description.read_bytes() == about:
                raise


def _table_from(scratch: Path, command: str, *arguments: StrPath, own_python: bool = False) -> pa.Table:
    """Run a command that writes a table, and return that."""
    out = scratch / "scores.arrow"
    _command.run(command, f"--out={out}", *arguments, scratch=scratch, own_python=own_python)
    with pa.OSFile(str(out)) as file:
        return pa.ipc.open_file(file).read_all()


def _encoding_flags(rows: Any, encoding: str | None) -> list[str]:
    """Return the flags of a command that reads rows in an encoding, which only a path has."""
    if encoding is None:
        return []
    if not isinstance(rows, str | os.PathLike):
        raise InputError("encoding is for a path or URL, and these rows are in memory: omit it")
    return [f"--encoding={encoding}"]
