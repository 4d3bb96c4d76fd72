"""Measures what the choice adds to the winner's training on a generated table of 5 million rows.

PYTHONPATH=../gam:../gbdt python large_table.py
"""

import os
import tempfile

import tools
from categories import timed
from generated_tables import generate


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        generate(1, 5_000_000, 0.5, "binary").drop(columns="title").to_parquet(f"{folder}/rows.parquet")
        draft = [f"{folder}/rows.parquet", "--label", "y", f"output={folder}/run", "--force"]
        commands = {
            "the profile alone": [*draft, "--model", "gam", "--dry-run"],
            "the profile and the choice": [*draft, "--dry-run"],
            "the whole command": draft,
            "the winner's job file": [f"{folder}/run/job.yaml", "--force"],
        }
        for name, arguments in commands.items():
            with tempfile.TemporaryDirectory() as os.environ["XDG_CACHE_HOME"]:
                print(f"{name}: {timed(tools.PARLEY, 'train', *arguments):.1f} s", flush=True)
        with open(f"{folder}/run/job.yaml") as job:
            print(*(line for line in job if line.startswith("model:")), end="")


if __name__ == "__main__":
    main()
