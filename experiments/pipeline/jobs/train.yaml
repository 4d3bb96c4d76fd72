# The DAG sets the paths, the day in data.train.where, model.start_from and output.
name: daily
data:
  train:
    path: postgres://127.0.0.1/parley
    table: examples
    select: [country, age, category, price, device, clicked]
    where: day = '2026-01-01' and not held_out
    order: impression_id
  test:                                 # the held-out rows of all days
    path: postgres://127.0.0.1/parley
    table: examples
    select: [country, age, category, price, device, clicked]
    where: held_out
    order: impression_id
  label: clicked
model: {kind: logistic, start_from: daily}
run:
  publish: {require: "auc>=0.65, difference.logloss.low<=0", keep: 30}
output: daily
