# A job file: docs/reference/job.md lists all keys. Trainers read the data directly, and all servers write checkpoints,
# so every path must be reachable from all pods: in an object store, or under /shared.
name: clicks
data:
  train: {path: "s3://my-bucket/clicks/train/*.parquet", label: clicked}
model: {kind: logistic, l2: 1e-6}
run:
  epochs: 5
  checkpoint: {every: 1m, to: "s3://my-bucket/checkpoints/clicks"}
output: s3://my-bucket/models/clicks
