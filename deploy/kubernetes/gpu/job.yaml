# A job file for the module beside it: docs/guides/gpus.md explains the keys.
name: clicks
data:
  train: s3://my-bucket/clicks/train/*.parquet
  holdout: 0.05
  read: {clicked: number}
model:
  kind: custom
  torch: model.py:Clicks
  device: cuda
  tables: {users: user, items: item}
run:
  epochs: 5
  batch: 4096
  checkpoint: {every: 1m, to: "s3://my-bucket/checkpoints/clicks"}
output: s3://my-bucket/models/clicks
