"""Serves ranker.onnx with FastAPI and ONNX Runtime, on the route and in the format of parley serve."""

import json
import socket
from pathlib import Path
from typing import Any

import numpy as np
import onnxruntime
import uvicorn
from fastapi import FastAPI, Request
from fastapi.responses import JSONResponse

UNSEEN_ROW = 1
options = onnxruntime.SessionOptions()
options.intra_op_num_threads = 1
session = onnxruntime.InferenceSession("ranker.onnx", options)
users, items = json.loads(Path("ids.json").read_text())


def encode(row: dict[str, Any]) -> dict[str, Any]:
    encoded: dict[str, Any] = {}
    if "user" in row:
        encoded["user"] = users.get(row["user"], UNSEEN_ROW)
    if "item" in row:
        encoded["item"] = items.get(row["item"], UNSEEN_ROW)
    if "history" in row:
        encoded["history"] = [items.get(item, UNSEEN_ROW) for item in row["history"]]
    return encoded


async def predict(request: Request) -> JSONResponse:
    body = await request.json()
    rows = [encode(row) for row in body["instances"]]
    inputs = {name: np.array([row[name] for row in rows]) for name in rows[0]}
    for name, value in encode(body.get("params", {}).get("context", {})).items():
        inputs[name] = np.repeat(np.array([value]), len(rows), axis=0)
    return JSONResponse({"predictions": session.run(None, inputs)[0].tolist()})


app = FastAPI()
app.add_api_route("/v1/models/ranker:predict", predict, methods=["POST"])
listener = socket.create_server(("127.0.0.1", 0))
listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
print(json.dumps({"http": f"127.0.0.1:{listener.getsockname()[1]}"}), flush=True)
uvicorn.run(app, fd=listener.fileno(), log_level="warning")
