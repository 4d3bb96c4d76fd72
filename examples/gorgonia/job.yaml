# Build the model first: go build -o examples/gorgonia/recommender ./examples/gorgonia
data: {train: ../shop/orders.csv, holdout: 0.2}
model:
  kind: custom
  command: [./recommender]
  tables: {customers: [customer], products: [product]}
optimizer: {kind: adam, rate: 0.01}
run: {epochs: 10, batch: 64, workers: 1}
output: runs/recommender
