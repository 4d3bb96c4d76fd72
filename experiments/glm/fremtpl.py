"""Fits GLM1 of Noll, Salzmann and Wüthrich (2020) to freMTPL2 with Parley and with glum, and compares them.

The test set has the policies whose IDpol is a multiple of 10. Exits with 1 if the models differ.
"""

import argparse
import sys
import tempfile
import time
from pathlib import Path

import numpy as np
import pandas as pd
from glum import GeneralizedLinearRegressor
from problems import Array, Parley
from sklearn.metrics import mean_poisson_deviance

REFERENCES = {"VehPower": "4", "VehAge": "1", "DrivAge": "4", "VehBrand": "B1", "VehGas": "Diesel", "Region": "R24"}
NUMBERS = ["Area", "BonusMalus", "Density"]


def prepare(path: Path) -> pd.DataFrame:
    """Return the columns as the paper preprocesses them."""
    raw = pd.read_csv(path)
    return raw.assign(
        ClaimNb=raw["ClaimNb"].clip(upper=4),
        Exposure=raw["Exposure"].clip(upper=1),
        Area=raw["Area"].map(lambda letter: ord(letter) - ord("A") + 1),
        VehPower=raw["VehPower"].clip(upper=9).astype(str),
        VehAge=np.digitize(raw["VehAge"], [1, 11]).astype(str),
        DrivAge=np.digitize(raw["DrivAge"], [21, 26, 31, 41, 51, 71]).astype(str),
        BonusMalus=raw["BonusMalus"].clip(upper=150),
        Density=np.log(raw["Density"]),
    )


def design(table: pd.DataFrame) -> pd.DataFrame:
    levels = {name: [first, *sorted(set(table[name]) - {first})] for name, first in REFERENCES.items()}
    return table[NUMBERS].assign(**{name: pd.Categorical(table[name], order) for name, order in levels.items()})


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("data", type=Path, help="freMTPL2freq as csv")
    parser.add_argument("--parley", type=Path, default=Path("bin/parley"))
    args = parser.parse_args()
    table = prepare(args.data)
    held, x = table["IDpol"] % 10 == 0, design(table)
    train, test = table[~held], table[held]

    def show(name: str, predicted: Array, seconds: float) -> None:
        deviance = mean_poisson_deviance(test["ClaimNb"], predicted)
        print(f"{name}: test deviance x 100 {100 * deviance:.4f}, {seconds:.1f} s")

    show("constant", test["Exposure"] * train["ClaimNb"].sum() / train["Exposure"].sum(), 0)
    start, fitting = time.perf_counter(), {"X": x[~held], "y": train["ClaimNb"], "offset": np.log(train["Exposure"])}
    glm = GeneralizedLinearRegressor(family="poisson", alpha=0, drop_first=True, gradient_tol=1e-8).fit(**fitting)
    errors = glm.std_errors(**fitting, robust=False, dispersion=1, expected_information=True)
    show("glum", glm.predict(x[held], offset=np.log(test["Exposure"])), time.perf_counter() - start)
    features = [{"numeric": NUMBERS}, *({"category": name, "reference": level} for name, level in REFERENCES.items())]
    with tempfile.TemporaryDirectory() as directory:
        parley, data = Parley(args.parley, Path(directory)), {"label": "ClaimNb", "exposure": "Exposure"}
        test.to_parquet(parley.directory / "test.parquet")
        report = parley.train(train, data | {"features": features}, {"kind": "poisson", "inference": True})
        show("parley", parley.predict("test.parquet"), report["seconds"]["total"])
        ours = pd.DataFrame(parley.summary()["coefficients"]).set_index("name")
    ours = ours.loc[["bias", *(name.replace("[", "=").rstrip("]") for name in glm.feature_names_)]]
    apart = np.abs((ours["estimate"] - np.r_[glm.intercept_, glm.coef_]) / errors).max()
    ratio = np.abs(ours["std_error"] / errors - 1).max()
    print(f"{len(ours)} parameters in {report['epochs']} passes")
    print(f"estimates differ by {apart:.1e} standard errors at most, and standard errors by {ratio:.1e} of their size")
    return int(not (apart < 0.01 and ratio < 0.01))


if __name__ == "__main__":
    sys.exit(main())
