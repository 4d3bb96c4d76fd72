"""Serves scikit-learn's logistic regression of a Parquet file with FastAPI, in the format of parley serve."""

import json
import socket
import sys

import pandas as pd
import uvicorn
from fastapi import FastAPI, Request
from fastapi.responses import JSONResponse
from sklearn.linear_model import LogisticRegression

table = pd.read_parquet(sys.argv[1])
names = [name for name in table.columns if name != "y"]
model = LogisticRegression().fit(table[names].to_numpy(), table["y"])


async def predict(request: Request) -> JSONResponse:
    """Answer with the probability of each instance."""
    rows = [[row[name] for name in names] for row in (await request.json())["instances"]]
    return JSONResponse({"predictions": model.predict_proba(rows)[:, 1].tolist()})


app = FastAPI()
app.add_api_route("/v1/models/served:predict", predict, methods=["POST"])
listener = socket.create_server(("127.0.0.1", 0))
listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
print(json.dumps({"http": f"127.0.0.1:{listener.getsockname()[1]}"}), flush=True)
uvicorn.run(app, fd=listener.fileno(), log_level="warning")
