"""Writes oracle.json, the expected output of TestOracles, from the datasets in the current directory."""

import itertools
import json
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import statsmodels.api as sm
from scipy import stats
from sklearn import metrics
from sklearn.decomposition import NMF
from sklearn.feature_extraction.text import TfidfVectorizer
from sklearn.linear_model import QuantileRegressor

Json = dict[str, Any]

table = pd.read_csv("table.csv")
design = pd.DataFrame(
    {
        "bias": 1,
        "a": table.a.fillna(table.a.mean()),
        "a missing": table.a.isna(),
        "b": table.b,
        "city=Lima": table.city == "Lima",
        "city=Rome": table.city == "Rome",
    }
).astype(float)
numeric = [{"numeric": "a"}, {"numeric": "b"}]
features = [*numeric, {"category": "city", "reference": "Oslo"}]

vectorizer = TfidfVectorizer()
documents = vectorizer.fit_transform(pd.read_csv("documents.csv").text).toarray()
text = {"train": "documents.csv", "text": {"field": "text", "min_df": 1, "max_df": 1, "stop": "none"}}


def case(name: str, data: Json, model: Json, commands: Json, tolerance: float = 1e-4) -> Json:
    return {
        "name": name,
        "job": {"data": {"train": "table.csv", **data}, "model": model, "output": "out"},
        "tolerance": tolerance,
        "commands": [{"line": line, "want": want} for line, want in {"train job.yaml": {}, **commands}.items()],
    }


def coefficients(fit: Any, confidence: float, ratios: bool) -> list[Json]:
    low, high = fit.conf_int(1 - confidence).T.to_numpy()
    rows = pd.DataFrame({"estimate": fit.params, "std_error": fit.bse, "low": low, "high": high})
    if ratios:
        rows = rows.assign(z=fit.tvalues, p=fit.pvalues, ratio=np.exp(fit.params))
        rows = rows.assign(ratio_low=np.exp(low), ratio_high=np.exp(high))
    return list(rows.rename_axis("name").reset_index().to_dict("records"))


def glm_metrics(kind: str, power: float, y: Any, mean: Any, weight: Any) -> Json:
    """Returns the metrics of parley evaluate."""
    weighted = {"sample_weight": weight}
    found = {"mean_label": np.average(y, weights=weight), "mean_prediction": np.average(mean, weights=weight)}
    if kind == "logistic":
        return found | {
            "logloss": metrics.log_loss(y, mean, **weighted),
            "auc": metrics.roc_auc_score(y, mean),
            "pr_auc": metrics.average_precision_score(y, mean),
            "f1": metrics.f1_score(y, mean > 0.5),
        }
    deviance, explained = ("mse", "r2") if kind == "linear" else (f"{kind}_deviance", "d2")
    return found | {
        "mae": metrics.mean_absolute_error(y, mean, **weighted),
        deviance: metrics.mean_tweedie_deviance(y, mean, power=power, **weighted),
        explained: metrics.d2_tweedie_score(y, mean, power=power, **weighted),
    }


def glm(kind: str, label: str, role: str, family: Any, power: float = 0) -> Json:
    """Returns the case of a GLM in which the column years is the weight, the exposure or the offset."""
    model = sm.GLM(table[label], design, family, **{"var_weights" if role == "weight" else role: table.years})
    fit = model.fit(tol=1e-13)
    summary = {
        "coefficients": coefficients(fit, 0.95, ratios=kind != "linear"),
        "deviance": fit.deviance,
        "null_deviance": fit.null_deviance,
        "dispersion": fit.scale,
        "log_likelihood": fit.llf,
        "aic": fit.aic,
        "residual_df": int(fit.df_resid),
    }
    if kind == "poisson" and label == "claim":
        summary["overdispersion"] = fit.pearson_chi2 / fit.df_resid
    robust = coefficients(model.fit(tol=1e-13, cov_type="HC0"), 0.8, ratios=False)
    commands = {
        "model summary out --robust=false": summary,
        "model summary out --robust --confidence=0.8": {"coefficients": robust},
    }
    if role == "weight":
        groups = table.assign(mean=fit.mu).groupby("city")
        segments = [{"metrics": glm_metrics(kind, power, g[label], g["mean"], g.years)} for _, g in groups]
        commands["evaluate out table.csv --by=city"] = {"segments": segments}
    keys = {"kind": kind, "inference": True} | ({"power": power} if kind == "tweedie" else {})
    return case(f"{kind}-{role}", {"label": label, role: "years", "features": features}, keys, commands, 1e-3)


def ridge(l2: float = 0.2) -> Json:
    """Has the covariance of the posterior, and the effective degrees of freedom in the AIC."""
    x, y = sm.add_constant(table[["years", "visits"]]).to_numpy(), table.sold.to_numpy()
    model = sm.GLM(y, x, sm.families.Binomial())
    penalty, w = len(y) * l2 * np.diag([0, 1, 1]), np.zeros(3)
    for _ in range(20):
        covariance = np.linalg.inv(penalty - model.hessian(w))
        w += covariance @ (model.score(w) - penalty @ w)
    want = {
        "coefficients": [{"estimate": w[i], "std_error": covariance[i, i] ** 0.5} for i in range(3)],
        "aic": -2 * np.trace(covariance @ model.hessian(w)) - 2 * model.loglike(w),
    }
    data = {"label": "sold", "features": [{"numeric": ["years", "visits"], "transform": []}]}
    return case("ridge", data, {"kind": "logistic", "inference": True, "l2": l2}, {"model summary out": want})


