"""Prints the processor seconds in which pyarrow reads the Parquet files of its arguments with one thread."""

import sys
import time

import pyarrow as pa
import pyarrow.parquet

pa.set_cpu_count(1)
pa.set_io_thread_count(1)
pyarrow.parquet.read_table(sys.argv[1], use_threads=False)  # the first call imports modules and maps memory
began = time.process_time()
for path in sys.argv[1:]:
    pyarrow.parquet.read_table(path, use_threads=False)
print(time.process_time() - began)
