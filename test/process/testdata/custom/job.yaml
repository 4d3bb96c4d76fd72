data: {train: data.jsonl, holdout: 0.2, read: {click: number}}
model:
  kind: custom
  torch: model.py:Clicks
  python: python3
  tables: {item: [history, item], user: [user]}
  lengths: {history: 5}
optimizer: {kind: adam, rate: 0.03}
run: {epochs: 3, batch: 32, workers: 2, seed: 1}
output: run
