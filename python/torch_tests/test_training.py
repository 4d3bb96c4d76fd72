"""Parley trains a module as PyTorch does, or refuses it."""

import json
import os
import subprocess
import sys
from pathlib import Path

import modules
import numpy as np
import pytest
import torch
from ratings import ratings

import parley


def test_sgd_takes_the_steps_of_pytorch(train):
    table = ratings(320)
    rate, table_rate = 0.05, 0.2
    rounds = 50
    log = Path(os.environ["XDG_CACHE_HOME"], "batches")
    model = {"tables": {"user": "user", "item": ["item", "history"], "item_bias": "item"}, "lengths": {"history": 4}}

    def run(rate, table_rate, epochs):
        log.write_text("")
        optimizer = {"kind": "sgd", "rate": rate, "table_rate": table_rate, "schedule": "constant"}
        keys = {"epochs": epochs, "batch": 32, "seed": 7}
        run = train("Recorder", table, model=model, optimizer=optimizer, run=keys)
        return parley.torch.load(run.output)

    # Steps of this size leave the initial model, except for the statistics of BatchNorm.
    own = run(1e-30, 1e-30, epochs=1)
    own.module.head[1].reset_running_stats()
    torch.manual_seed(7)
    torch.testing.assert_close(own.module.head.state_dict(), modules.Recorder().head.state_dict(), rtol=0, atol=1e-20)
    initial = {name: tensor.clone() for name, tensor in own.module.state_dict().items()}
    trained = run(rate, table_rate, epochs=5).module.state_dict()
    batches = [json.loads(line) for line in log.read_text().splitlines()][-rounds:]  # Probe batches come first.
    assert sorted(number for batch in batches for number in batch) == sorted(list(range(320)) * 5)

    module = own.module.train()
    tables = [module.user.weight, module.item.weight, module.item_bias.weight]
    optimizer = torch.optim.SGD([{"params": tables, "lr": table_rate}, {"params": module.head.parameters()}], rate)
    for batch in batches:
        inputs = own.encode(table.iloc[batch], for_loss=True)
        labels = {name: inputs.pop(name) for name in ("rating", "number")}
        optimizer.zero_grad()
        module.loss(module(**inputs), **labels).backward()
        optimizer.step()
    torch.testing.assert_close(trained, module.state_dict(), rtol=0, atol=1e-5)
    for name in ("user.weight", "item.weight", "item_bias.weight", "head.0.weight", "head.1.running_mean"):
        assert (trained[name] - initial[name]).abs().max() > 0.01, name


@pytest.mark.parametrize(
    ("name", "words"),
    [
        ("TiedOutput", "leave"),
        ("Corrected", "leave"),
        ("Remainder", "leave"),
        ("FrozenTable", "frozen.*leave"),
    ],
)
def test_a_misused_table_is_refused_before_training(train, name, words, tmp_path):
    model = {"tables": {"item": "item"}}
    if name == "TiedOutput":
        model = {"tables": {"item": ["item", "history"]}, "lengths": {"history": 4}}
    with pytest.raises(parley.InputError, match=f"(?s){words}.* out of model.tables"):
        train(name, ratings(300), model=model, output=tmp_path / "output")
    assert not list(tmp_path.glob("output/checkpoints/*"))
    assert not (tmp_path / "output/model").exists()


@pytest.mark.parametrize(("name", "sign"), [("Survival", -1), ("Noisy", 1)])
def test_sorting_and_noise_are_no_misuse(train, name, sign):
    table = ratings(1000)
    model = parley.torch.load(train(name, table, model={"tables": {"item": "item"}}, run={"epochs": 10}).output)
    score = model.module(**model.encode(table))["score"].detach()
    assert sign * np.corrcoef(table["rating"], score.numpy())[0, 1] > 0.8


def test_max_norm_needs_a_single_worker(train):
    with pytest.raises(parley.InputError, match=r"item has max_norm.* run\.workers to 1"):
        train("Limited", ratings(300), model={"tables": {"item": "item"}}, run={"workers": 2})


def test_the_two_tower_example(pytestconfig):
    example = pytestconfig.rootpath / "examples/two-tower"
    parley.train(example / "job.yaml", output="model", progress=False)
    printed = subprocess.check_output([sys.executable, example / "recommend.py", "model"], text=True)
    towers, popularity = (float(line.split()[-1]) for line in printed.splitlines()[:2])
    assert towers > 0.5
    assert 0.05 < popularity < 0.2
    assert "and may like chess-" in printed


def test_a_warm_start_needs_the_same_shapes(train):
    model = {"tables": {"item": "item"}}
    first = train("Scorer", ratings(300), model=model)
    same = train("Scorer", ratings(300), model=model | {"init": first.output})
    assert same.report["metrics"]["train"]["loss"] < first.report["metrics"]["train"]["loss"]

    model["args"] = {"width": 5}
    with pytest.raises(parley.InputError, match=r"head\.weight has the shape \[1 4\] in that model, and \[1 5\] now"):
        train("Scorer", ratings(300), model=model | {"init": first.output})
    wider = train("Scorer", ratings(300), model=model | {"start_from": first.output})
    assert "other names or shapes" in Path(wider.output, "events.jsonl").read_text()