def slopes() -> Json:
    """Has a slope for each city, which training centers."""
    x = design[["bias", "b", "city=Lima", "city=Rome"]]
    fit = sm.OLS(table.price, x.assign(lima=x.b * x["city=Lima"], rome=x.b * x["city=Rome"])).fit()
    want = {"coefficients": [{"estimate": w, "std_error": e} for w, e in zip(fit.params, fit.bse, strict=True)]}
    data = {"label": "price", "features": [*features[1:], {"cross": ["b", "city"], "slope": True}]}
    return case("slopes", data, {"kind": "linear", "inference": True}, {"model summary out": want})


def quantile(q: float = 0.8) -> Json:
    x, y = design[["a", "a missing", "b"]], table.price
    predicted = QuantileRegressor(quantile=q, alpha=0).fit(x, y, table.years).predict(x)
    want = {
        "pinball_loss": metrics.mean_pinball_loss(y, predicted, alpha=q, sample_weight=table.years),
        "coverage": q,
    }
    data = {"label": "price", "weight": "years", "features": numeric}
    model = {"kind": "quantile", "quantile": q, "l2": 0}
    return case("quantile", data, model, {"evaluate out table.csv": {"metrics": want}}, 5e-3)


def comparison() -> Json:
    """For a mean over rows, the interval of the jackknife is about that of the paired t-test."""
    errors = [
        sm.OLS(table.price, x).fit().resid ** 2 for x in (design[["bias", "b"]], design[["bias", "a", "a missing"]])
    ]
    low, high = stats.ttest_rel(*errors).confidence_interval()
    want = {"against": {"differences": {"mse": {"difference": (low + high) / 2, "low": low, "high": high}}}}
    commands = {
        "train job.yaml output=other data.features[0].numeric=a": {},
        "evaluate out table.csv --against=other": want,
    }
    return case("comparison", {"label": "price", "features": numeric[1:]}, {"kind": "linear", "l2": 0}, commands, 0.03)


def nmf(l1: float = 1e-4, l2: float = 1e-3) -> Json:
    model = NMF(5, alpha_W=l1 + l2, l1_ratio=l1 / (l1 + l2), tol=1e-9, max_iter=9999, random_state=0)
    w, h = model.fit_transform(documents), model.components_
    rows, terms = documents.shape
    squares = ((documents - w @ h) ** 2).sum()
    penalty = sum(n * (l1 * f.sum() + l2 / 2 * (f**2).sum()) for n, f in ((terms, w), (rows, h)))
    want = {"objective": (squares / 2 + penalty) / rows, "metrics": {"train": {"explained": 1 - squares / rows}}}
    keys = {"kind": "nmf", "topics": 5, "l1": l1, "l2": l2, "tolerance": 1e-8}
    return case("nmf", text, keys, {"train job.yaml": want}, 1e-3)


def coherence(topic: Any) -> Json:
    has = documents.T[np.argsort(-abs(topic))[:10]] > 0
    u_mass, npmi = [], []
    for heavier, lighter in itertools.combinations(has, 2):
        both = heavier & lighter
        u_mass.append(np.log((both.sum() + 1) / heavier.sum()))
        npmi.append(np.log(heavier.mean() * lighter.mean()) / np.log(both.mean()) - 1 if both.any() else -1)
    return {"u_mass": np.mean(u_mass), "npmi": np.mean(npmi)}


def lsi(query: str = "ab,cz") -> Json:
    _, values, vectors = (x[:4] for x in np.linalg.svd(documents))
    cosines = metrics.pairwise.cosine_similarity(vectorizer.transform([query]) @ vectors.T, documents @ vectors.T)[0]
    topics = [{"singular_value": s, "coherence": coherence(v)} for s, v in zip(values, vectors, strict=True)]
    similar = [{"row": int(i) + 1, "cosine": cosines[i]} for i in np.argsort(-cosines)[:10]]
    commands = {"topics out --corpus=documents.csv": topics, f"similar out documents.csv {query}": similar}
    return case("lsi", text, {"kind": "lsi", "topics": 4}, commands)


families = sm.families
cases = [
    glm("linear", "price", "weight", families.Gaussian()),
    glm("logistic", "sold", "weight", families.Binomial()),
    glm("logistic", "sold", "offset", families.Binomial()),
    glm("poisson", "visits", "exposure", families.Poisson(), 1),
    glm("poisson", "claim", "weight", families.Poisson(), 1),
    glm("gamma", "amount", "weight", families.Gamma(families.links.Log()), 2),
    glm("tweedie", "claim", "weight", families.Tweedie(var_power=1.3), 1.3),
    ridge(),
    slopes(),
    quantile(),
    comparison(),
    nmf(),
    lsi(),
]
rounded = json.loads(json.dumps(cases), parse_float=lambda x: float(f"{float(x):.7g}"))
Path("oracle.json").write_text("[\n" + ",\n".join(map(json.dumps, rounded)) + "\n]\n")
