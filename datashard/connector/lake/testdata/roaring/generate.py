"""Writes sets.bin, a bitmap in the portable format for numbers of 64 bits, by pyroaring (CRoaring): pip install pyroaring.

TestReadVector says which numbers it has.
"""

from pathlib import Path

from pyroaring import BitMap64

few = [1, 70_000, 2**33 + 7]
thirds = range(200_000, 300_000, 3)  # as bits
run = range(400_000, 600_000)

numbers = BitMap64([*few, *thirds, *run])
Path(__file__).with_name("sets.bin").write_bytes(numbers.serialize())

runs = BitMap64(run)
runs.run_optimize()
Path(__file__).with_name("runs.bin").write_bytes(runs.serialize())
