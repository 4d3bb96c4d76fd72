"""A logistic regression of scikit-learn behind FastAPI and uvicorn. The argument is the number of workers."""

import json
import socket
import sys

import numpy as np
import uvicorn
from fastapi import FastAPI
from harness import ROUTE
from sklearn.datasets import load_svmlight_file
from sklearn.linear_model import LogisticRegression

COLUMNS = 123
model = LogisticRegression(max_iter=1000).fit(*load_svmlight_file("test.svm", n_features=COLUMNS))


def predict(body: dict[str, list[dict[str, str]]]) -> dict[str, list[float]]:
    rows = np.zeros((len(body["instances"]), COLUMNS))
    for i, row in enumerate(body["instances"]):
        for pair in row["features"].split():
            feature, value = pair.split(":")
            rows[i, int(feature) - 1] = float(value)
    return {"predictions": model.predict_proba(rows)[:, 1].tolist()}


app = FastAPI()
app.add_api_route(ROUTE, predict, methods=["POST"])

if __name__ == "__main__":
    listener = socket.create_server(("127.0.0.1", 0))
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    print(json.dumps({"http": f"127.0.0.1:{listener.getsockname()[1]}"}), flush=True)
    uvicorn.run("peer:app", fd=listener.fileno(), workers=int(sys.argv[1]), log_level="warning")
