#!/usr/bin/env python3
"""Measures the search of parley serve beside FAISS, and how soon it serves a changed corpus. See README.md."""

import argparse
import contextlib
import http.client
import json
import os
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import faiss
import numpy as np
import pyarrow as pa
import pyarrow.csv
import pyarrow.parquet

TOP = 10
# Both sides sum 200 products in float32, in different orders, so cosines that are this close may swap their ranks.
ROUNDING = 2e-6
# Each filter, with the same test for NumPy. A document's year and shelf follow from the number of its text.
FILTERS: dict[str, Callable[[Any], Any]] = {
    "": lambda n: n >= 0,
    "year >= 2020": lambda n: n % 25 >= 20,
    "shelf < 100": lambda n: n % 10007 < 100,
    "shelf = 7": lambda n: n % 10007 == 7,
    "year > 3000": lambda n: n < 0,
    "id = 'doc-7'": lambda n: n == 7,
}


def write(path: Path, texts: list[str], numbers: Any) -> None:
    """Writes some of the texts as documents. The id of each is "doc-" and the number of its text."""
    columns = {
        "id": [f"doc-{n}" for n in numbers],
        "year": (2000 + numbers % 25).tolist(),
        "shelf": (numbers % 10007).tolist(),
        "text": [texts[n] for n in numbers],
    }
    if path.suffix == ".parquet":
        pyarrow.parquet.write_table(pa.table(columns), path, row_group_size=100_000)
    elif path.suffix == ".csv":
        pyarrow.csv.write_csv(pa.table(columns), path)
    else:
        with path.open("w") as file:
            for row in zip(*columns.values(), strict=True):
                file.write(json.dumps(dict(zip(columns, row, strict=True))) + "\n")


