"""The package encodes cells as the binary does, although each has its own code for that."""

import datetime
import decimal

import numpy as np
import pyarrow as pa
import pytest

import parley

DAY = datetime.date(2025, 3, 1)
NOON = datetime.datetime(2025, 3, 1, 12, 0, 30)
HOUR = datetime.timedelta(hours=1)
TRAINING = {
    "name": ["a", "NA", "007", "é b"],
    "code": [0, -3, 2**63 - 1, 61],
    "flag": [True, False, True, False],
    "day": [DAY] * 4,
    "names": [["a", "x|y"], ["q'\"r"], [], ["a", "a", "b", "c"]],
    "codes": [[1, 2], [7], [], [4, 5, 6, 8]],
    "number": [0.5, 1.5, 2.5, 3.5],
    "count": [1, 2, 3, 4],
    "counts": [[1], [2, 3], [], [4]],
    "numbers": [[0.5], [2, 3], [], [4]],
    "vector": [[0.5, 1], [2, 3], [4, 5], [6, 7]],
    "scaled": [1.0, 20, 300, 4000],
    "time": pa.array([NOON + n * HOUR for n in (0, 1, 2, 9)], pa.timestamp("s", "Europe/Berlin")),
}
# Each has the six rows of the same columns in other types or spellings.
TYPED = {
    "name": ["a", "NA", "007", "7", "", "unknown"],
    "code": [0, -3, 2**63 - 1, 2**63 - 2, None, -999],
    "flag": [True, False, None, True, True, True],
    "day": [DAY, None, datetime.date(2025, 3, 2), DAY, DAY, DAY],
    "names": [["x|y", "q'\"r"], None, [], ["z", "a", None, "b"], ["unknown", ""], ["é b"]],
    "codes": [[1, 2], None, [], [9, 4, 5, 6, 8], [None, 0], [-999, 7]],
    "number": [0.1, None, np.nan, np.inf, -999, 1e-50],
    "count": [0, -5, 2**40, 1, 2, 3],
    "counts": [[1, None], None, [], [1, 2, 3, 4], [-999], [0]],
    "numbers": [[0.5, None], None, [], [1, 2, 3, 4], [-999], [np.nan]],
    "vector": [[0.5, 1], None, [None, 2], [np.nan, 1], [-999, 0], [1, 1]],
    "scaled": [0.0, None, np.nan, 1e6, -999, 17],
    "time": [NOON, None, NOON + 30 * HOUR, NOON + HOUR / 7, NOON - HOUR, NOON],
}
CONVERTED = TYPED | {
    "name": pa.array([b"a", b"NA", b"007", b"7", b"", None]),
    "code": [0.0, -3.0, 7.0, np.nan, None, 7.5],
    "flag": pa.array([7, 0, None, -999, 1, 2], pa.int16()).dictionary_encode(),
    "day": pa.array([decimal.Decimal(n) for n in ("7.00", "0", "-3", "7.5", "1", "2")]),
    "names": pa.array([["a", "b"]] * 6, pa.list_(pa.string(), 2)),
    "codes": pa.array([[1.0, 2.0], [np.nan], [], None, [7], [8]], pa.large_list(pa.float32())),
    "number": [True, False, None, True, True, True],
    "count": [0.0, -5.0, 3e9, 1, 2, 3],
    "counts": pa.nulls(6),
    "vector": pa.array([[1, 2]] * 6, pa.list_(pa.int8(), 2)),
    "scaled": pa.array([0.1, 2, None, 4, 5, 6], pa.float32()),
    "time": [DAY, None, DAY, DAY, DAY, DAY],
}
TEXTS = TYPED | {
    "code": ["0", "-3.00", "7.0", "07", "-999.0", " 7"],
    "flag": ["true", "True", "1", "false", "0", None],
    "day": ["2025-03-01", "2025-3-1", "", None, "NA", "a"],
    "names": ['["x|y", "q\'\\"r"]', "a | b", "['a' 'b']", "{a,NULL,é b}", "a", "[]"],
    "codes": ["[1, 2.0]", "[4 5  6 8]", "1|2|", "[np.int64(7), None]", "", "[007,7,]"],
    "number": ["1e3", "NA", "2.5", "-inf", "unknown", "true"],
    "count": ["9007199254740993", "3.0", "1e3", "+4", "-5", "0"],
    "counts": ["[1, null]", "NA", "1|2", "[3.0]", "7", None],
    "numbers": ["[0.5 nan]", "NA", "1|2.5", "[]", "7", None],
    "scaled": ["0", "?", "-9.99e2", "12.5", "", None],
    "time": ["2025-03-01 12:00:30", None, "2025-03-02", "2025-03-01T13:00:00", None, None],
}
ZONED = TYPED | {
    "name": [b"a", b"\xff", b"\x07", b"", None, b"7"],
    "time": pa.array(TYPED["time"], pa.timestamp("ms", "Asia/Tokyo")),
}


@pytest.fixture(scope="module")
def output(train):
    ids = ["name", "code", "flag", "day", "names", "codes"]
    model = {"tables": {"table": ids}, "lengths": dict.fromkeys(["names", "codes", "counts", "numbers"], 3)}
    data = {
        "features": [{"numeric": "scaled", "scale": 0.5, "transform": ["log1p"]}, {"numeric": "time"}],
        "read": {"time": "time"},
        "missing": ["unknown", "-999"],
    }
    return train("Echo", pa.concat_tables([pa.table(TRAINING)] * 8), model=model, data=data).output


@pytest.mark.filterwarnings("ignore::parley.ParleyWarning")  # of unseen ids and NaN
@pytest.mark.parametrize("columns", [TYPED, CONVERTED, TEXTS, ZONED], ids=["typed", "converted", "texts", "zoned"])
def test_cells(output, columns):
    table, loaded = pa.table(columns), parley.torch.load(output)
    predicted = parley.Model(output, allow_exec=True).predict(table)
    own = loaded.module(**loaded.encode(table))
    assert own.keys() == predicted.keys()
    for name, values in own.items():
        np.testing.assert_allclose(values.detach().numpy(), predicted[name], rtol=1e-6, err_msg=name)
