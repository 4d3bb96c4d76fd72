# An image that can train and serve PyTorch modules, on CPUs and on NVIDIA GPUs. Parley's own image has no Python.
#
#   scripts/image.sh && docker build --tag parley-torch deploy/pytorch
FROM parley:latest AS parley

FROM python:3.14-slim
# PyTorch brings CUDA's libraries, and the node has the driver. Add the packages that your module imports.
RUN pip install --no-cache-dir torch numpy && install -d -m 1777 /data /checkpoints
COPY --from=parley /bin/parley /usr/local/bin/parley
COPY --from=parley /licenses /licenses
# "utility" has the container runtime add nvidia-smi, with which Parley finds the GPUs. PyTorch needs a user name for
# its caches.
ENV NVIDIA_DRIVER_CAPABILITIES=compute,utility USER=parley HOME=/data
USER 65532:65532
WORKDIR /data
ENTRYPOINT ["parley"]