class Corpus:
    """A directory of documents. Each change of it is staged under a hidden name, and then published at once."""

    def __init__(self, texts: list[str], path: Path, suffix: str, files: list[Any]) -> None:
        self.texts = texts
        self.path = path
        self.suffix = suffix
        self.files = files  # the numbers of the texts in each
        self.random = np.random.default_rng(1)
        path.mkdir()
        for at in range(len(files)):
            self.stage(at)()

    def stage(self, at: int) -> Callable[[], object]:
        """Prepares a file as self.files has it, and returns the function that publishes it."""
        target = self.path / f"{at:04}{self.suffix}"
        if len(self.files[at]) == 0:
            return target.unlink
        staged = self.path / f".staged{self.suffix}"
        write(staged, self.texts, self.files[at])
        os.sync()  # so that writing to the disk does not compete with what is measured
        return lambda: staged.rename(target)

    def change(self, how: str) -> Callable[[], object]:
        """Stages 1% of added, changed or deleted documents: scattered over a single file, or else as one whole file."""
        numbers = np.concatenate(self.files)
        unused = np.setdiff1d(np.arange(len(self.texts)), numbers)[: len(numbers) // 100]
        if len(self.files) > 1:
            at = int(self.random.choice([at for at, file in enumerate(self.files) if len(file)]))
            if how == "added":
                at = len(self.files)
                self.files.append(unused)
            self.files[at] = unused[:0] if how == "deleted" else unused
            return self.stage(at)
        places = self.random.choice(len(numbers), len(unused), replace=False)
        if how == "added":
            numbers = np.insert(numbers, places, unused)
        elif how == "changed":
            numbers[places] = unused
        else:
            numbers = np.delete(numbers, places)
        self.files = [numbers]
        return self.stage(0)


class Server:
    """A running parley serve."""

    def __init__(self, pid: int, address: str) -> None:
        self.pid = pid
        self.address = address

    def ask(self, path: str, body: object = None) -> Any:
        with contextlib.closing(http.client.HTTPConnection(self.address, timeout=60)) as connection:
            connection.request("POST" if body else "GET", path, json.dumps(body) if body else None)
            response = connection.getresponse()
            if response.status != 200:
                raise RuntimeError(f"status {response.status}: {response.read()!r}")
            return json.load(response)

    def search(self, text: str, where: str = "") -> tuple[Any, Any]:
        """Returns the numbers of the texts that were found, and their cosines."""
        parameters = {"similar": True, "top": TOP, "where": where}
        hits = self.ask("/invocations", {"instances": [{"text": text}], "params": parameters})["predictions"][0]
        return np.array([int(hit["id"][4:]) for hit in hits], dtype=int), np.array([hit["cosine"] for hit in hits])

    def read_at(self) -> str:
        return str(self.ask("/v1/models")["details"]["m"]["corpus"]["read_at"])

    def processor_seconds(self) -> float:
        fields = Path(f"/proc/{self.pid}/stat").read_text().split()
        return (int(fields[13]) + int(fields[14])) / os.sysconf("SC_CLK_TCK")

    def memory(self) -> str:
        status = dict(line.split(":", 1) for line in Path(f"/proc/{self.pid}/status").read_text().splitlines())
        now, peak = (int(status[key].split()[0]) * 1024 / 1e9 for key in ("VmRSS", "VmHWM"))
        return f"{now:.3f} GB, at most {peak:.3f} GB so far"


@contextlib.contextmanager
def serve(parley: str, model: Path, corpus: Path, cache: Path) -> Iterator[Server]:
    command = [parley, "serve", f"m={model}", f"--corpus={corpus}", "--keep=id,year,shelf", "--watch=100ms"]
    environment = os.environ | {"XDG_CACHE_HOME": str(cache)}
    with subprocess.Popen([*command, "--http=127.0.0.1:0"], env=environment, stdout=subprocess.PIPE) as process:
        try:
            assert process.stdout
            yield Server(process.pid, json.loads(process.stdout.readline())["http"])
        finally:
            process.terminate()


def unit_vectors(parley: str, model: Path, texts: list[str], work: Path) -> Any:
    """Returns the vectors of all texts at unit length. Those without known terms stay zeros."""
    with tempfile.TemporaryDirectory(dir=work) as scratch:
        documents, out = Path(scratch, "all.jsonl"), Path(scratch, "vectors.npy")
        write(documents, texts, np.arange(len(texts)))
        subprocess.run([parley, "transform", model, documents, "--out", out], check=True)
        vectors = np.load(out)
    faiss.normalize_L2(vectors)
    return vectors


def compare_queries(server: Server, texts: list[str], units: Any, documents: int, queries: Any) -> bool:
    """Times each query on both sides in turn. Reports whether all results are those of FAISS, apart from ties."""
    faiss.omp_set_num_threads(1)
    index = faiss.IndexFlatIP(units.shape[1])
    index.add(units[:documents])
    exact = True
    for where, test in FILTERS.items():
        admitted = test(np.arange(documents)) & units[:documents].any(axis=1)
        bitmap = np.packbits(admitted, bitorder="little")
        only = faiss.SearchParameters(sel=faiss.IDSelectorBitmap(bitmap))
        ours, flat, selected, wrong, swapped = [], [], [], 0, 0
        for n in queries:
            began = time.perf_counter()
            found, cosines = server.search(texts[n], where)
            ours.append(time.perf_counter() - began)
            began = time.perf_counter()
            index.search(units[n : n + 1], TOP)
            flat.append(time.perf_counter() - began)
            began = time.perf_counter()
            want, rows = index.search(units[n : n + 1], TOP, params=only)
            selected.append(time.perf_counter() - began)
            want, rows = want[rows >= 0], rows[rows >= 0]
            swapped += not np.array_equal(found, rows)
            wrong += not (
                len(set(found)) == len(rows)
                and admitted[found].all()
                and np.allclose(cosines, want, rtol=0, atol=ROUNDING)
                and np.allclose(units[found] @ units[n], want, rtol=0, atol=ROUNDING)
            )
        mean, theirs = statistics.mean(ours), statistics.mean(flat)
        print(
            f"{where or 'no filter'} ({admitted.mean():.2%}): {1e3 * mean:.2f} ms, at most {1e3 * max(ours):.2f};",
            f"FAISS {1e3 * theirs:.2f} ms, ratio {mean / theirs:.2f};",
            f"with a ready bitmap {1e3 * statistics.mean(selected):.2f} ms; {wrong} wrong, {swapped} with other ties",
        )
        exact = exact and wrong == 0
    return exact


class Load(threading.Thread):
    """Sends queries without a pause, and checks that each hit has the cosine of the text that its id names."""

    def __init__(self, server: Server, texts: list[str], units: Any, queries: Any) -> None:
        super().__init__()
        self.server = server
        self.texts = texts
        self.units = units
        self.queries = queries
        self.ended = threading.Event()
        self.seconds: list[float] = []
        self.failed = 0

    def run(self) -> None:
        while not self.ended.is_set():
            n = self.queries[len(self.seconds) % len(self.queries)]
            began = time.perf_counter()
            try:
                found, cosines = self.server.search(self.texts[n])
                right = np.allclose(self.units[found] @ self.units[n], cosines, rtol=0, atol=ROUNDING)
                self.failed += len(found) != TOP or not right
            except OSError, RuntimeError, http.client.HTTPException:
                self.failed += 1
            self.seconds.append(time.perf_counter() - began)


def serve_change(server: Server, publish: Callable[[], object]) -> float:
    """Publishes a change, and returns the seconds until it is served."""
    before = server.read_at()
    began = time.perf_counter()
    publish()
    while server.read_at() == before:
        if time.perf_counter() - began > 600:
            raise TimeoutError("the changed corpus is not served")
        time.sleep(0.02)
    return time.perf_counter() - began


def measure(o: argparse.Namespace, work: Path) -> bool:
    with o.texts.open() as file:
        texts = [line.rstrip("\n") for line in file]
    documents = min(o.documents, int(len(texts) / 1.03))  # the other texts are the queries, and are added later
    texts = texts[: int(1.03 * documents)]
    model = o.model or work / "model"
    if not o.model:
        write(work / "train.jsonl", texts, np.arange(min(documents, 100_000)))
        training = [o.parley, "train", work / "train.jsonl", "--model=lsi", "model.topics=200", f"output={model}"]
        subprocess.run(training, check=True, stdout=subprocess.DEVNULL)
    units = unit_vectors(o.parley, model, texts, work)
    queries = (documents + np.flatnonzero(units[documents:].any(axis=1)))[: o.queries]
    corpus = Corpus(texts, work / "corpus", f".{o.format}", np.array_split(np.arange(documents), o.files))

    began = time.perf_counter()
    with serve(o.parley, model, corpus.path, work / "cache") as server:
        first = time.perf_counter() - began
        print(f"{documents} documents: {first:.2f} s, {server.processor_seconds():.2f} processor s, {server.memory()}")
        right = compare_queries(server, texts, units, documents, queries)
        print("after the queries:", server.memory())
        for loaded in (False, True):
            for how in ("added", "changed", "deleted"):
                publish = corpus.change(how)
                load = Load(server, texts, units, queries)
                if loaded:
                    load.start()
                used = server.processor_seconds()
                try:
                    seconds = serve_change(server, publish)
                    used = server.processor_seconds() - used
                    time.sleep(0.5)  # the load also meets the new corpus
                finally:
                    load.ended.set()
                report = f"{used:.2f} processor s"
                if loaded:
                    load.join()
                    report = f"{load.failed} of {len(load.seconds)} requests failed, slowest {max(load.seconds):.3f} s"
                    right = right and load.failed == 0
                print(f"1% {how}: {seconds:.2f} s, ratio {seconds / first:.3f}; {report}; {server.memory()}")
        for n in queries[:10]:
            best = np.sort((units @ units[n])[np.concatenate(corpus.files)])[::-1][:TOP]
            right = right and np.allclose(server.search(texts[n])[1], best, rtol=0, atol=ROUNDING)
    return right


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("texts", type=Path, help="a file with a document on each line")
    parser.add_argument("--parley", default="bin/parley")
    parser.add_argument("--model", type=Path, help="a topic model (default: lsi with 200 topics, trained here)")
    parser.add_argument("--documents", type=int, default=1_000_000)
    parser.add_argument("--queries", type=int, default=50)
    parser.add_argument("--format", choices=("jsonl", "csv", "parquet"), default="jsonl")
    parser.add_argument("--files", type=int, choices=(1, 100), default=1)
    with tempfile.TemporaryDirectory() as work:
        if not measure(parser.parse_args(), Path(work)):
            sys.exit("some results are wrong")


if __name__ == "__main__":
    main()
