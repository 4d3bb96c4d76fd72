# The DAG sets name, data.train.path, model.init and output.
name: fresh
data:
  train: {path: "kafka://127.0.0.1:9092/clicks", format: jsonl}
  label: clicked
  quality: {max_bad_rows: 100}
model: logistic
run:
  until: forever
  publish: {every: 5s, require: "auc>=0.65"}
output: fresh
