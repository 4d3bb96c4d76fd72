"""Serves a PyTorch module to Parley, by the protocol of docs/formats/model-process.md.

Parley embeds this package, and passes it to Python with launcher.py. It needs Python 3.9 and torch, but not numpy.

server.py answers the requests, which protocol.py reads. loading.py makes the user's module, while initializers.py
records how it draws its weights. functions.py finds its columns, tables.py its tables and tensors.py its other tensors.
model.py computes one batch with them, on the CPU or the GPU of device.py. inspection.py refuses a module that would
train wrongly, and errors.py explains what goes wrong. For a job with one worker, steps.py also takes the optimizer's
steps, with the formulas of optimizer.py and the CUDA graphs of replay.py.
"""
