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
ids = json.loads(Path("ids.json").read_text())


def encode(name: str, values: list[Any]) -> np.ndarray:
    if name not in ids:
        return np.array(values, dtype=np.float32)
    rows = ids[name]
    if isinstance(values[0], list):
        return np.array([[rows.get(item, UNSEEN_ROW) for item in items] for items in values])
    return np.array([rows.get(item, UNSEEN_ROW) for item in values])


async def predict(request: Request) -> JSONResponse:
    body = await request.json()
    rows = body["instances"]
    inputs = {name: encode(name, [row[name] for row in rows]) for name in rows[0]}
    for name, value in body.get("params", {}).get("context", {}).items():
        inputs[name] = np.repeat(encode(name, [value]), len(rows), axis=0)
    return JSONResponse({"predictions": session.run(None, inputs)[0].tolist()})


app = FastAPI()
app.add_api_route("/v1/models/ranker:predict", predict, methods=["POST"])
listener = socket.create_server(("127.0.0.1", 0))
listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
print(json.dumps({"http": f"127.0.0.1:{listener.getsockname()[1]}"}), flush=True)
uvicorn.run(app, fd=listener.fileno(), log_level="warning")
