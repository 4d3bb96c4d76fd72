"""Put a new version in place every 5 s under load, and compare with the same load before and after."""

import json
import os
import shutil
import sys
from concurrent.futures import ThreadPoolExecutor, wait
from urllib.request import urlopen

from harness import scratch, serving, train_a9a

seconds = int(sys.argv[1]) if sys.argv[1:] else 600

with scratch(), ThreadPoolExecutor() as pool:
    for i in range(2):  # hashing makes the models large
        row = train_a9a(f"version{i}", "data.hash.bits=24", "model.l2=0", f"run.epochs={i + 1}")[:1]
    shutil.copytree("version0/model", "served")
    print(f"the model has {os.path.getsize('served/params.safetensors') / 1e6:.0f} MB")
    with serving("served", "--watch", "1s") as server:
        print(f"before:      {server.load(row, 20)}, at most {server.megabytes():.0f} MB", flush=True)
        load, swaps = pool.submit(server.load, row, seconds), 0
        while not wait([load], 5).done:
            swaps += 1
            shutil.copytree(f"version{swaps % 2}/model", "next", copy_function=os.link)
            os.rename("served", "old")
            os.rename("next", "served")
            shutil.rmtree("old")
        print(f"{swaps:4} swaps:  {load.result()}, at most {server.megabytes():.0f} MB")
        print(f"after:       {server.load(row, 20)}, now {server.megabytes('VmRSS'):.0f} MB")
        assert json.load(urlopen(f"http://{server.address}/v1/models"))["details"]["a9a"]["version"] == 1 + swaps
