"""How a check fails, and which refusals are expected."""

import re

import numpy as np

# (verdict, name, pattern on "combination: message"); the first match counts.
REFUSALS = [
    (
        "meaningless",
        "text, hashing, splines, slopes, l1 or an optimizer with trees",
        r"(text|hash|spline|slope|l1|optimizer.kind): [^;]*(not|nothing) for model.kind gbdt",
    ),
    ("meaningless", "sql, onnx or npz of a model with 2^29 columns", r"would have all \d+ parameters"),
    ("meaningless", "sql or onnx of a topic model", r"^(lsi|lda|nmf),.*: (sql supports|onnx is for)"),
    (
        "meaningless",
        "sql of fm, networks or sparse rows",
        r"sql supports the linear kinds|,libsvm\S* sql: parley: sql ",
    ),
    ("meaningless", "effect charts of fm and networks", r"only linear and additive models have effects"),
    ("meaningless", "named columns in libsvm", r"does nothing for format libsvm"),
    ("meaningless", "exposure without the log link", r"data.exposure: is only for"),
    (
        "meaningless",
        "class options without such classes",
        r"(model.class_weight|model.threshold): (does nothing|is only for)|negative_rate: is only for"
        r"|^(?!logistic)\w+\+inference,negative_rate",
    ),
    (
        "meaningless",
        "negative_rate with class_weight",
        r"negative_rate: cannot be used together with model.class_weight",
    ),
    (
        "meaningless",
        "offset or monotone with softmax",
        r"softmax.*data.offset: is only for|monotone: is not for model.(kind|loss) softmax",
    ),
    ("meaningless", "curves in fm and networks", r"(spline|monotone): is only for linear models"),
    (
        "meaningless",
        "inference with hinge, l1, hashing, streams, warm start, class weights, monotone or another optimizer",
        r"inference: does nothing for model.kind hinge|inference: cannot.*monotone"
        r"|(l1|hash|until|init|class_weight|kind): cannot be used together with model.inference",
    ),
    ("meaningless", "tune of lsi", r"lsi has no validation metric"),
    ("gap", "onnx with text or hashing", r"^\S*(text|hash|stream)\S* onnx: .*onnx cannot (compute the text|hash)"),
    ("gap", "sql with text", r"^\S*text\S* sql: .*sql cannot compute"),
    ("gap", "inference with gam or spline", r"model.inference: cannot be used together with"),
    ("gap", "inference for softmax and quantile", r"model.inference: does nothing"),
    ("gap", "inference with negative_rate", r"negative_rate: cannot be used together with model.inference"),
    ("gap", "curves with warm start", r"model.init: cannot be used together with"),
    ("gap", "curves with l1", r"model.l1: cannot be used together with"),
    ("gap", "curves with hashing", r"is not for hashed features"),
    ("gap", "curves on a stream", r"is not for streams, since curves"),
    ("gap", "tune on a stream", r" tune: .*run.until"),
    ("gap", "chosen threshold on a stream with data.test", r"threshold: must be a number with run.until"),
    ("gap", "mlp, gbdt, nmf or lsi on a stream", r"cannot be trained on a stream"),
    ("gap", "lda or nmf with hashed text", r"data.hash: gives half of all terms"),
    ("meaningless", "keys of supervised models in topic models", r"^(lsi|lda|nmf),(l1|l2|stop|weights):"),
    ("gap", "l1 in fm and networks", r"^(fm|mlp|wide_deep).*model.l1: is only for"),
    ("meaningless", "validation rows or several passes on a stream", r"cannot be used with run.until"),
    (
        "meaningless",
        "an optimizer or stopping rule of another method",
        r"must be lbfgs with|lbfgs requires a convex|run.stop: is not for (the )?optimizer",
    ),
]


class Fault(Exception):
    def __init__(self, oracle, detail=""):
        super().__init__(f"{oracle}: {detail}")
        self.oracle = oracle


class Refused(Exception):
    pass


def require(holds, oracle, detail=""):
    if not holds:
        raise Fault(oracle, detail)


def same(got, want, oracle, tolerance=2e-6, absolute=None):
    got, want = np.asarray(got, float), np.asarray(want, float)
    require(got.shape == want.shape, oracle, f"shape {got.shape}, not {want.shape}")
    wrong = ~(np.abs(got - want) <= (absolute or tolerance * np.maximum(1, np.abs(want))))
    if wrong.any():
        raise Fault(
            oracle,
            f"{wrong.sum()} of {wrong.size} differ, such as {got[wrong].flat[0]:.9g} and {want[wrong].flat[0]:.9g}",
        )


def classify(what, message):
    verdict, name = next(
        ((v, n) for v, n, pattern in REFUSALS if re.search(pattern, f"{what}: {message}")),
        ("FAULT", "unlisted refusal"),
    )
    return {"verdict": verdict, "name": name, "message": message}
