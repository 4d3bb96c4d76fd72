data:
  train: ../shop/orders.csv
  holdout: 0.1
  split: {time: date}   # the latest tenth of the orders is held out
model:
  kind: custom
  torch: model.py:Recommender
  tables:
    customers.table: customer
    products.table: product
  retrieval: {query: taste, item: offer}   # the methods that return the vectors of the two towers
optimizer: {kind: adam, rate: 0.01}
run: {epochs: 10, batch: 128, workers: 1}
output: ../../runs/two-tower
