"""Ask parley serve with one public client, and compare its answers with those of parley predict.

Each client has an environment of its own, so each function imports what it needs.
"""

import asyncio
import json
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from harness import parley, scratch, serving, train_a9a

Answers = Iterator[Any]  # a list of predictions for each way in which the client can ask


def arrays(frame: pd.DataFrame) -> dict[str, Any]:
    """Return a tensor for each column. Those of text have no null, so a missing text is empty."""
    return {name: c.to_numpy() if c.dtype.kind in "ifb" else c.fillna("").to_numpy(object) for name, c in frame.items()}


def ovms(address: str, frame: pd.DataFrame) -> Answers:
    from ovmsclient import make_http_client

    client = make_http_client(address)
    assert client.get_model_status("m")[1]["state"] == "AVAILABLE"
    signatures = client.get_model_metadata("m")["metadata"]["signature_def"]["signature_def"]
    assert set(signatures["serving_default"]["inputs"]) == set(frame)
    inputs = {name: [x.encode() for x in a] if a.dtype == object else a for name, a in arrays(frame).items()}
    yield client.predict(inputs, "m")


def mlflow(address: str, frame: pd.DataFrame) -> Answers:
    from mlflow.pyfunc.scoring_server.client import ScoringServerClient

    client = ScoringServerClient(*address.split(":"))
    client.wait_server_ready(timeout=10)
    assert client.get_version()
    for data in (frame, {name: column.to_numpy() for name, column in frame.items()}):
        yield client.invoke(data).get_predictions("ndarray")


def sagemaker(address: str, frame: pd.DataFrame) -> Answers:
    from sagemaker.local.local_session import LocalSagemakerRuntimeClient
    from sagemaker.serializers import CSVSerializer, JSONLinesSerializer, JSONSerializer

    client = LocalSagemakerRuntimeClient({"local": {"serving_port": int(address.split(":")[1])}})
    for serializer, data in (
        (CSVSerializer(), frame.astype(object).where(frame.notna(), None).to_numpy().tolist()),
        (JSONSerializer(), frame.to_numpy().tolist()),
        (JSONLinesSerializer(), frame.to_dict("records")),
    ):
        response = client.invoke_endpoint(serializer.serialize(data), "m", ContentType=serializer.CONTENT_TYPE)
        yield json.load(response["Body"])["predictions"]


def triton(address: str, frame: pd.DataFrame) -> Answers:
    from tritonclient.http import InferenceServerClient, InferInput
    from tritonclient.utils import np_to_triton_dtype

    client = InferenceServerClient(address)
    assert all((client.is_server_live(), client.is_server_ready(), client.is_model_ready("m")))
    assert client.get_model_metadata("m")["name"] == client.get_model_repository_index()[0]["name"]
    for binary, packing in ((True, None), (False, None), (True, "gzip"), (False, "deflate")):
        inputs = [
            InferInput(name, list(a.shape), np_to_triton_dtype(a.dtype)).set_data_from_numpy(a, binary_data=binary)
            for name, a in arrays(frame).items()
        ]
        yield client.infer("m", inputs, request_compression_algorithm=packing).as_numpy("prediction")


def kserve(address: str, frame: pd.DataFrame) -> Answers:
    from kserve import InferenceRESTClient, InferInput, InferRequest, RESTConfig
    from kserve.utils.numpy_codec import from_np_dtype

    async def ask(protocol: str, request: object) -> Any:
        client, url = InferenceRESTClient(RESTConfig(protocol=protocol)), f"http://{address}"
        assert await client.is_server_live(url)
        assert await client.is_model_ready(url, "m")
        return await client.infer(url, request, model_name="m")

    yield asyncio.run(ask("v1", {"instances": json.loads(frame.to_json(orient="records"))}))["predictions"]
    for binary in (True, False):
        inputs = []
        for name, a in arrays(frame).items():
            inputs.append(InferInput(name, list(a.shape), from_np_dtype(a.dtype)))
            inputs[-1].set_data_from_numpy(a, binary_data=binary)
        yield asyncio.run(ask("v2", InferRequest("m", inputs))).outputs[0].as_numpy()


def table(rows: int, cities: int) -> pd.DataFrame:
    """Return rows with missing values. With more cities, some are unknown to the model."""
    return pd.DataFrame(
        {
            "age": None if i % 11 == 5 else 20 + i % 37,
            "city": None if i % 13 == 5 else f"Tromsø, {i % cities}",
            "store": None if i % 17 == 5 else i % cities,
            "member": i % 3 == 0,
            "label": i % 3,
        }
        for i in range(rows)
    )


def models() -> Iterator[tuple[str, pd.DataFrame, list[Any]]]:
    """Train models. Yield each with some rows, and what the command line prints for them."""

    def printed(*command: str) -> list[Any]:
        lines = map(json.loads, parley(*command, "--json").splitlines())
        return [line["prediction"] if isinstance(line, dict) else line for line in lines]

    yield "a9a", pd.DataFrame({"features": train_a9a("a9a")}), printed("predict", "a9a", "test.svm")
    new = table(300, 9).drop(columns="label")
    new.to_csv("new.csv", index=False)
    table(1000, 6).convert_dtypes().to_csv("train.csv", index=False)
    Path("job.yaml").write_text("data: {train: {path: train.csv}}")
    for kind in ("linear", "softmax"):
        parley("train", "job.yaml", f"model.kind={kind}", f"output={kind}")
        yield kind, new, printed("predict", kind, "new.csv")
    documents = pd.DataFrame({"text": ["rocket orbit", "moon, rocket", "hockey goal", "ice\nhockey", "goal"] * 5})
    documents.to_csv("news.csv", index=False)
    parley(
        "train",
        "job.yaml",
        "data={train: {path: news.csv}, text: {field: text}}",
        "model={kind: lsi, topics: 2}",
        "output=lsi",
    )
    yield "lsi", documents, printed("transform", "lsi", "news.csv")


ask = {client.__name__: client for client in (ovms, mlflow, sagemaker, triton, kserve)}[sys.argv[1]]
with scratch():
    for model, frame, wanted in models():
        with serving(f"m={model}") as server:
            answers = [np.asarray(answer).tolist() for answer in ask(server.address, frame)]
        for way, answer in enumerate(answers):
            assert answer == wanted, (model, way, answer[:6], wanted[:6])
        print(f"{sys.argv[1]}, {model}: {len(answers)} ways give the same {len(wanted)} answers")
